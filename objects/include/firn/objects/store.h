#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "firn/base/result.h"
#include "firn/metadata/client.h"
#include "firn/objects/body.h"
#include "firn/objects/checksum.h"
#include "firn/volume/client.h"

namespace firn::objects {

class BodyCache;
class ExtentIds;
class KeySource;
class OpenReads;
class PinReleaser;
class TierSource;
struct BodyPlace;
struct ComposeRequest;
class SettingsCache;

/// The digests that the client expects, and the checksum to store.
struct Integrity {
  ChecksumAlgorithm kept = ChecksumAlgorithm::crc64nvme;  ///< Computed, and stored beside the bytes.
  ChecksumAlgorithm stated = ChecksumAlgorithm::none;     ///< The client's algorithm, usually equal to `kept`.
  std::string md5;                                        ///< Raw; empty if not stated.
  std::string checksum;  ///< Raw, of `stated`; empty if there is none (or it trails: BodySource::trailing_checksum).
  bool may_skip_md5 = false;  ///< Under Store::Options::opaque_etags. Firn's own writers may rely on the ETag.
};

struct PutRequest {
  BucketId bucket;
  std::string key;
  metadata::Conditions conditions;
  metadata::Attributes attributes;
  Integrity integrity;
  metadata::Cause cause = {};
  std::string customer_key = {};   ///< SSE-C: the 32 bytes.
  metadata::ReadToken token = {};  ///< For the bucket's default encryption.
};
struct PutResult {
  metadata::Committed committed;
  metadata::Checksum checksum;
  std::uint64_t size_bytes = 0;
  metadata::Encryption encryption = {};
};

/// Whether a source as found now may be copied. Called again when the source changed meanwhile.
using SourceCheck = std::function<Result<>(const metadata::Object&)>;

struct CopySource {
  BucketId bucket;
  std::string key;
  SourceCheck check;                                ///< May be empty.
  std::optional<metadata::VersionId> version = {};  ///< Unset: the current one.
  std::string customer_key = {};
  metadata::ReadToken token = {};  ///< For the reads of the copy's first attempt.
};
struct CopyRequest {
  CopySource source;
  BucketId bucket;
  std::string key;
  metadata::Conditions conditions;
  metadata::Attributes attributes;  ///< For the copy, unless the two directives below keep the source's.
  bool keep_attributes = true;      ///< Content-* headers and user metadata; never storage class or website redirect.
  bool keep_tags = true;
  ChecksumAlgorithm algorithm = ChecksumAlgorithm::none;  ///< none: the source's. Another: its bytes are read once.
  metadata::Cause cause = {};
  std::string customer_key = {};
};
struct CopyResult {
  metadata::Committed committed;
  metadata::Checksum checksum;
  std::size_t part_count = 0;  ///< Set if a multipart object was copied.
  metadata::Encryption encryption = {};
};

struct PartRequest {
  BucketId bucket;
  std::string key;
  metadata::Upload upload;  ///< The result of `find_upload`.
  std::uint32_t number = 0;
  Integrity integrity;
  std::string customer_key = {};
};
struct PartCopyRequest {
  BucketId bucket;
  std::string key;
  metadata::Upload upload;
  std::uint32_t number = 0;
  CopySource source;
  /// The range to copy, from the source as found. Empty: all of it.
  std::function<Result<ByteRange>(const metadata::Object&)> range;
  std::string customer_key = {};
};

/// Bytes that are durable on the drives and that no command refers to yet.
struct StagedBody {
  metadata::BodyRef ref;
  /// Keep it until the command that takes `ref` has returned, and call it if that succeeded. Without a commit the
  /// bytes are collected as orphans.
  std::function<void()> committed;
};

/// S3 semantics without HTTP, over the metadata and the volume tier. Gateways, replication and hooks use it.
///
/// Threads: callable from any io thread; completes on the caller's. `start` and `stop` once.
/// Durability: a write that returns a value is durable: shards synced first, then the metadata commit.
/// Memory: bodies stream through the volume client's admission budget; inline bodies take kInlineBytesMax each.
class Store {
 public:
  struct Options {
    Uuid gateway;  ///< This process's identity towards the metadata tier; kept across restarts.
    std::uint64_t inline_bytes_max = metadata::kInlineBytesMax;
    /// A lease is closed after this many extents, so that its orphans can be collected.
    std::uint64_t extents_per_lease = 1'000'000;
    /// And after this time, also when nothing is written: one quiet gateway would keep the orphans of all. Each lease
    /// costs an entry of the log.
    std::chrono::milliseconds lease_age_max = std::chrono::hours(1);
    /// How long the appends of an interrupted upload may still reach a drive. Its lease stays open until then. One
    /// append may take 30 seconds, and then be retried elsewhere.
    std::chrono::milliseconds late_append_max = std::chrono::minutes(5);
    /// Memory for small bodies that are read repeatedly; 0: none is kept.
    std::uint64_t body_cache_bytes = 0;
    /// Clients' bodies that are not inline get a random ETag, unless their MD5 is stated or asked for.
    bool opaque_etags = false;
  };
  Store(metadata::Client& metadata, volume::Client& volumes, Options options);
  ~Store();
  Store(const Store&) = delete;
  Store& operator=(const Store&) = delete;

  /// Registers this gateway: earlier incarnations' leases close. Before any write.
  Task<> start();
  /// Rejects new writes. Writes in progress finish.
  void stop();
  /// Fails running and future copies that move data with Errc::cancelled, because their clients are gone. Any thread.
  void cancel_copies() { copies_cancelled_ = true; }
  bool copies_cancelled() const { return copies_cancelled_; }
  /// Closes leases that are older than `lease_age_max`, one of each metadata group at a time: to be called every minute
  /// at least.
  Task<> renew_leases();
  /// The group's oldest lease under which extents may still be written. Earlier leases are closed. 0 before `start`.
  LeaseId first_open_lease(metadata::GroupId group = {}) const;
  /// The group's lowest free sequence number whose extents may still have readers, or metadata::kNeverFreed if there
  /// are no readers. A reader that has been open for hours is ignored.
  std::uint64_t reads_since(metadata::GroupId group = {}) const;

