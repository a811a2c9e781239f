#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "firn/base/clock.h"
#include "firn/base/ids.h"
#include "firn/base/result.h"
#include "firn/metadata/encryption.h"
#include "firn/metadata/map_record.h"

namespace firn::metadata {

/// Follows from the bucket's role among sites (sites.h). The numbers are on disk.
enum class BucketAccess : std::uint8_t { writable = 0, read_only = 1, unavailable = 2 };

/// A bucket as group 0 knows it.
struct Bucket {
  BucketId id;
  std::string name;
  UnixMs created_ms = 0;
  std::string location;                          ///< The LocationConstraint it was made with; empty for us-east-1.
  BucketAccess access = BucketAccess::writable;  ///< For early rejection. Apply checks the role again.
};

/// Checksums S3 stores beside an object. The numbers are on disk: append only, and see rows/proto_codec.h for those
/// above 5.
enum class ChecksumAlgorithm : std::uint8_t {
  none = 0,
  crc32 = 1,
  crc32c = 2,
  crc64nvme = 3,
  sha1 = 4,
  sha256 = 5,
  sha512 = 6,
  md5 = 7,
  xxhash64 = 8,
  xxhash3 = 9,
  xxhash128 = 10,
};
enum class ChecksumType : std::uint8_t { full_object = 0, composite = 1 };
/// Length of a raw checksum.
std::size_t checksum_bytes(ChecksumAlgorithm algorithm);
/// The CRCs of parts can be combined into the object's CRC. Hashes cannot, so a multipart object has a composite hash.
bool is_crc(ChecksumAlgorithm algorithm);

struct Checksum {
  ChecksumAlgorithm algorithm = ChecksumAlgorithm::none;
  ChecksumType type = ChecksumType::full_object;
  std::string value;  ///< Raw bytes, numbers big endian; a composite's part count is the object's.
  friend bool operator==(const Checksum&, const Checksum&) = default;
};

/// A byte range of an extent or an inline body. Inline bodies have lease 0, and apply assigns their ids.
struct Slice {
  ExtentId extent;
  SetId set;                       ///< 0 for an inline body.
  std::uint64_t extent_bytes = 0;  ///< The size of the entire extent, which determines its geometry.
  std::uint64_t offset = 0;
  std::uint64_t length = 0;
  bool is_inline() const { return extent.lease.value == 0; }
  friend bool operator==(const Slice&, const Slice&) = default;
};

/// One part of an object that came by multipart upload.
struct PartInfo {
  std::uint32_t number = 0;
  std::uint64_t size_bytes = 0;
  std::string checksum;  ///< Raw; of the object's algorithm. Empty if none.
};

using NameValues = std::vector<std::pair<std::string, std::string>>;

/// The numbers are on disk.
enum class RetentionMode : std::uint8_t { none = 0, governance = 1, compliance = 2 };
enum class LegalHold : std::uint8_t { unset = 0, off = 1, on = 2 };

struct Retention {
  RetentionMode mode = RetentionMode::none;
  UnixMs until_ms = 0;
  friend bool operator==(const Retention&, const Retention&) = default;
};

/// The object metadata that a client can set.
struct Attributes {
  std::string content_type, content_encoding, content_disposition, content_language, cache_control, expires;
  std::string website_redirect;
  std::string storage_class;  ///< Empty for STANDARD.
  NameValues user_metadata;   ///< Names without "x-amz-meta-", lower case, in the order sent.
  NameValues tags;
  Retention retention = {};  ///< In a write: if unset, apply uses the bucket's default.
  LegalHold legal_hold = LegalHold::unset;
  Encryption encryption = {};  ///< In a write through objects::Store: if off, the bucket's default applies.
  std::string owner = {};      ///< The id of the owning account. Empty: the bucket's owner.
  std::string acl = {};        ///< The gateway's encoding of the grants. Empty: the owner alone has access.
};

/// Names one version of a key. versions.h converts it to and from the text of S3's version id.
struct VersionId {
  /// The bucket's sequence number of the change that created it: orders the versions of a key. In a request for the
  /// null version it is ignored. It is 0 in records of buckets that do not count their changes.
  std::uint64_t sequence = 0;
  /// Random, because restoring a backup can repeat sequence numbers. 0 marks the null version.
  std::uint64_t nonce = 0;
  bool is_null() const { return nonce == 0; }
  friend bool operator==(const VersionId& a, const VersionId& b) {
    return a.nonce == b.nonce && (a.is_null() || a.sequence == b.sequence);
  }
};

/// A run of bytes of an object in a tier's remote store. Offsets count payload, without the framing.
struct TierSlice {
  Uuid object;
  std::uint64_t object_bytes = 0;  ///< The payload of the whole tier object.
  std::uint64_t offset = 0;
  std::uint64_t length = 0;
  friend bool operator==(const TierSlice&, const TierSlice&) = default;
};

/// Where a version's bytes are after a transition.
struct Tiered {
  std::string tier;               ///< The tier's name.
  std::vector<TierSlice> slices;  ///< In order; their lengths add up to the version's `stored_bytes`.
  bool restoring = false;         ///< A restore was requested and has not finished.
  UnixMs restored_until_ms = 0;   ///< When the local copy of a restore ends; 0: there is none.
};

/// The origin of a change, for events. Stored by position (wire.h): append only.
struct Cause {
  enum class Kind : std::uint8_t { request = 0, copy = 1, lifecycle = 2, maintenance = 3, form = 4 };
  Kind kind = Kind::request;
  std::string principal = {};  ///< The access key. Empty for Firn's own jobs.
  std::string source_address = {};
  std::string request_id = {};
};

/// One object version, with all metadata that HEAD and GET need.
struct Object {
  VersionOrder order;  ///< Its identity: names it as a holder of extents.
  std::uint64_t size_bytes = 0;
  UnixMs modified_ms = 0;
  std::string etag;  ///< Without quotes: 32 hexadecimal digits, or those and "-N" for N parts.
  Checksum checksum;
  Attributes attributes;
  std::vector<PartInfo> parts;  ///< Empty unless it came by multipart upload.
  std::vector<Slice> slices;    ///< In order; their lengths add up to `stored_bytes`. Empty if `is_remote`.
  VersionId version = {};
  bool delete_marker = false;      ///< A marker has no bytes, entity tag or attributes.
  UnixMs noncurrent_since_ms = 0;  ///< 0 for the newest version of a key.
  /// The log index of the last change to its tags, lock or tier; 0 if there was none. With `order` it identifies the
  /// state of the record.
  std::uint64_t changed = 0;
  std::optional<Tiered> tiered = {};
  std::vector<CipherRun> cipher = {};  ///< In order; their plain lengths add up to size_bytes. Empty if not encrypted.

