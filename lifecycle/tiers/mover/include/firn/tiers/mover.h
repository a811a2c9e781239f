#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "firn/base/result.h"
#include "firn/metadata/versions.h"

namespace firn {
class Runtime;
namespace jobs {
class Brake;
class Runner;
}  // namespace jobs
namespace objects {
class Store;
}
}  // namespace firn

namespace firn::tiers {

class RemoteTiers;

struct MoverOptions {
  std::chrono::milliseconds day = std::chrono::hours(24);  ///< For the end of restored copies.
  std::chrono::seconds delete_after{};  ///< From the loss of a tier object's last reference to its deletion.
  std::chrono::seconds sweep_period{};  ///< Between listings of a tier for orphans.
  jobs::Brake& brake;
  NodeId node = {};  ///< Zero on a standalone server.
  /// Store::reads_since over all nodes. Called on io thread 0 of the cluster's leader. Unset: this node's.
  std::function<std::uint64_t(metadata::GroupId)> reads_since = {};
};

struct TransitionRequest {
  BucketId bucket;
  std::string tier;
  std::vector<metadata::ExpectedVersion> versions;  ///< At most 1,000. Small ones are packed together.
  std::optional<metadata::EntryFence> fence;        ///< Such as the revision of the rules.
  bool for_table = false;                           ///< Otherwise keys that a table claims are rejected.
  std::function<bool()> stopping = [] { return false; };
};

struct TierUsage {
  std::uint64_t objects = 0, stored_bytes = 0;  ///< Tier objects with a reference.
  std::uint64_t referenced_bytes = 0;
  std::uint64_t pending_deletions = 0;
  bool needs_recovery = false;  ///< Restored, or shared with another store: nothing is deleted before a recovery.
};

struct RecoveryStatus {
  bool running = false;
  std::uint64_t objects_read = 0, versions_repointed = 0, objects_unreadable = 0;
  std::string failure;
};

/// Moves versions to tiers and back, and deletes the tier objects that nothing refers to.
///
/// Threads: one coroutine per call, on any io thread.
/// Durability: a version changes its place in one command, after the new copy is durable. See
/// docs/internals/decisions/0050. Memory: a transition holds one pack of at most 32 MiB. Larger versions are streamed.
class Mover {
 public:
  /// The arguments must outlive the mover.
  Mover(Runtime& runtime, objects::Store& store, RemoteTiers& remotes, MoverOptions options);
  ~Mover();

  /// Adds the background jobs. This object must outlive the runner's last step.
  void start(jobs::Runner& runner);

  /// For each version, why it was not moved: Errc::precondition_failed if it has changed, object_pinned,
  /// table_unsettled (ask again later), invalid_object_state (empty, or a delete marker), or the error of reading it. A
  /// version may come from another tier. One that is in this tier already counts as moved.
  /// Errc::tier_unavailable, not_found (no such tier), stale_attempt, cancelled: some versions may have moved.
  Task<std::vector<std::optional<Errc>>> transition(TransitionRequest request);
  /// Moves a version back to the drives for good. Errc::precondition_failed if it has changed.
  Task<> recall(BucketId bucket, metadata::ExpectedVersion version);

  Task<TierUsage> usage(const std::string& tier);
  /// Before a tier is added: allows transitions to it.
  Task<> admit(const std::string& tier);
  /// Before a tier is removed: forbids transitions to it. Errc::invalid_request while it has objects.
  Task<> retire(const std::string& tier);

  /// Points records at the tier objects that hold their bytes, and makes this store the tier's only owner. Continues
  /// in the background.
  Task<> begin_recovery(const std::string& tier);
  Task<RecoveryStatus> recovery_status(const std::string& tier);

 private:
  struct State;
  std::unique_ptr<State> state_;
};

}  // namespace firn::tiers
