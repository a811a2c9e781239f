#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "firn/metadata/client.h"
#include "firn/push/stream.h"
#include "firn/push/target.h"

namespace firn::push {

struct BucketStatus {
  std::string bucket;
  std::uint64_t lag_changes = 0, lag_seconds = 0;
  bool scanning = false;
  std::uint64_t scanned_versions = 0;
  std::string error;
  std::vector<Failure> failures;
};

struct TargetStatus {
  std::string name;
  std::optional<Target> target;  ///< Unset if it was removed while a configuration was written.
  std::vector<BucketStatus> buckets;
};

/// The administration of replication targets. Errors have a message for the administrator.
///
/// Threads: any io thread.
class Targets {
 public:
  explicit Targets(metadata::Client& metadata) : metadata_(metadata) {}

  struct Added {
    Target target;
    std::string warning;
  };
  /// Validates the settings, and fills in the defaults.
  static Result<> normalize(Target& target);
  /// Writes, reads and deletes an object in the target's bucket. The warning is set if the deletion has failed.
  Task<Added> probe(Target target);
  /// Probes the store and stores the target. `replace` allows an existing name with the same bucket.
  Task<Added> add(std::string name, Target target, bool replace);
  /// Rejected while an enabled rule names the target.
  Task<> remove(std::string name);
  /// Scans the target's buckets, or only `bucket`, for objects that the target lacks. Returns their names.
  Task<std::vector<std::string>> resync(std::string name, std::string bucket);
  Task<std::vector<TargetStatus>> list();

 private:
  metadata::Client& metadata_;
};

}  // namespace firn::push
