#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "firn/events/target.h"

namespace firn::events {

/// The delivery of one bucket's events to one target.
struct BucketStatus {
  std::string bucket;
  bool configured = false;  ///< False: the bucket no longer names the target, and only its backlog is delivered.
  std::uint64_t lag_changes = 0;
  std::uint64_t lag_seconds = 0;
  std::string error;  ///< Empty unless the latest delivery failed.
  std::uint64_t gaps = 0;
  std::uint64_t skipped_changes = 0;  ///< In all gaps.
  UnixMs last_gap_ms = 0;
};

struct TargetStatus {
  std::string name;
  std::optional<Target> target;  ///< Unset if a bucket named it while it was being removed.
  std::vector<BucketStatus> buckets;
};

/// Administers the event targets. Errors that the administrator can fix have a message.
///
/// Threads: any io thread. All state is in the metadata.
class Targets {
 public:
  struct AddOptions {
    bool replace = false;
    bool connect = true;  ///< Reject a target that cannot be reached.
  };

  explicit Targets(metadata::Client& metadata) : metadata_(metadata) {}

  Task<> add(std::string name, Target target, AddOptions options);
  /// Rejected while a bucket names the target. Returns the number of undelivered changes that were discarded.
  Task<std::uint64_t> remove(std::string name);
  /// Sends S3's test message to a webhook, or asks a broker about the destination.
  Task<> check(std::string name);
  /// In name order.
  Task<std::vector<TargetStatus>> list();

 private:
  metadata::Client& metadata_;
};

}  // namespace firn::events
