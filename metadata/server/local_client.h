#pragma once

#include <atomic>
#include <functional>
#include <mutex>
#include <set>

#include "command/command.h"
#include "files/reserve.h"
#include "firn/base/clock.h"
#include "firn/base/runtime.h"
#include "log/replicated_log.h"
#include "query/query.h"
#include "server/allowance.h"
#include "server/gatekeeper.h"
#include "server/replica.h"
#include "store/rocks_store.h"

namespace firn::metadata {

/// The client for an in-process metadata tier.
///
/// Writes go through the log. Reads see every write acknowledged before they began. A standalone server applies an
/// entry before acknowledging it. In a cluster, each read first waits for a barrier, unless it has a ReadToken.
class LocalClient final : public Client {
 public:
  struct Parts {
    Runtime& runtime;
    Clock& clock;
    std::function<bool()> time_is_known;   ///< The clock can be relied on.
    std::function<bool()> may_reset_time;  ///< Asked when the state's time is too far ahead of the clock.
    ReplicatedLog& log;
    Replica& replica;
    RocksStore& store;
    Reserve& reserve;
    Gatekeeper& gatekeeper;
  };
  explicit LocalClient(const Parts& parts);

  /// Sweeps the leftovers of deleted buckets in the background, in case a deletion's own sweep was interrupted.
  void resume_sweeps();

  /// Commands are of that feature level from now on.
  Task<> raise_level(std::uint32_t level);
  /// Errc::feature_level_required if this group's level is lower. Costs no barrier once the level is reached.
  Task<> require_level(std::uint32_t level);

  // Buckets of a cluster with several groups: decision 0015.
  /// Group 0 only: assigns the name to a future bucket of `group`, replacing `instead_of`, which will never be created.
  /// Errc::bucket_already_owned_by_you if another bucket has the name.
  Task<Bucket> assign_bucket(std::string name, std::string location, GroupId group, BucketId instead_of);
  /// Group 0 only: releases the name of a deleted bucket.
  Task<> forget_bucket(const Bucket& bucket);
  /// Creates the bucket in its own group. Errc::conditional_request_conflict if its id can no longer be used.
  Task<Bucket> create_assigned_bucket(const Bucket& bucket, std::vector<InitialEntry> entries = {});
  /// Deletes exactly this bucket, and no other with its name.
  Task<> delete_assigned_bucket(const Bucket& bucket) { return remove_bucket(bucket.name, bucket.id); }
  /// Reads the local state, which may be stale.
  std::optional<Bucket> known_bucket(std::string_view name) const { return parts_.replica.buckets().find(name); }

  Task<> barrier() override;
  bool needs_barrier() const override { return parts_.log.reads_need_barrier(); }
  std::uint64_t generation(Watched watched) const override { return parts_.replica.generation(watched); }

  std::uint32_t applied_feature_level() const override { return parts_.replica.feature_level(); }
  /// One wait for the barriers of this group and another.
  Task<> barrier_with(LocalClient& other);
  Task<Bucket> begin_request(std::string_view bucket, ReadToken& token) override {
    return look_up_bucket(bucket, &token);
  }
  Task<FoundObject> find_object_after(ReadToken token, BucketId bucket, std::string_view key,
                                      bool with_bodies) override;

  Task<TypedResponse> execute_typed(TypedRequest request) override;
  Task<TypedResponse> read_typed(TypedRequest query) override;

  Task<Bucket> create_bucket(std::string name, std::string location) override;
  Task<Bucket> create_bucket_with_entries(std::string name, std::string location,
                                          std::vector<InitialEntry> entries) override;
  Task<Bucket> find_bucket(std::string_view name) override { return look_up_bucket(name, nullptr); }
  Task<> delete_bucket(std::string_view name) override { return remove_bucket(std::string(name), {}); }
  Task<std::vector<Bucket>> list_buckets(std::string start_after, std::string prefix, std::size_t limit) override;
  Task<BucketUsage> usage(BucketId bucket) override;

