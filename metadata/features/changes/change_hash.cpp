#include "changes/change_hash.h"

#include <array>
#include <bit>
#include <string>
#include <string_view>

#include "firn/hash/checksum.h"

namespace firn::metadata {
namespace {

static_assert(std::endian::native == std::endian::little, "add byte swaps before porting");

/// Fields are listed by hand, because a member that a later release appends to a struct must not change old hashes.
class HashInput {
 public:
  HashInput() { bytes_.reserve(kUsualBytes); }

  template <class... Numbers>
  void numbers(Numbers... values) {
    const std::array words{static_cast<std::uint64_t>(values)...};
    bytes_.append(reinterpret_cast<const char*>(words.data()), sizeof words);
  }
  template <class... Texts>
  void texts(const Texts&... values) {
    ((numbers(values.size()), bytes_.append(values)), ...);
  }
  void pairs(const NameValues& values) {
    numbers(values.size());
    for (const auto& [name, value] : values) texts(name, value);
  }
  std::uint64_t hash(std::uint64_t seed) const { return xxh3(as_bytes(bytes_), seed); }

 private:
  static constexpr std::size_t kUsualBytes = 512;
  std::string bytes_;
};

}  // namespace

std::uint64_t hash_record(const Object& record) {
  const Attributes& attributes = record.attributes;
  HashInput input;
  input.numbers(record.size_bytes, record.modified_ms, record.checksum.algorithm, record.checksum.type,
                attributes.retention.mode, attributes.retention.until_ms, attributes.legal_hold, record.parts.size());
  input.texts(record.etag, record.checksum.value, attributes.content_type, attributes.content_encoding,
              attributes.content_disposition, attributes.content_language, attributes.cache_control, attributes.expires,
              attributes.website_redirect, attributes.storage_class);
  input.pairs(attributes.user_metadata);
  input.pairs(attributes.tags);
  for (const PartInfo& part : record.parts) {
    input.numbers(part.number, part.size_bytes);
    input.texts(part.checksum);
  }
  const Encryption& encryption = attributes.encryption;
  if (!encryption.is_on() && attributes.owner.empty() && attributes.acl.empty()) return input.hash(0);
  input.numbers(encryption.mode, encryption.bucket_key_enabled, record.cipher.size());
  input.texts(attributes.owner, attributes.acl, encryption.kms_key, encryption.kms_context, encryption.customer_check);
  for (const CipherRun& run : record.cipher) {
    input.numbers(run.first_block, run.skip_bytes, run.plain_bytes, run.stored_bytes);
    input.texts(to_string(run.bucket_key), run.wrapped_key);
  }
  return input.hash(0);
}

std::uint64_t hash_change(std::uint64_t previous, const Change& change) {
  HashInput input;
  input.numbers(change.position.sequence, change.command, change.time_ms, change.total_bytes, change.kind,
                change.version.sequence, change.version.nonce, change.delete_marker, change.size_bytes,
                change.cause.kind, change.record_hash);
  input.texts(change.key, change.etag, change.entry_kind, change.value, change.cause.principal,
              change.cause.source_address, change.cause.request_id);
  return input.hash(previous);
}

std::uint64_t hash_restart(std::uint64_t previous, const VersionOrder& order, std::uint64_t request_id) {
  HashInput input;
  input.numbers(order.shard_epoch, order.log_index, request_id);
  return input.hash(previous);
}

}  // namespace firn::metadata
