#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "firn/base/runtime.h"
#include "firn/jobs/job.h"
#include "firn/metadata/sealed.h"
#include "firn/objects/key_source.h"

namespace firn::kms {

/// The transit engine of Vault or OpenBao.
struct VaultOptions {
  std::string url;  ///< Empty: there is none.
  std::string token;
  std::string token_path;  ///< Read for each call, in place of `token`.
  std::string mount, key, name_space, ca_pem;
};

struct Options {
  std::vector<std::pair<std::string, std::string>> master_keys;  ///< Each name, and the key's 32 bytes.
  VaultOptions vault;
  std::string cluster_key, previous_cluster_key;
  /// Other nodes may still have only this key. Stored keys leave it once `all_have_cluster_key` returns true.
  std::string accepted_cluster_key = {};
  std::function<bool()> all_have_cluster_key = {};
};

struct MasterKeyStatus {
  std::string name;    ///< Empty if `source` is "cluster-key" or "none".
  std::string source;  ///< "setting", "vault", "cluster-key" or "none".
  std::uint64_t bucket_keys = 0;
  std::uint64_t sealing_keys = 0;
  std::string problem;     ///< Empty if it has just unwrapped a key, or wrapped one if it has none.
  bool dismissed = false;  ///< It has a problem, and an operator has declared it lost.
};

struct Status {
  std::string default_key;  ///< Empty if no master key is configured.
  std::vector<MasterKeyStatus> master_keys;
  bool needs_accepted_key = false;  ///< A stored key is still wrapped by the accepted cluster key.
};

/// The keys of this site: bucket keys, and the keys that seal stored secrets (docs/internals/formats/keys.md).
///
/// Threads: any io thread.
class Keys {
 public:
  /// Errc::invalid_argument for an invalid Vault URL. Contacts nothing.
  static Result<std::unique_ptr<Keys>> make(Runtime& runtime, metadata::Client& metadata, Options options);
  virtual ~Keys() = default;

  virtual objects::KeySource& bucket_keys() = 0;
  virtual metadata::Sealer& sealer() = 0;

  /// The default key, and each master key that wraps a stored key.
  virtual Task<Status> status() = 0;
  /// Declares each unusable master key lost, except the default one, and returns their names. It deletes nothing, and
  /// ends for a key when `status` finds it usable.
  virtual Task<std::vector<std::string>> dismiss() = 0;
  /// Wraps the stored keys again, and returns their number. No object is rewritten, and it can be repeated.
  /// Without arguments each key keeps its master key, in that key's newest version. Otherwise the keys under `from`,
  /// or all, move to `to`, or to the default key.
  virtual Task<std::uint64_t> rotate(std::string from, std::string to) = 0;

  /// Moves the sealing keys under the best protection that is configured now.
  virtual jobs::Job job() = 0;
  /// Aborts the calls to Vault. From the main thread.
  virtual void stop() = 0;
};

}  // namespace firn::kms
