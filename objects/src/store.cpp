#include "firn/objects/store.h"

#include <array>
#include <chrono>

#include "firn/metadata/catch_up.h"
#include "firn/metadata/entry_value.h"
#include "firn/metadata/sites.h"
#include "firn/metadata/versions.h"
#include "firn/objects/settings_cache.h"
#include "src/body_cache.h"
#include "src/body_writer.h"
#include "src/extent_ids.h"
#include "src/guarded_write.h"
#include "src/open_reads.h"
#include "src/protection.h"

namespace firn::objects {
namespace {

/// A replica that was recently found complete. This spares most of its reads a barrier.
struct CompleteReplica {
  const Store* store = nullptr;
  BucketId bucket;
  std::chrono::steady_clock::time_point until;
};

CompleteReplica& complete_replica_slot(BucketId bucket) {
  thread_local std::array<CompleteReplica, 64> slots;
  return slots.at(bucket.value % slots.size());
}

}  // namespace

Store::Store(metadata::Client& metadata, volume::Client& volumes, Options options)
    : metadata_(metadata),
      volumes_(volumes),
      options_(options),
      settings_(std::make_shared<SettingsCache>(metadata)),
      body_cache_(std::make_shared<BodyCache>(options.body_cache_bytes)),
      open_reads_(std::make_shared<OpenReads>()) {
  for (metadata::GroupId group; group.value < metadata.groups(); ++group.value) {
    extent_ids_.push_back(std::make_unique<ExtentIds>(metadata.group(group), options.gateway,
                                                      ExtentIds::Options{.extents_per_lease = options.extents_per_lease,
                                                                         .lease_age_max = options.lease_age_max,
                                                                         .late_append_max = options.late_append_max}));
  }
}

Store::~Store() = default;

Task<> Store::start() {
  for (const auto& ids : extent_ids_) CO_TRY(co_await ids->start());
  co_return Unit{};
}

void Store::stop() {
  for (const auto& ids : extent_ids_) ids->stop();
}

Task<> Store::renew_leases() {
  Result<> failed;
  for (const auto& ids : extent_ids_) {
    const auto renewed = co_await ids->renew();
    if (!renewed) failed = renewed;  // A group without a leader delays only its own leases.
  }
  co_return failed;
}

LeaseId Store::first_open_lease(metadata::GroupId group) const { return extent_ids_.at(group.value)->first_open(); }

std::uint64_t Store::reads_since(metadata::GroupId group) const {
  return open_reads_->since(group, std::chrono::steady_clock::now());
}

BodyPlace Store::place(BucketId bucket) {
  constexpr std::uint32_t kLevelOfOpaqueEtags = 3;  // Release 0.2.0 cannot complete an upload with such parts.
  return {volumes_, *extent_ids_.at(metadata::group_of(bucket).value), bucket, options_.inline_bytes_max,
          options_.opaque_etags && metadata_.applied_feature_level() >= kLevelOfOpaqueEtags};
}

Task<metadata::Bucket> Store::create_bucket(std::string name, std::string location,
                                            std::vector<metadata::InitialEntry> entries) {
  const metadata::GetEntry query{.scope = metadata::kClusterScope, .kind = std::string(metadata::kHomeKind)};
  CO_TRY_LET(const auto entry, co_await metadata_.read(query));
  if (!entry) {
    co_return co_await metadata_.create_bucket_with_entries(std::move(name), std::move(location), std::move(entries));
  }
  // Clients that make sure that their bucket exists must work wherever that bucket is written.
  const auto existing = co_await metadata_.find_bucket(name);
  if (existing && existing->access == metadata::BucketAccess::writable) co_return Errc::bucket_already_owned_by_you;
  CO_TRY_LET(const auto home, metadata::decode_value<metadata::SiteRef>(entry->value));
  co_return client_error(Errc::read_only_replica,
                         "This site is a replica. Create buckets at site " + home.name + " (" + home.url + ").");
}

Task<metadata::Bucket> Store::find_bucket(std::string_view name, metadata::ReadToken* token) {
  Task<metadata::Bucket> lookup =
      token != nullptr ? metadata_.begin_request(name, *token) : metadata_.find_bucket(name);
  Result<metadata::Bucket> bucket = co_await std::move(lookup);
  if (bucket && bucket->access == metadata::BucketAccess::unavailable) co_return Errc::replica_not_ready;
  if (!bucket || bucket->access == metadata::BucketAccess::writable) co_return bucket;
  const auto now = std::chrono::steady_clock::now();
  const CompleteReplica known = complete_replica_slot(bucket->id);
  if (known.store == this && known.bucket == bucket->id && now < known.until) co_return bucket;
  // The result is cached from `now` on, so it needs a barrier that begins after `now`.
  CO_TRY_LET(const bool incomplete, co_await metadata::is_incomplete(metadata_, bucket->id));
  if (incomplete) co_return Errc::replica_not_ready;
  complete_replica_slot(bucket->id) = {this, bucket->id, now + metadata::kCatchUpDelay / 2};
  co_return bucket;
}

// Pure metadata operations are forwarded without an extra coroutine frame.

Task<> Store::delete_bucket(std::string_view name) { return metadata_.delete_bucket(name); }

Task<std::vector<metadata::Bucket>> Store::list_buckets(std::string start_after, std::string prefix,
                                                        std::size_t limit) {
  return metadata_.list_buckets(std::move(start_after), std::move(prefix), limit);
}

Task<metadata::FoundObject> Store::find(BucketId bucket, std::string_view key) {
  return metadata_.find_object(bucket, key, false);
}

Task<metadata::FoundObject> Store::find_with_bodies(BucketId bucket, std::string_view key) {
  return metadata_.find_object(bucket, key, true);
}

Task<metadata::FoundObject> Store::find_version(BucketId bucket, std::string_view key,
                                                std::optional<metadata::VersionId> version, bool with_bodies,
                                                metadata::ReadToken token) {
  if (!version) return metadata_.find_object_after(token, bucket, key, with_bodies);
  return metadata_.read(
      metadata::FindVersion{
          .bucket = bucket, .key = std::string(key), .version = *version, .with_inline_bodies = with_bodies},
      token);
}

Task<metadata::Committed> Store::rename(metadata::RenameObject rename) {
  return GuardedWrite{metadata_, pin_releaser_}.rename(std::move(rename));
}

Task<std::vector<metadata::Deleted>> Store::remove(BucketId bucket, std::vector<metadata::DeleteObject> keys) {
  return GuardedWrite{metadata_, pin_releaser_}.remove(bucket, std::move(keys));
}

Task<> Store::put_tags(BucketId bucket, std::string key, metadata::NameValues tags) {
  return metadata_.put_tags(bucket, std::move(key), std::move(tags));
}

Task<metadata::ListPage> Store::list(metadata::ListQuery query) { return metadata_.list_objects(std::move(query)); }

Task<metadata::Upload> Store::create_upload(BucketId bucket, metadata::Upload upload, metadata::ReadToken token) {
  // An SSE-C upload comes with the check of its key (`customer_encryption`). Only its parts need the key.
  if (upload.attributes.encryption.mode != metadata::EncryptionMode::sse_c) {
    CO_TRY_LET(const Protection protection,
               co_await protect_new(*this, bucket, upload.attributes.encryption, {}, token));
    upload.attributes.encryption = protection.encryption;
  }
  co_return co_await metadata_.create_upload(bucket, std::move(upload));
}

Task<metadata::Upload> Store::find_upload(BucketId bucket, std::string_view key, const Uuid& upload) {
  return metadata_.find_upload(bucket, key, upload);
}

Task<metadata::Completed> Store::complete_upload(metadata::CompleteUpload complete) {
  return GuardedWrite{metadata_, pin_releaser_}.complete(std::move(complete));
}

Task<> Store::abort_upload(BucketId bucket, std::string_view key, const Uuid& upload) {
  return metadata_.abort_upload(bucket, key, upload);
}

Task<metadata::PartPage> Store::list_parts(BucketId bucket, std::string_view key, const Uuid& upload,
                                           std::uint32_t part_number_marker, std::uint32_t max_parts) {
  return metadata_.list_parts(bucket, key, upload, part_number_marker, max_parts);
}

Task<metadata::UploadPage> Store::list_uploads(metadata::UploadQuery query) {
  return metadata_.list_uploads(std::move(query));
}

}  // namespace firn::objects
