#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "firn/base/buffer.h"
#include "firn/base/result.h"
#include "firn/metadata/groups.h"
#include "firn/metadata/model.h"
#include "firn/metadata/typed.h"

namespace firn::metadata {

/// An extent whose shards are durable, as a commit refers to it for the first time.
struct NewExtent {
  ExtentId extent;
  SetId set;
  SetEpoch epoch;  ///< The commit fails with Errc::stale_epoch if the set's fence is higher.
  std::uint64_t extent_bytes = 0;
  std::uint32_t missing = 0;  ///< Shards pending repair.
};

/// The bytes of a new object or part: given inline, or as slices of extents. Slices may name extents of `extents` (new
/// here) and extents or inline bodies that have a holder already (copies); the latter answer Errc::source_changed when
/// the last holder is gone by now.
struct BodyRef {
  std::string inline_bytes;  ///< Used when `slices` is empty. At most kInlineBytesMax.
  std::vector<NewExtent> extents;
  std::vector<Slice> slices;
};

/// Bodies up to this stay in the metadata tier: 65-91 % of the engines' PUTs are <= 64 KiB, and a coded extent of six
/// records costs more than the log's copies below some 16 KiB.
inline constexpr std::uint64_t kInlineBytesMax = 16 * 1024;

struct PutObject {
  BucketId bucket;
  std::string key;
  Conditions conditions;
  std::uint64_t size_bytes = 0;
  std::string etag;
  Checksum checksum;
  Attributes attributes;
  std::vector<PartInfo> parts;  ///< Kept by a copy of a multipart object.
  BodyRef body;
  Cause cause = {};
  std::vector<CipherRun> cipher = {};
};
struct Committed {
  VersionOrder order;
  UnixMs modified_ms = 0;
  std::string etag;
  VersionId version = {};
};

struct DeleteObject {
  std::string key;
  Conditions conditions;  ///< if_match only.
  /// Unset: deletes the key, which adds a delete marker in a versioned bucket. Set: removes that version for good.
  std::optional<VersionId> version = {};
  bool bypass_governance = false;
  std::optional<std::uint64_t> if_match_size = {};  ///< Needs feature level 2.
  std::optional<UnixMs> if_match_modified_ms = {};  ///< Compared in whole seconds. Needs feature level 2.
  Cause cause = {};                                 ///< The first key's cause applies to all.
};
struct Deleted {
  /// precondition_failed, no_such_key under If-Match, object_pinned, table_unsettled or object_locked.
  std::optional<Errc> failure;
  bool existed = false;
  std::string message = {};              ///< Optional detail for the client: names the pinning table.
  std::optional<VersionId> marker = {};  ///< The delete marker that was added or removed.
};

struct RenameObject {
  BucketId bucket;
  std::string source_key, key;
  Conditions source_conditions, conditions;
  Cause cause = {};
};

struct FoundObject {
  Object object;
  std::vector<SharedBytes> inline_bodies;  ///< The bytes of each inline slice, in order, when asked for.
  std::uint64_t next_freed = 0;            ///< None of its extents is freed under a lower FreedExtent::sequence.
};

struct ListQuery {
  BucketId bucket;
  std::string prefix, delimiter;
  std::string start_after;  ///< Keys (and common prefixes) after this, exclusive.
  std::uint32_t max_keys = 1000;
  ReadToken token = {};
};
struct ListEntry {
  std::string key;
  std::uint64_t size_bytes = 0;
  UnixMs modified_ms = 0;
  std::string etag;
  std::string storage_class;
  ChecksumAlgorithm checksum_algorithm = ChecksumAlgorithm::none;
  ChecksumType checksum_type = ChecksumType::full_object;
  std::string tier = {};  ///< Empty unless the version has moved to a tier.
  bool restoring = false;
  UnixMs restored_until_ms = 0;
  std::string owner = {};  ///< As in Attributes.
};
/// Entries and common prefixes together count towards max_keys; each vector is in key order.
struct ListPage {
  std::vector<ListEntry> entries;
  std::vector<std::string> common_prefixes;
  bool truncated = false;
  std::string next;  ///< The last key or common prefix returned: start_after of the next page.
};

struct UploadQuery {
  BucketId bucket;
  std::string prefix, delimiter;
  std::string key_marker;
  std::optional<Uuid> upload_id_marker;  ///< With key_marker: uploads of that very key after this one too.
  std::uint32_t max_uploads = 1000;
};
struct UploadPage {
  std::vector<Upload> uploads;
  std::vector<std::string> common_prefixes;
  bool truncated = false;
  std::string next_key_marker;
  std::optional<Uuid> next_upload_id_marker;
};

struct PutPart {
  BucketId bucket;
  std::string key;
  Uuid upload;
  Part part;  ///< number, size, etag, checksum, cipher; slices come from body.
  BodyRef body;
};
struct PartPage {
  Upload upload;
  std::vector<Part> parts;
  bool truncated = false;
  std::uint32_t next_part_number_marker = 0;
};
struct CompletedPart {
  std::uint32_t number = 0;
  std::string etag;   ///< Without quotes.
  Checksum checksum;  ///< Its value is empty if the client gave none.
};
struct CompleteUpload {
  BucketId bucket;
  std::string key;
  Uuid upload;
  std::vector<CompletedPart> parts;
  Conditions conditions;
  std::string expected_checksum;  ///< The client's raw full-object CRC, of either type. Empty if none.
  std::optional<std::uint64_t> expected_size;
  Cause cause = {};
};
/// The result of completing an upload. A retry of a successful completion returns the same result.
struct Completed {
  Committed committed;
  Checksum checksum;
  std::uint64_t size_bytes = 0;
  Encryption encryption = {};
};

/// An entry (entries.h) that is created together with its bucket.
struct InitialEntry {
  std::string kind, key, value;
};

class Sealer;

/// Entries that gateways keep in memory: those of the cluster scope whose kind begins with "iam-", and the entries of
/// kind "s3-setting" of all buckets. `anything` is every applied command, and its generation is 0 only if unknown.
enum class Watched : std::uint8_t { identity, bucket_settings, anything };

/// The metadata tier as gateways and hooks see it.
///
/// Threads: callable from any io thread; completes on the caller's.
/// Durability: a write that returns a value is in the replicated log (on m+1 living drives when there is one node) and
/// applied; one that returns Errc::ambiguous may be either. Conditions are decided in apply, one command after another:
/// writes and reads of a key are linearizable; a LIST is one snapshot.
/// Memory: proposals under way are bounded; past that Errc::slow_down.
class Client {
 public:
  virtual ~Client() = default;

