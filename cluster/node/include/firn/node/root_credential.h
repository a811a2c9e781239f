#pragma once

#include <cstdint>
#include <filesystem>
#include <functional>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <string_view>

#include "firn/base/ids.h"
#include "firn/base/result.h"
#include "firn/config/config.h"
#include "firn/metadata/client.h"

namespace firn::server {

/// Resolves a standalone server's root credential: the configured one, else the stored one, else a new one. The result
/// replaces the stored credential. A new one is first passed to `announce`, and is not stored if that fails, because
/// the operator could never learn it. With `seal`, from feature level 2 on, it is stored sealed.
Task<config::Config::Credential> settle_root(metadata::Client& metadata,
                                             std::optional<config::Config::Credential> given,
                                             std::function<Result<>(const config::Config::Credential&)> announce,
                                             bool seal = false);

/// Resolves a cluster node's root credential: always the configured one. It is not stored, because metadata is
/// replicated in clear text. Removes a credential that an older release stored. A node on such a release keeps running
/// without it, and stores its own at its next start.
Task<config::Config::Credential> settle_node_root(metadata::Client& metadata, config::Config::Credential given);

/// Lets nodes check that they have the same root credential. Never 0. It reveals nothing without the cluster key, and
/// is too short to reveal the password with it.
std::uint16_t root_digest(const config::Config::Credential& pair, std::string_view cluster_key);
/// Identifies a cluster key. Never 0.
std::uint32_t cluster_key_id(std::string_view cluster_key);

/// Tracks nodes whose root credential differs from this node's. Each node accepts only its own, so a request would
/// succeed on some nodes and fail on others.
///
/// Threads: any. Memory: a number for each such node.
class RootComparison {
 public:
  explicit RootComparison(std::uint16_t own) : own_(own) {}
  /// Records the digest that a node reported; 0 from older releases. Warns and returns true when it first differs.
  bool heard(NodeId node, std::uint16_t digest);

 private:
  const std::uint16_t own_;
  std::mutex mutex_;
  std::set<NodeId> others_;  // Guarded by mutex_.
};

/// The format in which a standalone server stores the credential under `metadata::kRootEntry`
/// (docs/internals/formats/configuration-entries.md).
std::string encode_root(const config::Config::Credential& pair);
Result<config::Config::Credential> decode_root(std::string_view value);

/// Writes what `read_root_file` reads (firn/server/access.h).
Result<> write_root_file(const std::filesystem::path& path, const config::Config::Credential& pair);

}  // namespace firn::server