  /// The length on the drives, in a tier and between sites. `size_bytes` is the length that clients see.
  std::uint64_t stored_bytes() const { return metadata::stored_bytes(size_bytes, cipher); }
  /// Its bytes are only in a tier.
  bool is_remote() const { return tiered && slices.empty(); }
};

/// If-Match and If-None-Match of a write, decided in apply. Entity tags without quotes; "*" is any.
struct Conditions {
  std::string if_match;
  std::string if_none_match;
  bool empty() const { return if_match.empty() && if_none_match.empty(); }
};
/// Errc::no_such_key or precondition_failed. `current` is null when there is no object.
Result<> check_conditions(const Conditions& conditions, const Object* current);

/// A multipart upload under way.
struct Upload {
  Uuid id;
  std::string key;
  UnixMs initiated_ms = 0;
  ChecksumAlgorithm checksum_algorithm = ChecksumAlgorithm::none;
  ChecksumType checksum_type = ChecksumType::full_object;
  bool checksum_asked = false;  ///< The client named the algorithm; otherwise Firn chose CRC64NVME.
  Attributes attributes;
};

/// An uploaded part.
struct Part {
  std::uint32_t number = 0;
  std::uint64_t size_bytes = 0;
  UnixMs modified_ms = 0;
  std::string etag;
  Checksum checksum;
  std::vector<Slice> slices;
  std::vector<CipherRun> cipher = {};

  std::uint64_t stored_bytes() const { return metadata::stored_bytes(size_bytes, cipher); }
};

/// An extent with missing shards: written while a drive was out, or found damaged.
struct DegradedExtent {
  ExtentId extent;
  SetId set;
  std::uint64_t extent_bytes = 0;
  std::uint32_t missing = 0;  ///< Bit i = shard i.
};

/// Shards of an extent that were found intact on their drives in this epoch of the set.
struct GoodShards {
  ExtentId extent;
  SetEpoch epoch;
  std::uint32_t shards = 0;  ///< Bit i = shard i.
};

/// An extent that lost its last holder and waits for the drives to forget it.
struct FreedExtent {
  std::uint64_t sequence = 0;  ///< Increases independently in each metadata group.
  ExtentId extent;
  SetId set;
  std::uint64_t extent_bytes = 0;
  UnixMs freed_ms = 0;
};
/// Nothing is freed under this sequence, nor under a higher one.
inline constexpr std::uint64_t kNeverFreed = UINT64_MAX;

struct BucketUsage {
  std::uint64_t objects = 0;  ///< Current versions, without delete markers.
  std::uint64_t bytes = 0;
  std::uint64_t uploads = 0;
  std::uint64_t noncurrent_versions = 0;
  std::uint64_t noncurrent_bytes = 0;
  std::uint64_t delete_markers = 0;
  std::uint64_t tiered_versions = 0;  ///< Current or not. They also count above.
  std::uint64_t tiered_bytes = 0;
};

}  // namespace firn::metadata