  /// How many groups the cluster's metadata has. Whatever names a bucket, an extent or a lease is that of one group
  /// (groups.h), and bodies refer to extents of their bucket's group alone.
  virtual std::uint16_t groups() const { return 1; }
  /// A client for this group only. Used for leases, which each group grants independently.
  virtual Client& group(GroupId) { return *this; }

  /// Returns when this node's copy of group 0, or of this client's one group, has every write acknowledged before the
  /// call. `find_bucket` includes such a barrier.
  virtual Task<> barrier() { co_return Unit{}; }
  virtual bool needs_barrier() const { return false; }
  /// Rises whenever such entries may have changed in that copy, before the change is acknowledged or a barrier passes
  /// it. An atomic load, and comparable within this process only.
  virtual std::uint64_t generation(Watched) const { return 0; }
  /// The feature level of that copy, without a barrier.
  virtual std::uint32_t applied_feature_level() const { return 1; }

  /// `find_bucket`, with one wait for group 0 and the bucket's group together. It adds them to `token`.
  virtual Task<Bucket> begin_request(std::string_view bucket, ReadToken& /*token*/) { return find_bucket(bucket); }
  /// `find_object`, without a barrier if the token covers the bucket's group.
  virtual Task<FoundObject> find_object_after(ReadToken, BucketId bucket, std::string_view key, bool with_bodies) {
    return find_object(bucket, key, with_bodies);
  }

  /// See sealed.h. Set once, before the first secret is stored or read.
  void set_sealer(Sealer* sealer) { sealer_ = sealer; }
  Sealer* sealer() const { return sealer_; }

  /// Runs a typed command, such as those of entries.h and catalog.h.
  /// Errc::feature_level_required below its level.
  template <class Command>
  Task<typename Command::Response> execute(Command command) {
    return restore_type<typename Command::Response>(execute_typed(erase_type(std::move(command))));
  }
  /// Runs a typed query on one state that has every write acknowledged before the call.
  template <class Query>
  Task<typename Query::Response> read(Query query, ReadToken token = {}) {
    return restore_type<typename Query::Response>(read_typed(erase_type(std::move(query), token)));
  }
  virtual Task<TypedResponse> execute_typed(TypedRequest command) = 0;
  virtual Task<TypedResponse> read_typed(TypedRequest query) = 0;

