#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "firn/metadata/catch_up.h"
#include "firn/metadata/ciphertext.h"
#include "firn/replication/feed.h"
#include "firn/replication/site_set.h"
#include "follower/resources.h"

namespace firn::replication::follower {

/// The queue takes no further page while it waits for this many bytes. So a bucket with large objects holds little
/// memory, and not for long.
inline constexpr std::uint64_t kQueuedTransferBytesMax = 256 << 20;

/// Equal for versions with the same stored bytes: the ETag, and the identity of the ciphertext.
inline std::string digest_of(const metadata::Object& version) {
  return version.etag + metadata::ciphertext_id(version);
}

/// The bytes that a step needs.
struct Wanted {
  VersionName name;
  std::uint64_t size_bytes = 0;   ///< As stored.
  std::string digest;             ///< See `digest_of`.
  std::vector<Uuid> bucket_keys;  ///< This site must have them before it commits the version.
  bool latest = true;
  FedBody fed;
  std::optional<std::string> renamed_from;
  std::optional<VersionName> delta_base;
};

/// One local command.
struct Step {
  using Command =
      std::variant<metadata::ReplayChanges, metadata::SyncVersion, metadata::SyncSettings, metadata::FinishSync>;

  bool scans() const { return !std::holds_alternative<metadata::ReplayChanges>(command); }

  Command command;
  std::vector<std::size_t> key_hashes;  ///< The keys that it changes.
  std::optional<Wanted> wanted;
  std::size_t memory_bytes = 0;
  Budget::Share memory;

  metadata::ReplicaBody body;
  std::function<void()> committed;  ///< See objects::StagedBody.
  std::size_t transfers = 0;        ///< Under way.
  std::optional<Error> failure;
  bool done = false;  ///< Its command has returned.
};

/// The parameters of one attempt.
struct Plan {
  Member source;
  metadata::BoundBucket target;         ///< The replica or its shadow, as the attempt finds it.
  std::optional<BucketId> old_bucket;   ///< In a resync: shares the bytes of equal versions.
  std::optional<VersionName> skipped;   ///< Becomes a hole if its bytes are unreadable.
  std::optional<VersionName> unshared;  ///< Sharing its bytes has failed.
  bool cautious = false;                ///< After a failure: fetches further ahead only as commits succeed.
  bool drops_abandoned_pieces = false;
  std::optional<metadata::CatchUp> catch_up;  ///< Set if bodies become holes instead of being transferred.
};

struct Progress {
  std::uint64_t commits = 0, scan_commits = 0, pieces = 0;
  std::uint64_t shared = 0, fetched = 0;  ///< Scanned versions, by the origin of their bytes.
  bool reached_head = false;              ///< The source had nothing beyond the commits.
  bool dropped_abandoned_pieces = false;
};

/// One attempt to advance a bucket: a queue of steps that `read_feed` fills, `fetch_bodies` completes and `commit`
/// empties in order. It ends at its first failure. Every command names the state before it, so the next attempt simply
/// starts from the stored state.
///
/// Threads: io thread 0, except `aborted`. Shared, because calls to the source may outlast the attempt.
class Pipeline : public std::enable_shared_from_this<Pipeline> {
 public:
  Pipeline(Resources& resources, std::shared_ptr<Gate> gate, Plan plan);

  /// Commits steps until the feed ends, one fails, or `pause` returns true. Returns whether it paused.
  Task<bool> commit(std::function<bool()> pause);
  /// Starts no further work. `commit` returns Errc::cancelled.
  void abort();
  bool aborted() const { return aborted_; }
  /// The step at which `commit` failed. Null if reading the feed failed.
  const Step* failed_step() const { return steps_.empty() ? nullptr : steps_.front().get(); }

  void push(Step step);
  bool has_room() const;
  /// No step follows. `commit` returns `outcome` after the queued steps.
  void end(Result<> outcome);

  /// The oldest step that `fetch_bodies` has not passed on yet. Null: there is none, or it must wait.
  std::shared_ptr<Step> next_to_fetch() const;
  /// All transfers of that step have started.
  void pass_on();
  /// No step after this one is fetched.
  void fail(Step& step, Error failure);
  /// The last uncommitted step before `next_to_fetch` that may change `key`.
  const Step* last_change_of(const std::string& key) const;
  const std::deque<std::shared_ptr<Step>>& steps() const { return steps_; }

  void spawn(boost::asio::awaitable<void> work) { follower::spawn(resources, gate_, std::move(work)); }
  BucketRef bucket_ref() const { return {.name = plan.target.binding.name, .uuid = plan.target.binding.uuid}; }
  BucketId bucket() const { return plan.target.binding.bucket; }
  /// Names the bucket and the key's folder.
  std::string folder_of(std::string_view key) const;

  Resources& resources;
  const Plan plan;
  Progress progress;
  Signal changed;
  /// The bucket's part of Resources::window. The rest is always left for other buckets.
  Budget window{kTransferWindowBytes * 3 / 4};
  /// Steps that wait for a batch. That counts as one of their transfers.
  std::deque<std::shared_ptr<Step>> unbatched;

 private:
  void submit_ready_steps();
  void pop_committed_steps();
  static boost::asio::awaitable<void> execute(std::shared_ptr<Pipeline> self, std::shared_ptr<Step> step);

  const std::shared_ptr<Gate> gate_;
  std::deque<std::shared_ptr<Step>> steps_;  ///< Shared with their transfers.
  std::size_t submitted_ = 0, fetched_ = 0;  ///< Counted from the front.
  std::size_t in_flight_ = 0;
  std::size_t memory_bytes_ = 0;
  std::uint64_t transfer_bytes_ = 0;
  std::optional<Result<>> outcome_;
  bool fetch_failed_ = false, commit_failed_ = false;
  std::atomic<bool> aborted_ = false;
};

}  // namespace firn::replication::follower
