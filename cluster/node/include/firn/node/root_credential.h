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

/// Of a machine by itself: the given pair, else the stored one, else a new one. What is returned is stored; another
/// that was stored is dead. A new one is handed to `announce` before it is stored, and not stored if that fails: nobody
/// could ever learn it. With `seal`, from feature level 2 on, it is stored sealed.
Task<config::Config::Credential> settle_root(metadata::Client& metadata,
                                             std::optional<config::Config::Credential> given,
                                             std::function<Result<>(const config::Config::Credential&)> announce,
                                             bool seal = false);

/// Of a cluster's node: the given pair, which is stored nowhere, since what is stored goes to all nodes in clear.
/// Removes what an earlier version has stored; a node that still runs one does without, and stores its own at its next
/// start.
Task<config::Config::Credential> settle_node_root(metadata::Client& metadata, config::Config::Credential given);

/// By which a cluster's nodes find out whether they were given the same pair; never 0. It tells nothing without the
/// cluster key, and is so short that it doesn't give the password away to who has that.
std::uint16_t root_digest(const config::Config::Credential& pair, std::string_view cluster_key);
/// Tells cluster keys apart; never 0.
std::uint32_t cluster_key_id(std::string_view cluster_key);

/// Which nodes were given another pair than this one. Each takes its own alone, so that some refuse what others take.
///
/// Threads: any. Memory: a number for each such node.
class RootComparison {
 public:
  explicit RootComparison(std::uint16_t own) : own_(own) {}
  /// `digest` as the node says it; 0: it does not, as earlier versions. Warns when the node has begun to differ, and
  /// returns whether it has.
  bool heard(NodeId node, std::uint16_t digest);

 private:
  const std::uint16_t own_;
  std::mutex mutex_;
  std::set<NodeId> others_;  // Guarded by mutex_.
};

/// How a machine by itself stores the pair in the metadata configuration, under `metadata::kRootEntry`
/// (docs/formats/configuration-entries.md).
std::string encode_root(const config::Config::Credential& pair);
Result<config::Config::Credential> decode_root(std::string_view value);

/// Writes what `read_root_file` reads (firn/server/access.h).
Result<> write_root_file(const std::filesystem::path& path, const config::Config::Credential& pair);

}  // namespace firn::server