  // Buckets.
  /// Creates the bucket and its entries atomically. Needs feature level 2 unless `entries` is empty.
  virtual Task<Bucket> create_bucket_with_entries(std::string name, std::string location,
                                                  std::vector<InitialEntry> entries) = 0;
  virtual Task<Bucket> create_bucket(std::string name, std::string location) = 0;  ///< bucket_already_owned_by_you
  virtual Task<Bucket> find_bucket(std::string_view name) = 0;                     ///< no_such_bucket
  virtual Task<> delete_bucket(std::string_view name) = 0;                         ///< bucket_not_empty
  /// In name order after `start_after`, names beginning with `prefix`, at most `limit`.
  virtual Task<std::vector<Bucket>> list_buckets(std::string start_after, std::string prefix, std::size_t limit) = 0;
  virtual Task<BucketUsage> usage(BucketId bucket) = 0;

  // Objects.
  /// The current version. Errc::no_such_key also if that is a delete marker: see `delete_marker_of` in versions.h.
  virtual Task<FoundObject> find_object(BucketId bucket, std::string_view key, bool with_inline_bodies) = 0;
  virtual Task<Committed> put_object(PutObject put) = 0;
  virtual Task<std::vector<Deleted>> delete_objects(BucketId bucket, std::vector<DeleteObject> keys) = 0;
  virtual Task<Committed> rename_object(RenameObject rename) = 0;
  virtual Task<> put_tags(BucketId bucket, std::string key, NameValues tags) = 0;  ///< Empty: removes them.
  virtual Task<ListPage> list_objects(ListQuery query) = 0;

  // Multipart uploads.
  virtual Task<Upload> create_upload(BucketId bucket, Upload upload) = 0;  ///< Chooses id and time.
  virtual Task<Upload> find_upload(BucketId bucket, std::string_view key, const Uuid& upload) = 0;
  virtual Task<Part> put_part(PutPart put) = 0;
  virtual Task<PartPage> list_parts(BucketId bucket, std::string_view key, const Uuid& upload,
                                    std::uint32_t part_number_marker, std::uint32_t max_parts) = 0;
  virtual Task<Completed> complete_upload(CompleteUpload complete) = 0;
  virtual Task<> abort_upload(BucketId bucket, std::string_view key, const Uuid& upload) = 0;
  virtual Task<UploadPage> list_uploads(UploadQuery query) = 0;

  // Leases, cluster map, configuration.
  /// Registers a gateway incarnation: closes every lease its earlier ones held, and grants the first of this one's.
  virtual Task<LeaseId> register_gateway(const Uuid& gateway) = 0;
  /// Another lease for the same incarnation; `closing` (0: none) no longer has extents being written. Errc::stale_lease
  /// when it is not open.
  virtual Task<LeaseId> rotate_lease(const Uuid& gateway, LeaseId closing) = 0;
  virtual Task<MapRecord> cluster_map() = 0;  ///< not_found before the first.
  /// Errc::conditional_request_conflict unless `map.version` is one above the recorded one.
  virtual Task<> put_cluster_map(MapRecord map) = 0;
  virtual Task<std::string> find_config(std::string_view name) = 0;  ///< not_found
  virtual Task<> put_config(std::string name, std::string value) = 0;

  // Garbage collection and repair.
  /// The free queue behind the entry `after` (0: from its beginning).
  virtual Task<std::vector<FreedExtent>> list_freed(std::uint64_t after, std::size_t limit) = 0;
  /// Errc::conditional_request_conflict unless the stored map has `map_version`: a drive that was marked in since then
  /// has not received the deletions.
  virtual Task<> drop_freed(std::vector<std::uint64_t> sequences, std::uint64_t map_version) = 0;
  /// Whether each extent may still be needed: it is referenced, is in the free queue, or has an open lease.
  virtual Task<std::vector<bool>> needed(std::vector<ExtentId> extents) = 0;
  virtual Task<std::vector<DegradedExtent>> list_degraded(ExtentId after, std::size_t limit) = 0;
  /// Records more shards as missing. Ignores unreferenced extents.
  virtual Task<> mark_missing(std::vector<DegradedExtent> extents) = 0;
  /// Clears the missing marks of shards. Fails with Errc::stale_epoch and clears nothing if a set's drives have
  /// changed, because the slot's new drive still needs the shard.
  virtual Task<> mark_good(std::vector<GoodShards> extents) = 0;
  /// Every extent of a set that has a holder, in id order: repair of a replaced drive compares it with its peers'
  /// indexes.
  virtual Task<std::vector<DegradedExtent>> list_extents(SetId set, ExtentId after, std::size_t limit) = 0;
  /// Objects with at least one extent recorded missing a shard, or with a shard on a drive that is out. Exact.
  virtual Task<std::uint64_t> count_below_full_redundancy() = 0;

 private:
  Sealer* sealer_ = nullptr;
};

}  // namespace firn::metadata
