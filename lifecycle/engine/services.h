#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "firn/jobs/brake.h"
#include "firn/jobs/job.h"
#include "firn/lifecycle/engine.h"
#include "firn/lifecycle/rules.h"
#include "firn/metadata/due_keys.h"
#include "key_plan.h"
#include "pace.h"

namespace firn::lifecycle {

/// The state that the three jobs of one node share.
///
/// Threads: io thread 0.
struct Services {
  metadata::Client& metadata;
  tiers::Mover& mover;
  TableAdvisor& tables;
  EngineOptions options;
  Pace pace{options.day};
  jobs::Runner* runner = nullptr;
  std::map<std::string, unsigned, std::less<>> transfers = {};  ///< Running batches by tier.
  /// The buckets whose expiry waits for the pins of their tables.
  std::map<BucketId, std::chrono::steady_clock::time_point> pinning_since = {};

  /// The clock cannot be trusted, so all three jobs wait. The brake's other reasons stop only expiry.
  bool paused() const;
};

inline constexpr const char* kExpiryJob = "lifecycle-expiry";
inline constexpr const char* kTransitionJob = "lifecycle-transition";
inline constexpr const char* kPausedReason = "paused: the clock may be wrong";
inline constexpr const char* kBrakedReason = "paused: see `firn deletion resume --dry-run`";

/// Follows the change logs and scans buckets whose rules have changed. Writes the index.
jobs::Job index_job(Services& services);
/// Expires versions and aborts uploads.
jobs::Job expiry_job(Services& services);
jobs::Job transition_job(Services& services);
/// A job of each metadata group's leader, without its step.
jobs::Job lifecycle_job(std::string name, const Pace& pace);

/// Errc::no_such_bucket.
Task<metadata::Bucket> find_bucket_by_id(metadata::Client& metadata, BucketId id);

/// All that a scan reads.
inline std::uint64_t count_versions(const metadata::BucketUsage& usage) {
  return usage.objects + usage.noncurrent_versions + usage.delete_markers;
}

/// The group's queues that need a worker. None while lifecycle is paused.
Task<std::vector<metadata::BucketQueue>> list_due_queues(Services& services, const jobs::Run& run, bool transitions);

/// Delays the work on a queue after a failure, so that it neither spins nor holds up the others.
class FailedQueues {
 public:
  explicit FailedQueues(Services& services) : services_(&services) {}

  bool is_waiting(metadata::BucketQueue queue, const Clock& clock);
  void succeeded(metadata::BucketQueue queue) { waits_.erase(queue); }
  /// Logs and counts the failure, unless the bucket or its rules have only changed meanwhile.
  boost::asio::awaitable<void> failed(metadata::BucketQueue queue, Error failure, const Clock& clock);
  /// The outcome of a step that leaves no work for now. Its reason names a recent failure.
  jobs::Outcome outcome(bool worked, const Clock& clock);

 private:
  struct Wait {
    std::chrono::steady_clock::time_point until;
    std::uint64_t failures = 0;
    std::string reason;
  };
  Services* services_;
  std::map<metadata::BucketQueue, Wait> waits_;
};

/// The due keys of one queue, evaluated. The plans point into the rules, so a batch does not move.
class Batch {
 public:
  Batch(Services& services, metadata::BucketQueue queue, const Clock& clock)
      : services_(services), queue_(queue), clock_(clock) {}
  Batch(const Batch&) = delete;
  Batch& operator=(const Batch&) = delete;

  /// False if the bucket has no rules any more. A part of its index has then been erased instead.
  Task<bool> read();
  const metadata::EntryFence& fence() const { return stored_->fence; }
  /// A plan that the caller removes leaves its key due.
  std::vector<KeyPlan>& plans() { return plans_; }
  /// Counts a step of `plan` in the metrics, or schedules its retry.
  void note_result(KeyPlan& plan, const Step& step, std::optional<Errc> failure) const;
  /// Stores when each key is due next.
  Task<> finish();

 private:
  Services& services_;
  const metadata::BucketQueue queue_;
  const Clock& clock_;
  std::optional<StoredRules> stored_;
  std::vector<KeyPlan> plans_;
};

/// The label in metrics, and the name in JSON.
std::string_view to_string(Action::Kind kind);

}  // namespace firn::lifecycle
