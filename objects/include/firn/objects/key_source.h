#pragma once

#include <memory>
#include <string>

#include "firn/base/ids.h"
#include "firn/base/result.h"

namespace firn::objects {

/// Wraps the data keys of one bucket's bodies. It is stored wrapped by a master key, and never changes.
struct BucketKey {
  Uuid id;                 ///< The same at all sites.
  std::string secret;      ///< 32 bytes.
  std::string bucket;      ///< The name of the bucket that it was made for.
  std::string master_key;  ///< The name of the master key that wraps it at this site.
};
using BucketKeyPtr = std::shared_ptr<const BucketKey>;

/// Threads: any io thread. A key that was used in the last five minutes comes from memory.
/// Errors: kms_not_configured, kms_unavailable, no_such_kms_key, feature_level_required.
class KeySource {
 public:
  virtual ~KeySource() = default;
  /// The key for new bodies, which is created at first use. `master_key` is a name or a KMS key's ARN; empty for the
  /// default key.
  virtual Task<BucketKeyPtr> current(BucketId bucket, std::string master_key) = 0;
  /// Errc::kms_unavailable also if there is no such key.
  virtual Task<BucketKeyPtr> find(Uuid id) = 0;
  /// Whether this site stores the key. Needs no master key.
  virtual Task<bool> has(Uuid id) = 0;
  /// Stores another site's key, under this site's master key of the same name or else the default one.
  virtual Task<> adopt(BucketKey key) = 0;
  /// Empty if no master key is configured.
  virtual std::string default_master_key() const = 0;
};

}  // namespace firn::objects
