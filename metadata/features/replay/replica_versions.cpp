#include "replay/replica_versions.h"

#include <string>
#include <utility>

#include "apply/extents.h"
#include "changes/change_hash.h"
#include "firn/metadata/ciphertext.h"
#include "replay/holes.h"
#include "replay/pieces.h"
#include "rows/record.h"
#include "site_settings/replay_setting.h"
#include "sites/bindings.h"
#include "versions/key_versions.h"
#include "versions/object_lock.h"
#include "versions/version_rows.h"
#include "versions/version_writer.h"

namespace firn::metadata {
namespace {

constexpr std::size_t kKeyBytesMax = 1024;  // AWS's limits.
constexpr std::size_t kReplicatedPartsMax = 10'000;

Error invalid_version(const char* why) {
  return error(Errc::invalid_argument, std::string("replicated version: ") + why);
}

bool has_known_numbers(const Object& record) {
  const Checksum& checksum = record.checksum;
  std::uint8_t storage_class = 0;
  return (checksum.algorithm == ChecksumAlgorithm::none || checksum_bytes(checksum.algorithm) != 0) &&
         checksum.type <= ChecksumType::composite && record.attributes.retention.mode <= RetentionMode::compliance &&
         record.attributes.legal_hold <= LegalHold::on && record.attributes.encryption.mode <= EncryptionMode::sse_c &&
         storage_class_number(record.attributes.storage_class, storage_class);
}

/// Readers compute ranges from the sizes of the parts.
bool parts_add_up(const Object& record) {
  std::uint64_t left = record.size_bytes;
  for (const PartInfo& part : record.parts) {
    if (part.size_bytes > left) return false;
    left -= part.size_bytes;
  }
  return record.parts.empty() || left == 0;
}

/// Rejects records that could not be stored or read again.
Result<> check_version_form(std::string_view key, const Object& record) {
  if (key.empty() || key.size() > kKeyBytesMax) return invalid_version("the key is empty or too long");
  if (!has_known_numbers(record)) {
    return error(Errc::not_implemented, "replicated version: unknown checksum, lock, encryption or storage class");
  }
  if (record.parts.size() > kReplicatedPartsMax || !parts_add_up(record))
    return invalid_version("the parts do not match the size");
  if (record.version.sequence == 0 && (record.delete_marker || !record.version.is_null())) {
    return invalid_version("it has no sequence number");
  }
  if (record.delete_marker ? record.size_bytes != 0 || !record.etag.empty() : !valid_etag(record.etag)) {
    return invalid_version("invalid ETag or size");
  }
  return check_cipher(record.attributes.encryption.mode, record.size_bytes, record.cipher);
}

/// The source's record without the members that only have a meaning at that site.
Object portable(Object record) {
  record.order = {};
  record.slices.clear();
  record.changed = 0;
  record.tiered.reset();
  return record;
}

/// The record hash does not cover the version's id and kind, so they are taken from the change.
Result<Object> record_of(const Change& change) {
  if (!change.record) return invalid_version("the change has no record");
  if (hash_record(*change.record) != change.record_hash) {
    return error(Errc::bad_digest, "the record of change " + std::to_string(change.position.sequence) + " is damaged");
  }
  Object record = portable(*change.record);
  record.version = change.version;
  record.delete_marker = change.delete_marker;
  TRY(check_version_form(change.key, record));
  return record;
}

Error differs(const Change& change) {
  return error(Errc::site_diverged, "change " + std::to_string(change.position.sequence) +
                                        " does not match the versions that this site has of its key");
}

}  // namespace

Result<Binding> load_replica(const Context& context, BucketId bucket) {
  TRY_LET(std::optional<Binding> binding, load_binding(context.state, bucket));
  if (binding && (binding->role == Binding::Role::replica || binding->role == Binding::Role::shadow)) {
    return *std::move(binding);
  }
  TRY(expect_bucket(context, bucket));
  return error(Errc::site_conflict, "the bucket is not a replica");
}

Result<Object> ReplicaVersions::add(const Change& change) {
  TRY_LET(Object version, record_of(change));
  version.noncurrent_since_ms = 0;
  const std::uint64_t sequence = version.version.sequence;
  if (sequence != 0 && sequence != change.position.sequence) return invalid_version("its id belongs to another change");

  VersionEditor::Displaced displaced{.since_ms = change.value == kImportedValue ? version.modified_ms : change.time_ms};
  std::optional<Object>& newest = displaced.superseded;
  TRY_LET(newest, load_current(context_.state, binding_.bucket, change.key));
  const bool had_current = newest.has_value();
  // Only a bucket that was never versioned adds versions without a sequence number. It has no older ones.
  if (!newest && sequence != 0) {
    TRY_LET(newest, load_latest_marker(context_.state, binding_.bucket, change.key));
  }
  if (newest && sequence == 0 && newest->version.sequence != 0) return differs(change);
  if (version.version.is_null()) {
    if (newest && newest->version.is_null()) {
      displaced.replaced.swap(newest);
    } else if (sequence != 0) {
      TRY_LET(displaced.replaced, load_version_row(context_.state, binding_.bucket, change.key, VersionId{}));
    }
    if (displaced.replaced) TRY(check_compliance(displaced.replaced->attributes.retention, {}));
    TRY(remove_hole(context_.state, binding_, change.key, version.version));
  }
  TRY(store(change.key, version, displaced));
  if (had_current) TRY(forget_pins(context_, binding_.bucket, change.key));
  return version;
}

Result<Object> ReplicaVersions::change_attributes(const Change& change) {
  TRY_LET(Object wanted, record_of(change));
  TRY_LET(const std::optional<Object> before, find(change.key, change.version));
  if (!before || before->delete_marker) {
    TRY_LET(const bool skipped, is_hole(context_.state, binding_, change.key, change.version));
    if (!skipped) return differs(change);
    return wanted;
  }
  Object after = *before;
  after.attributes.tags = std::move(wanted.attributes.tags);
  after.attributes.retention = wanted.attributes.retention;
  after.attributes.legal_hold = wanted.attributes.legal_hold;
  after.attributes.acl = std::move(wanted.attributes.acl);
  if (hash_record(after) != change.record_hash) return differs(change);
  TRY(check_compliance(before->attributes.retention, after.attributes.retention));
  TRY(editor_.rewrite(change.key, *before, after));
  return after;
}

Result<> ReplicaVersions::remove(const Change& change) {
  TRY(remove_hole(context_.state, binding_, change.key, change.version));
  TRY_LET(const std::optional<Object> version, find(change.key, change.version));
  if (!version) return {};
  TRY(check_compliance(version->attributes.retention, {}));
  TRY(editor_.remove(change.key, *version));
  return is_current(*version) ? forget_pins(context_, binding_.bucket, change.key) : Result<>();
}

Result<> ReplicaVersions::add_scanned(const KeyedVersion& scanned) {
  Object version = portable(scanned.object);
  TRY(check_version_form(scanned.key, version));
  TRY_LET(const std::optional<Object> newest, find(scanned.key, std::nullopt));
  if (newest.has_value() == is_latest(version)) return invalid_version("its key has no newest version, or two");
  if (newest && version.version.is_null()) {
    TRY_LET(const std::optional<Object> other, find(scanned.key, version.version));
    if (other) return invalid_version("its key has two null versions");
  }
  return store(scanned.key, version, {});
}

Result<> ReplicaVersions::store(std::string_view key, Object& version, const VersionEditor::Displaced& displaced) {
  version.order = context_.order;
  if (version.size_bytes == 0) return editor_.insert(key, version, displaced);
  // References are named by the command's order, so a second version would take those of the first.
  if (std::exchange(body_used_, true)) return invalid_version("the command has a second version with bytes");
  if (body_.hole) return store_hole(key, version, displaced);
  TRY(attach_bytes(version));
  TRY(editor_.insert(key, version, displaced));
  return body_.transfer ? end_transfer(context_, binding_.bucket, *body_.transfer) : Result<>();
}

/// The marker hides the key's older versions, which a reader must not receive in place of the skipped one.
Result<> ReplicaVersions::store_hole(std::string_view key, const Object& version,
                                     const VersionEditor::Displaced& displaced) {
  TRY(add_hole(context_.state, binding_, key, version.version));
  if (version.version.sequence == 0) return displaced.replaced ? editor_.remove(key, *displaced.replaced) : Result<>();
  const Object marker{.order = version.order,
                      .modified_ms = version.modified_ms,
                      .version = version.version,
                      .delete_marker = true,
                      .noncurrent_since_ms = version.noncurrent_since_ms};
  return editor_.insert(key, marker, displaced);
}

Result<> ReplicaVersions::attach_bytes(Object& version) {
  if (body_.transfer) {
    TRY_LET(version.slices, join_pieces(context_, binding_.bucket, *body_.transfer, version.stored_bytes()));
    return {};
  }
  if (!body_.shared) {
    TRY_LET(version.slices, take_body(context_, BodyRef(body_.bytes), version.stored_bytes()));
    return {};
  }
  const SharedVersion& shared = *body_.shared;
  TRY_LET(std::optional<KeyedVersion> source, load_version(context_.state, shared.bucket, shared.key, shared.version));
  if (!source || source->object.size_bytes != version.size_bytes || source->object.etag != version.etag ||
      source->object.modified_ms != shared.modified_ms || ciphertext_id(source->object) != ciphertext_id(version)) {
    return error(Errc::source_changed, "the version whose bytes were to be shared is gone or differs");
  }
  version.slices = std::move(source->object.slices);
  version.tiered = std::move(source->object.tiered);
  return {};
}

Result<std::optional<Object>> ReplicaVersions::find(std::string_view key,
                                                    const std::optional<VersionId>& version) const {
  TRY_LET(std::optional<KeyedVersion> found, load_version(context_.state, binding_.bucket, key, version));
  if (!found) return std::optional<Object>();
  return std::optional(std::move(found->object));
}

/// A wrong clock at the writer must not end compliance retention at every site. The writer decides about other locks.
Result<> ReplicaVersions::check_compliance(const Retention& before, const Retention& after) const {
  if (check_retention_change(before, after, context_.command_ms, true)) return {};
  return client_error(
      Errc::object_locked,
      "The writer ended a version's compliance retention, which is still in force by this site's clock.");
}

}  // namespace firn::metadata
