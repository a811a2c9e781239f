#include "rows/record.h"

#include <google/protobuf/io/coded_stream.h>

#include <charconv>
#include <optional>

#include "firn/base/digest.h"
#include "firn/hash/checksum.h"
#include "firn/metadata/wire.h"
#include "rows/proto_codec.h"
#include "rows/seal.h"

namespace firn::metadata {
namespace {

constexpr std::uint8_t kPlainVersion = 1, kExtendedVersion = 2;
constexpr std::size_t kEtagDigits = 32;
constexpr std::uint32_t kPartsMax = 10'000;

/// In the order of their numbers on disk: append only.
constexpr std::string_view kStorageClasses[] = {
    "STANDARD",     "REDUCED_REDUNDANCY", "STANDARD_IA", "ONEZONE_IA", "INTELLIGENT_TIERING", "GLACIER",
    "DEEP_ARCHIVE", "GLACIER_IR",         "OUTPOSTS",    "SNOW",       "EXPRESS_ONEZONE"};

/// Splits "digits" or "digits-N".
bool parse_etag(std::string_view etag, std::string& raw, std::uint32_t& parts) {
  parts = 0;
  if (etag.size() < kEtagDigits || !from_hex(etag.substr(0, kEtagDigits), raw)) return false;
  const std::string_view suffix = etag.substr(kEtagDigits);
  if (suffix.empty()) return true;
  if (suffix[0] != '-' || suffix.size() < 2 || suffix[1] == '0') return false;
  const char* const end = suffix.data() + suffix.size();
  const auto [rest, failure] = std::from_chars(suffix.data() + 1, end, parts);
  return failure == std::errc() && rest == end && parts <= kPartsMax;
}

void set_xxh3(Family family, std::string_view key, std::string& value) {
  const std::uint64_t digest = xxh3(as_bytes(value), row_seed(family, key));
  std::memcpy(value.data() + offsetof(RecordHeader, xxh3), &digest, sizeof digest);
}

bool has_its_xxh3(Family family, std::string_view key, std::string_view value, const RecordHeader& header) {
  RecordHeader zeroed = header;
  zeroed.xxh3 = 0;
  std::string copy;
  copy.reserve(value.size());
  copy.append(reinterpret_cast<const char*>(&zeroed), sizeof zeroed).append(value.substr(sizeof zeroed));
  return xxh3(as_bytes(copy), row_seed(family, key)) == header.xxh3;
}

bool is_extended(std::string_view value) { return static_cast<std::uint8_t>(value.front()) == kExtendedVersion; }

bool has_valid_extension(std::string_view value) {
  constexpr std::size_t kFixedBytes = sizeof(RecordHeader) + sizeof(RecordExtension);
  constexpr std::uint32_t kKnownFlags =
      RecordExtension::kDeleteMarker | RecordExtension::kTiered | RecordExtension::kRestoring | RecordExtension::kOwned;
  if (value.size() < kFixedBytes) return false;
  const RecordExtension extension = record_extension(value);
  return (extension.flags & ~kKnownFlags) == 0 && extension.tier_name_bytes <= value.size() - kFixedBytes;
}

std::string_view protobuf_tail(std::string_view value) {
  if (!is_extended(value)) return value.substr(sizeof(RecordHeader));
  return value.substr(sizeof(RecordHeader) + sizeof(RecordExtension) + record_extension(value).tier_name_bytes);
}

bool needs_extension(const Object& object) {
  return object.version.sequence != 0 || !object.version.is_null() || object.delete_marker ||
         object.noncurrent_since_ms != 0 || object.changed != 0 || object.tiered ||
         object.attributes.retention != Retention{} || object.attributes.legal_hold != LegalHold::unset ||
         has_access_or_encryption(object.attributes) || !object.cipher.empty();
}

/// The first field with this number. Only varints and bytes may come before it.
std::optional<std::string_view> find_field(std::string_view message, std::uint64_t number) {
  for (wire::Field field; wire::take_field(message, field);) {
    if (field.tag == number && !field.is_varint) return field.bytes;
  }
  return std::nullopt;
}

/// Returns the extension and the tier's name, and adds the cipher runs and the tier's slices to `tail`.
std::string encode_extension(const Object& object, proto::RecordTail& tail) {
  RecordExtension extension{.sequence = object.version.sequence,
                            .nonce = object.version.nonce,
                            .noncurrent_since_ms = object.noncurrent_since_ms,
                            .changed = object.changed,
                            .flags = object.delete_marker ? RecordExtension::kDeleteMarker : 0};
  if (!object.attributes.owner.empty()) extension.flags |= RecordExtension::kOwned;
  to_proto(object.cipher, *tail.mutable_cipher());
  std::string_view tier;
  if (object.tiered) {
    tier = object.tiered->tier;
    extension.restored_until_ms = object.tiered->restored_until_ms;
    extension.flags |= RecordExtension::kTiered | (object.tiered->restoring ? RecordExtension::kRestoring : 0);
    extension.tier_name_bytes = static_cast<std::uint32_t>(tier.size());
    for (const TierSlice& slice : object.tiered->slices) {
      proto::TierSlice& out = *tail.add_tier_slices();
      out.set_object(to_bytes(slice.object));
      out.set_object_bytes(slice.object_bytes);
      out.set_offset(slice.offset);
      out.set_length(slice.length);
    }
  }
  return std::string(reinterpret_cast<const char*>(&extension), sizeof extension).append(tier);
}

bool decode_extension(std::string_view value, const proto::RecordTail& tail, Object& object) {
  const RecordExtension extension = record_extension(value);
  object.version = {extension.sequence, extension.nonce};
  object.delete_marker = extension.has(RecordExtension::kDeleteMarker);
  object.noncurrent_since_ms = extension.noncurrent_since_ms;
  object.changed = extension.changed;
  if (object.delete_marker) object.etag.clear();
  if (!from_proto(tail.cipher(), object.cipher)) return false;
  if (!extension.has(RecordExtension::kTiered)) return true;
  object.tiered = Tiered{.tier = std::string(record_tier_name(value)),
                         .restoring = extension.has(RecordExtension::kRestoring),
                         .restored_until_ms = extension.restored_until_ms};
  for (const proto::TierSlice& in : tail.tier_slices()) {
    TierSlice slice{.object_bytes = in.object_bytes(), .offset = in.offset(), .length = in.length()};
    if (!from_bytes(in.object(), slice.object)) return false;
    object.tiered->slices.push_back(slice);
  }
  return true;
}

}  // namespace

RecordExtension record_extension(std::string_view value) {
  RecordExtension extension{};
  if (is_extended(value)) std::memcpy(&extension, value.data() + sizeof(RecordHeader), sizeof extension);
  return extension;
}

std::string_view record_tier_name(std::string_view value) {
  if (!is_extended(value)) return {};
  return value.substr(sizeof(RecordHeader) + sizeof(RecordExtension), record_extension(value).tier_name_bytes);
}

Result<std::string_view> record_owner(std::string_view value) {
  if (!record_extension(value).has(RecordExtension::kOwned)) return std::string_view();
  const auto attributes = find_field(protobuf_tail(value), proto::RecordTail::kAttributesFieldNumber);
  const auto owner = find_field(attributes.value_or(""), proto::Attributes::kOwnerFieldNumber);
  if (!owner) return error(Errc::corrupt, "a record has lost its owner");
  return *owner;
}

Result<RecordHeader> read_record_header(std::string_view value) {
  RecordHeader header;
  if (value.size() < sizeof header) return error(Errc::corrupt, "a record is too short");
  std::memcpy(&header, value.data(), sizeof header);
  if (header.version != kPlainVersion && header.version != kExtendedVersion) {
    return error(Errc::unsupported_version, "unsupported record version " + std::to_string(header.version));
  }
  if (header.tail_bytes != value.size() - sizeof header || header.storage_class >= std::size(kStorageClasses) ||
      !valid_checksum_kind(header.checksum_algorithm, header.checksum_type) ||
      (is_extended(value) && !has_valid_extension(value))) {
    return error(Errc::corrupt, "invalid record header");
  }
  return header;
}

std::string etag_text(const RecordHeader& header) {
  std::string text = to_hex({reinterpret_cast<const char*>(header.etag), sizeof header.etag});
  if (header.etag_parts != 0) text.append("-").append(std::to_string(header.etag_parts));
  return text;
}

ChecksumAlgorithm checksum_algorithm(const RecordHeader& header, std::string_view value) {
  const auto said = static_cast<ChecksumAlgorithm>(header.checksum_algorithm);
  if (said != ChecksumAlgorithm::none) return said;
  // A field of bytes has wire type 2. Fields come in the order of their numbers.
  constexpr std::uint32_t kAttributes = proto::RecordTail::kAttributesFieldNumber << 3 | 2;
  constexpr std::uint32_t kChecksum = proto::RecordTail::kChecksumFieldNumber << 3 | 2;
  const std::string_view bytes = protobuf_tail(value);
  google::protobuf::io::CodedInputStream tail(reinterpret_cast<const std::uint8_t*>(bytes.data()),
                                              static_cast<int>(bytes.size()));
  int count = 0;
  for (std::uint32_t tag = tail.ReadTag(); tail.ReadVarintSizeAsInt(&count); tag = tail.ReadTag()) {
    Checksum kept;
    if (tag == kChecksum && tail.ReadString(&kept.value, count)) return as_meant(std::move(kept)).algorithm;
    if (tag != kAttributes || !tail.Skip(count)) break;
  }
  return said;
}

bool valid_etag(std::string_view etag) {
  std::string raw;
  std::uint32_t parts = 0;
  return parse_etag(etag, raw, parts);
}

std::string_view storage_class_name(std::uint8_t number) {
  return number == 0 ? std::string_view() : kStorageClasses[number];
}

bool storage_class_number(std::string_view name, std::uint8_t& number) {
  number = 0;
  if (name.empty()) return true;
  for (const std::string_view known : kStorageClasses) {
    if (known == name) return true;
    ++number;
  }
  return false;
}

std::string encode_record(Family family, std::string_view key, const Object& object) {
  proto::RecordTail tail;
  to_proto(object.attributes, *tail.mutable_attributes());
  tail.mutable_attributes()->clear_storage_class();
  tail.set_checksum(kept_value(object.checksum));
  for (const PartInfo& part : object.parts) to_proto(part, *tail.add_parts());
  for (const Slice& slice : object.slices) to_proto(slice, *tail.add_slices());
  const std::string extension = needs_extension(object) ? encode_extension(object, tail) : std::string();

  RecordHeader header{};
  if (!object.delete_marker) {
    std::string raw;
    FIRN_ASSERT(parse_etag(object.etag, raw, header.etag_parts));
    std::memcpy(header.etag, raw.data(), sizeof header.etag);
  }
  FIRN_ASSERT(storage_class_number(object.attributes.storage_class, header.storage_class));
  header.version = extension.empty() ? kPlainVersion : kExtendedVersion;
  header.checksum_algorithm = kept_algorithm(object.checksum.algorithm);
  header.checksum_type = static_cast<std::uint8_t>(object.checksum.type);
  header.tail_bytes = static_cast<std::uint32_t>(extension.size() + tail.ByteSizeLong());
  header.size_bytes = object.size_bytes;
  header.modified_ms = object.modified_ms;
  header.log_index = object.order.log_index;
  header.shard_epoch = object.order.shard_epoch;

  std::string value;
  value.reserve(sizeof header + header.tail_bytes);
  value.append(reinterpret_cast<const char*>(&header), sizeof header).append(extension);
  FIRN_ASSERT(tail.AppendToString(&value));
  set_xxh3(family, key, value);
  return value;
}

Result<Object> decode_record(Family family, std::string_view key, std::string_view value) {
  Result<RecordHeader> header = read_record_header(value);
  if (!header) {
    if (header.error().code == Errc::corrupt) return corrupt_row(family, key, header.error().detail);
    return header.error();
  }
  proto::RecordTail tail;
  if (!has_its_xxh3(family, key, value, *header)) return corrupt_row(family, key, "checksum");
  if (!parse(protobuf_tail(value), tail)) return corrupt_row(family, key, "tail");

  Object object{
      .order = {header->shard_epoch, header->log_index},
      .size_bytes = header->size_bytes,
      .modified_ms = header->modified_ms,
      .etag = etag_text(*header),
      .checksum = as_meant({static_cast<ChecksumAlgorithm>(header->checksum_algorithm),
                            static_cast<ChecksumType>(header->checksum_type), std::move(*tail.mutable_checksum())}),
      .attributes = from_proto(tail.attributes())};
  object.attributes.storage_class = storage_class_name(header->storage_class);
  object.parts.reserve(static_cast<std::size_t>(tail.parts_size()));
  for (const proto::PartInfo& part : tail.parts()) object.parts.push_back(from_proto(part));
  object.slices.reserve(static_cast<std::size_t>(tail.slices_size()));
  for (const proto::Slice& slice : tail.slices()) object.slices.push_back(from_proto(slice));
  if (is_extended(value) && !decode_extension(value, tail, object))
    return corrupt_row(family, key, "tier slice or cipher run");
  return object;
}

std::string encode_part(std::string_view key, const StoredPart& stored) {
  Object object;
  object.order = stored.order;
  object.size_bytes = stored.part.size_bytes;
  object.modified_ms = stored.part.modified_ms;
  object.etag = stored.part.etag;
  object.checksum = stored.part.checksum;
  object.slices = stored.part.slices;
  object.cipher = stored.part.cipher;
  return encode_record(Family::uploads, key, object);
}

Result<StoredPart> decode_part(std::string_view key, std::uint32_t number, std::string_view value) {
  Result<Object> object = decode_record(Family::uploads, key, value);
  if (!object) return std::move(object).error();
  return StoredPart{.part = {.number = number,
                             .size_bytes = object->size_bytes,
                             .modified_ms = object->modified_ms,
                             .etag = std::move(object->etag),
                             .checksum = std::move(object->checksum),
                             .slices = std::move(object->slices),
                             .cipher = std::move(object->cipher)},
                    .order = object->order};
}

}  // namespace firn::metadata
