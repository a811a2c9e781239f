#pragma once

#include <string>
#include <string_view>

#include "firn/metadata/client.h"
#include "rows/key_values.h"

namespace firn::metadata {

/// The first bytes of an object's or part's record, from which LIST is served.
struct RecordHeader {
  std::uint8_t version;
  std::uint8_t storage_class;
  std::uint8_t checksum_algorithm;
  std::uint8_t checksum_type;
  std::uint32_t tail_bytes;
  std::uint64_t xxh3;
  std::uint64_t size_bytes;
  std::int64_t modified_ms;
  std::uint64_t log_index;
  std::uint32_t shard_epoch;
  std::uint32_t etag_parts;
  std::uint8_t etag[16];
};
static_assert(sizeof(RecordHeader) == 64 && std::has_unique_object_representations_v<RecordHeader>);

/// In a record of version 2 this follows the header. Then come the tier's name and the protobuf tail.
struct RecordExtension {
  static constexpr std::uint32_t kDeleteMarker = 1, kTiered = 2, kRestoring = 4;
  static constexpr std::uint32_t kOwned = 8;  ///< The tail names an owner.

  std::uint64_t sequence;
  std::uint64_t nonce;
  std::int64_t noncurrent_since_ms;
  std::uint64_t changed;
  std::int64_t restored_until_ms;
  std::uint32_t flags;
  std::uint32_t tier_name_bytes;

  bool has(std::uint32_t flag) const { return (flags & flag) != 0; }
};
static_assert(sizeof(RecordExtension) == 48 && std::has_unique_object_representations_v<RecordExtension>);

/// All zero for a record of version 1. `value` must have passed `read_record_header`.
RecordExtension record_extension(std::string_view value);
/// Empty unless the version is in a tier. `value` must have passed `read_record_header`.
std::string_view record_tier_name(std::string_view value);

/// Empty if the bucket's owner owns the version. `value` must have passed `read_record_header`.
Result<std::string_view> record_owner(std::string_view value);

/// Parses a record's header and checks its lengths and numbers, but not the checksum. Use `decode_record` to read the
/// rest.
Result<RecordHeader> read_record_header(std::string_view value);
std::string etag_text(const RecordHeader& header);
/// The record's checksum algorithm. Numbers above 5 are in the tail (proto_codec.h), which is parsed only that far.
ChecksumAlgorithm checksum_algorithm(const RecordHeader& header, std::string_view value);
/// An entity tag Firn can keep: 32 hexadecimal digits, and "-N" with N from 1 to 10,000.
bool valid_etag(std::string_view etag);

/// The storage class with this number, empty for STANDARD.
std::string_view storage_class_name(std::uint8_t number);
/// False when Firn knows no such class. Empty is STANDARD.
bool storage_class_number(std::string_view name, std::uint8_t& number);

/// Such attributes need a record of version 2, and so feature level 2.
inline bool has_access_or_encryption(const Attributes& attributes) {
  return attributes.encryption.is_on() || !attributes.owner.empty() || !attributes.acl.empty();
}

/// The value of an object's row. The etag and the storage class must be valid. The record has version 2 only if version
/// 1 cannot hold it.
std::string encode_record(Family family, std::string_view key, const Object& object);
/// Errc::corrupt when the checksum is another; unsupported_version.
Result<Object> decode_record(Family family, std::string_view key, std::string_view value);

/// A part's record has the same form.
struct StoredPart {
  Part part;
  VersionOrder order;
};
std::string encode_part(std::string_view key, const StoredPart& part);
Result<StoredPart> decode_part(std::string_view key, std::uint32_t number, std::string_view value);

}  // namespace firn::metadata
