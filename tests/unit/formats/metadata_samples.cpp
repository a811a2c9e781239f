#include <fstream>
#include <sstream>

#include "changes/change_rows.h"
#include "command/command.h"
#include "lifecycle/due_index.h"
#include "log/log_format.h"
#include "log/log_set.h"
#include "log/raft_entry.h"
#include "map_state.h"
#include "packs/pack_rows.h"
#include "rows/keys.h"
#include "rows/record.h"
#include "rows/seal.h"
#include "samples.h"
#include "server/backup.h"
#include "temp_directory.h"
#include "tiers/tier_rows.h"
#include "transport/call_proof.h"
#include "versions/version_rows.h"

namespace firn::formats {
namespace {

constexpr BucketId kSampleBucket{1};
constexpr Uuid kSampleId{{0xa1, 0xa2}};
constexpr ExtentId kSampleExtent{LeaseId{2}, 3};
constexpr VersionOrder kSampleOrder{.shard_epoch = 4, .log_index = 5};

void add_key_samples(Formats& formats) {
  using namespace metadata;
  const auto add = [&](const char* name, std::string_view bytes) { add_sample(formats, "keys", name, bytes); };
  const std::string_view escaped("k\0y", 3);
  add("object", keys::object(kSampleBucket, "k"));
  add("upload", keys::upload(kSampleBucket, escaped, kSampleId));
  add("part", keys::part(kSampleId, 6));
  add("completed", keys::completed(kSampleId));
  add("completed_by_age", keys::completed_by_age(6));
  add("inline_body", keys::inline_body(6));
  add("holder", keys::holder(kSampleExtent, keys::HolderKind::part, kSampleOrder));
  add("extent_of_set", keys::extent_of_set(SetId{6}, kSampleExtent));
  add("freed_extent", keys::freed_extent(kSampleExtent));
  add("degraded_extent", keys::degraded_extent(kSampleExtent));
  add("degraded_object", keys::degraded_object(kSampleOrder));
  add("freed", keys::freed(6));
  add("bucket_by_name", keys::bucket_by_name("b"));
  add("assigned_bucket", keys::assigned_bucket("b"));
  add("bucket_by_id", keys::bucket_by_id(kSampleBucket));
  add("bucket_usage", keys::bucket_usage(kSampleBucket));
  add("deleted_bucket", keys::deleted_bucket(kSampleBucket));
  add("progress", keys::progress());
  add("cluster_map", keys::cluster_map());
  add("set_history", keys::set_history(SetId{6}, SetEpoch{7}));
  add("lease", keys::lease(LeaseId{6}));
  add("lease_of_gateway", keys::lease_of_gateway(kSampleId, LeaseId{6}));
  add("objects_in_sets", keys::objects_in_sets(encode_sets({SetId{7}, SetId{6}})));
  add("config", keys::config("n"));
  add("fence", keys::fence(6));
}

void add_feature_key_samples(Formats& formats) {
  using namespace metadata;
  const auto add = [&](const char* name, std::string_view bytes) { add_sample(formats, "keys", name, bytes); };
  add("entry", kEntryRows.key(kSampleBucket, entry_suffix("kind", "k")));
  add("namespace_suffix", namespace_suffix({"a", "b"}));
  add("name_suffix", name_suffix(TableKind::view, {.levels = {"a", "b"}, .name = "t"}));
  add("receipt_suffix", receipt_suffix(Receipt::Kind::catalog, "k"));
  add("receipt_by_expiry", keys::receipt_by_expiry(6, "k"));
  add("version", keys::version(kSampleBucket, "k", 6));
  add("change", sequence_key(kChangeRows, kSampleBucket, 6));
  const BucketQueue queue{kSampleBucket, DueQueue::uploads};
  add("due_head", due_head_key(queue));
  add("due_time", due_time_key(queue, {6, "k"}));
  add("due_item", due_item_key(queue, "k"));
  add("pack", pack_key(kSampleExtent));
  add("tier", keys::tier("t"));
  add("tier_object", keys::tier_object(kSampleId));
  add("tier_reference", keys::tier_reference(kSampleId, keys::HolderKind::object, kSampleOrder));
  add("tier_work", keys::tier_work("t", TierQueue::restores, {.time_ms = 6, .id = "i"}));
  add("found_pieces", keys::found_pieces_prefix("t"));
}

metadata::Object plain_sample_object() {
  using namespace metadata;
  return {.order = kSampleOrder,
          .size_bytes = 6,
          .modified_ms = 7,
          .etag = "0123456789abcdef0123456789abcdef-2",
          .checksum = {.algorithm = ChecksumAlgorithm::crc32c, .type = ChecksumType::composite, .value = "csum"},
          .attributes = {.content_type = "t", .user_metadata = {{"m", "n"}}, .tags = {{"a", "b"}}},
          .parts = {{.number = 8, .size_bytes = 6, .checksum = "psum"}},
          .slices = {{.extent = kSampleExtent, .set = SetId{9}, .extent_bytes = 20, .offset = 10, .length = 6}}};
}

metadata::Object extended_sample_object() {
  using namespace metadata;
  Object object = plain_sample_object();
  object.attributes.retention = {.mode = RetentionMode::compliance, .until_ms = 11};
  object.attributes.legal_hold = LegalHold::on;
  object.attributes.encryption.mode = EncryptionMode::sse_s3;
  object.attributes.owner = "o";
  object.attributes.acl = "l";
  object.version = {.sequence = 12, .nonce = 13};
  object.noncurrent_since_ms = 14;
  object.changed = 15;
  object.tiered = {.tier = "cold",
                   .slices = {{.object = kSampleId, .object_bytes = 30, .offset = 16, .length = 6}},
                   .restoring = true,
                   .restored_until_ms = 17};
  object.cipher = {{.wrapped_key = "w", .plain_bytes = 6, .stored_bytes = 22}};
  return object;
}

void add_row_samples(Formats& formats) {
  using namespace metadata;
  const auto add = [&](const char* name, std::string_view bytes) { add_sample(formats, "rows", name, bytes); };
  add("seal", seal(Family::buckets, "k", "v"));
  add("record", encode_record(Family::current, "k", plain_sample_object()));
  add("extended_record", encode_record(Family::current, "k", extended_sample_object()));
  add("part", encode_part("k", {.part = {.size_bytes = 6, .modified_ms = 7, .etag = std::string(32, 'e')},
                                .order = kSampleOrder}));
  add("holder", encode(HolderRow{.set = SetId{1}, .extent_bytes = 2, .sets = encode_sets({SetId{3}})}));
  add("sets_count", encode(SetsCount{.objects = 1, .degraded = 2}));
  add("degraded", encode(DegradedExtent{.set = SetId{1}, .extent_bytes = 2, .missing = 3}));
  add("freed", encode(FreedExtent{.extent = kSampleExtent, .set = SetId{4}, .extent_bytes = 5, .freed_ms = 6}));
  add("usage", encode(BucketUsage{.objects = 1, .bytes = 2, .uploads = 3}));
  add("extended_usage", encode(BucketUsage{.objects = 1,
                                           .noncurrent_versions = 4,
                                           .noncurrent_bytes = 5,
                                           .delete_markers = 6,
                                           .tiered_versions = 7,
                                           .tiered_bytes = 8}));
  add("entry", encode(Entry{.value = "v", .revision = 1, .modified_ms = 2}));
  add("number", encode(std::uint64_t{1}));
  add("version_id", encode(VersionId{.sequence = 1, .nonce = 2}));
  add("sparse_change", encode(Change{.key = "k", .record = plain_sample_object()}));
}

void add_log_samples(Formats& formats) {
  using namespace metadata;
  const auto add = [&](const char* name, std::string_view bytes) { add_sample(formats, "log", name, bytes); };
  std::string page(kPageBytes, '\0');
  write_file_header({.file_bytes = 1 << 20, .sequence = 1, .nonce = 2, .first_index = 3}, kSampleId,
                    std::as_writable_bytes(std::span(page)));
  add("file_header", page);
  page.assign(kPageBytes, '\0');
  write_batch({.first_index = 3, .set_number = 4, .incarnation = 5, .written_ms = 6}, {"a", "bc"}, 2,
              std::as_writable_bytes(std::span(page)));
  add("batch", page);
  add("log_set", make_log_set_page({.drives = 6,
                                    .losses = 2,
                                    .number = 3,
                                    .incarnation = 4,
                                    .identity = kSampleId,
                                    .members = {DriveIndex{1}, DriveIndex{2}},
                                    .retired = {DriveIndex{5}},
                                    .forcing = true}));
  add("raft_entry", encode_raft_entry({.origin = {.member = 2, .start = 3, .sequence = 4}, .command = "c"}));
  add("command", encode_command({.feature_level = 2,
                                 .shard_epoch = 3,
                                 .request_id = 4,
                                 .time_ms = 5,
                                 .resets_time = true,
                                 .operation = TypedCommand{.number = 6, .payload = "p"}}));
  add_sample(formats, "metadata protocol", "answer_proof",
             transport::answer_proof("key", {.version = 1, .mac = {2}}, "a"));
}

/// The only row of each backup is that of the progress.
void add_backup_samples(Formats& formats) {
  using namespace metadata;
  const test::TempDirectory directory;
  for (const std::uint32_t level : {1U, 2U}) {
    MapState state;
    Transaction transaction(state);
    store_progress(transaction, {.applied_index = 3,
                                 .time_ms = 4,
                                 .shard_epoch = 5,
                                 .feature_level = level,
                                 .next_bucket = 6,
                                 .next_lease = 7,
                                 .next_freed = 8,
                                 .buckets = 9,
                                 .completed = 10,
                                 .oldest_completed = 11,
                                 .first_freed = 12});
    state.commit(transaction);
    for (const std::size_t groups : {1U, 2U}) {
      const std::string name = "level_" + std::to_string(level) + "_groups_" + std::to_string(groups);
      write_backup(std::vector<const Reader*>(groups, &state), directory.path() / name).value();
      std::ostringstream bytes;
      bytes << std::ifstream(directory.path() / name).rdbuf();
      add_sample(formats, "backup", name, bytes.str());
    }
  }
}

}  // namespace

void add_metadata_samples(Formats& formats) {
  add_key_samples(formats);
  add_feature_key_samples(formats);
  add_row_samples(formats);
  add_log_samples(formats);
  add_backup_samples(formats);
}

}  // namespace firn::formats