  /// Writes that meet a pin of an unsettled table wait for `releaser`. Null: they fail at once.
  void set_pin_releaser(PinReleaser* releaser) { pin_releaser_ = releaser; }
  /// Reads of versions that are only in a tier go to `source`. Null: they fail with Errc::tier_unavailable.
  void set_tier_source(TierSource* source) { tier_source_ = source; }
  /// Keys of SSE-S3 and SSE-KMS come from `source`. Null: they fail with Errc::kms_not_configured.
  void set_key_source(KeySource* source) { key_source_ = source; }
  KeySource* key_source() const { return key_source_; }
  /// Buckets without a default encryption then use SSE-KMS with the default key.
  void encrypt_by_default() { encrypts_by_default_ = true; }
  bool encrypts_by_default() const { return encrypts_by_default_; }
  /// The buckets' settings, from memory (settings_cache.h).
  SettingsCache& settings() { return *settings_; }
  /// For typed commands and queries.
  metadata::Client& metadata() { return metadata_; }

  // Buckets.
  Task<metadata::Bucket> create_bucket(std::string name, std::string location,
                                       std::vector<metadata::InitialEntry> entries = {});
  /// With `token`, it is metadata::Client::begin_request.
  Task<metadata::Bucket> find_bucket(std::string_view name, metadata::ReadToken* token = nullptr);
  Task<> delete_bucket(std::string_view name);
  Task<std::vector<metadata::Bucket>> list_buckets(std::string start_after, std::string prefix, std::size_t limit);

  // Objects.
  Task<metadata::FoundObject> find(BucketId bucket, std::string_view key);
  Task<metadata::FoundObject> find_with_bodies(BucketId bucket, std::string_view key);
  /// The current version if `version` is unset. A version that is named may be a delete marker.
  /// Errc::no_such_key, no_such_version.
  Task<metadata::FoundObject> find_version(BucketId bucket, std::string_view key,
                                           std::optional<metadata::VersionId> version, bool with_bodies,
                                           metadata::ReadToken token = {});
  /// `found` must come from find_with_bodies (its bodies are shared); the range must lie within the object.
  /// Decrypts. An SSE-C version fails with Errc::invalid_request without its key, and access_denied with another.
  Result<std::unique_ptr<ObjectReader>> read(const metadata::FoundObject& found, ByteRange range,
                                             std::string_view customer_key = {});
  /// The bytes as they are stored, which needs no key. The range must lie within `stored_bytes`.
  Result<std::unique_ptr<ObjectReader>> read_stored(const metadata::FoundObject& found, ByteRange range);
  Task<PutResult> put(PutRequest request, BodySource& body);
  /// Writes a body of any size for a typed command of the bucket, without encrypting it.
  Task<StagedBody> stage(BucketId bucket, BodySource& body);
  /// Copies by reference. The data is rewritten only between two metadata groups, or if the copy would have too many
  /// slices. Retries a few times if the source changes meanwhile.
  Task<CopyResult> copy(CopyRequest request);
  /// Creates an object from ranges of others, by reference, and new bytes (compose.h). It has one part and no checksum.
  /// Errc::precondition_failed if the key exists; source_changed if a source's bytes are gone; entity_too_large.
  Task<metadata::Committed> compose(ComposeRequest request);
  Task<metadata::Committed> rename(metadata::RenameObject rename);
  Task<std::vector<metadata::Deleted>> remove(BucketId bucket, std::vector<metadata::DeleteObject> keys);
  Task<> put_tags(BucketId bucket, std::string key, metadata::NameValues tags);
  Task<metadata::ListPage> list(metadata::ListQuery query);

  // Multipart uploads.
  Task<metadata::Upload> create_upload(BucketId bucket, metadata::Upload upload, metadata::ReadToken token = {});
  Task<metadata::Upload> find_upload(BucketId bucket, std::string_view key, const Uuid& upload);
  Task<metadata::Part> put_part(PartRequest request, BodySource& body);
  Task<metadata::Part> copy_part(PartCopyRequest request);
  Task<metadata::Completed> complete_upload(metadata::CompleteUpload complete);
  Task<> abort_upload(BucketId bucket, std::string_view key, const Uuid& upload);
  Task<metadata::PartPage> list_parts(BucketId bucket, std::string_view key, const Uuid& upload,
                                      std::uint32_t part_number_marker, std::uint32_t max_parts);
  Task<metadata::UploadPage> list_uploads(metadata::UploadQuery query);

 private:
  BodyPlace place(BucketId bucket);

  metadata::Client& metadata_;
  volume::Client& volumes_;
  Options options_;
  std::atomic<bool> copies_cancelled_ = false;
  std::atomic<bool> encrypts_by_default_ = false;
  std::atomic<PinReleaser*> pin_releaser_ = nullptr;
  std::atomic<TierSource*> tier_source_ = nullptr;
  std::atomic<KeySource*> key_source_ = nullptr;
  std::shared_ptr<SettingsCache> settings_;
  std::vector<std::unique_ptr<ExtentIds>> extent_ids_;  // By metadata group.
  std::shared_ptr<BodyCache> body_cache_;               // Shared with readers, which may outlive the store by a moment.
  std::shared_ptr<OpenReads> open_reads_;               // The same.
};

}  // namespace firn::objects