  Task<FoundObject> find_object(BucketId bucket, std::string_view key, bool with_inline_bodies) override {
    return find_object_after({}, bucket, key, with_inline_bodies);
  }
  Task<Committed> put_object(PutObject put) override;
  Task<std::vector<Deleted>> delete_objects(BucketId bucket, std::vector<DeleteObject> keys) override;
  Task<Committed> rename_object(RenameObject rename) override;
  Task<> put_tags(BucketId bucket, std::string key, NameValues tags) override;
  Task<ListPage> list_objects(ListQuery query) override;

  Task<Upload> create_upload(BucketId bucket, Upload upload) override;
  Task<Upload> find_upload(BucketId bucket, std::string_view key, const Uuid& upload) override;
  Task<Part> put_part(PutPart put) override;
  Task<PartPage> list_parts(BucketId bucket, std::string_view key, const Uuid& upload, std::uint32_t part_number_marker,
                            std::uint32_t max_parts) override;
  Task<Completed> complete_upload(CompleteUpload complete) override;
  Task<> abort_upload(BucketId bucket, std::string_view key, const Uuid& upload) override;
  Task<UploadPage> list_uploads(UploadQuery query) override;

  Task<LeaseId> register_gateway(const Uuid& gateway) override;
  Task<LeaseId> rotate_lease(const Uuid& gateway, LeaseId closing) override;
  Task<MapRecord> cluster_map() override;
  Task<> put_cluster_map(MapRecord map) override;
  Task<std::string> find_config(std::string_view name) override;
  Task<> put_config(std::string name, std::string value) override;

  Task<std::vector<FreedExtent>> list_freed(std::uint64_t after, std::size_t limit) override;
  Task<> drop_freed(std::vector<std::uint64_t> sequences, std::uint64_t map_version) override;
  Task<std::vector<bool>> needed(std::vector<ExtentId> extents) override;
  Task<std::vector<DegradedExtent>> list_degraded(ExtentId after, std::size_t limit) override;
  Task<> mark_missing(std::vector<DegradedExtent> extents) override;
  Task<> mark_good(std::vector<GoodShards> extents) override;
  Task<std::vector<DegradedExtent>> list_extents(SetId set, ExtentId after, std::size_t limit) override;
  Task<std::uint64_t> count_below_full_redundancy() override;

 private:
  /// Whether a command grows the state. Such commands are rejected while a drive is full.
  enum class Grows : std::uint8_t { no, yes };

  /// Encodes at `level`, or at the cluster's feature level if that is higher. A background command may be issued before
  /// the cluster time is known, and then carries the state's time.
  std::string encode(Operation operation, std::uint32_t level = 0);
  /// Before the first command: until the state is where the cluster was at the start, and the time is known.
  Task<> catch_up();
  /// Proposes the operation, and returns its result as a T.
  template <class T>
  Task<T> command(Operation operation, Grows grows, std::uint32_t level = 0);
  /// Runs `work` on cached data, and reruns it on the blocking pool after a cache miss.
  template <class Work>
  auto read_cached(Work work, ReadToken token = {})
      -> Task<typename decltype(work(std::declval<const Reader&>()))::value_type>;
  /// Runs `work` on the blocking pool, on one snapshot.
  template <class Work>
  auto read_snapshot(Work work, ReadToken token = {})
      -> Task<typename decltype(work(std::declval<const Reader&>()))::value_type>;
  bool must_wait(ReadToken token) const { return needs_barrier() && !token.covers(parts_.replica.group()); }
  Task<Bucket> look_up_bucket(std::string_view name, ReadToken* token);
  /// For a command that grows the state while a drive is full.
  Task<TypedResponse> execute_from_allowance(TypedRequest request);
  /// The index of the first key whose delete marker does not fit on a full drive; `keys.size()` if there is none.
  Task<std::size_t> allow_markers(BucketId bucket, const std::vector<DeleteObject>& keys);
  Task<> remove_bucket(std::string name, BucketId id);
  void sweep(BucketId bucket);
  void sweep_on(BucketId bucket);

  Parts parts_;
  Allowance allowance_{parts_.reserve};
  std::atomic<std::uint64_t> next_request_;
  std::atomic<bool> caught_up_{false};  ///< The state has been, since the start, where the cluster was.
  std::mutex sweeps_mutex_;
  std::set<BucketId> being_swept_;  ///< Guarded by sweeps_mutex_. From here: other nodes may sweep the same.
};

}  // namespace firn::metadata
