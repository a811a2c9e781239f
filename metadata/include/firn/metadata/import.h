#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "firn/hash/checksum.h"
#include "firn/metadata/entries.h"
#include "firn/metadata/wire.h"

/// Versions that were copied from another S3 store: docs/internals/decisions/0058.
///
/// Each has a receipt, which is written by the same command. The commands never remove or replace a version without
/// one, or one whose tags or lock a client has changed. They need feature level 2, and fail with Errc::stale_attempt
/// when their fence does not hold. Members are stored by position (wire.h): append only.
namespace firn::metadata {

/// Receipts are entries of this kind. They are local to the site, and bypass the change log.
inline constexpr std::string_view kImportReceiptKind = "import-version";

/// A version or delete marker as the source lists it.
struct SourceVersion {
  std::string id;    ///< "null" for the null version.
  std::string etag;  ///< Without quotes.
  std::uint64_t size_bytes = 0;
  UnixMs modified_ms = 0;
  bool delete_marker = false;

  bool is_null() const { return id == "null"; }
  friend bool operator==(const SourceVersion&, const SourceVersion&) = default;
};

struct ImportReceipt {
  SourceVersion source;
  VersionId version;
  VersionOrder order;
  std::uint64_t tags_and_lock = 0;  ///< `hash_tags_and_lock` of the values that the import wrote.
};

inline std::uint64_t hash_tags_and_lock(const Attributes& attributes) {
  NameValues tags = attributes.tags;
  std::ranges::sort(tags);
  const auto lock = std::pair(attributes.retention, attributes.legal_hold);
  return xxh3(as_bytes(wire::encode(std::pair(std::move(tags), lock))));
}

/// The order of a key's newest version or delete marker. Unset: the key has none.
using NewestVersion = std::optional<VersionOrder>;

/// Command: adds a version above all others of its key, with the source's time and without the default retention.
/// Errc::precondition_failed unless `newest` is still the newest; invalid_object_state if it would hide or replace a
/// client's write.
struct ImportVersion {
  using Response = NewestVersion;
  BucketId bucket;
  EntryFence fence;
  std::string key;
  NewestVersion newest;
  SourceVersion source;
  std::string etag = {};
  Checksum checksum = {};
  Attributes attributes = {};
  std::vector<PartInfo> parts = {};
  BodyRef body = {};
  std::optional<Uuid> upload = {};  ///< Holds the slices of `body` until now, and is removed.
  std::vector<CipherRun> cipher = {};
  /// Needs feature level 5. The version is added as by a client, but with the source's time, and gets no receipt.
  bool is_restore = false;
};

/// Command: removes an imported version and its receipt, or only the receipt if the version is gone.
/// Errc::invalid_object_state, object_locked, object_pinned, table_unsettled.
struct RemoveImported {
  using Response = NewestVersion;
  BucketId bucket;
  EntryFence fence;
  std::string key;
  ImportReceipt receipt;
};

/// Command: sets the tags, retention and legal hold of an imported version. Errc::invalid_object_state, object_locked.
struct UpdateImported {
  using Response = Unit;
  BucketId bucket;
  EntryFence fence;
  std::string key;
  ImportReceipt receipt;
  Attributes attributes;
};

/// Command: erases a page of the bucket's receipts. Returns the next command's `after`, or nothing at the end.
struct DropImportReceipts {
  using Response = std::optional<std::string>;
  BucketId bucket;
  std::string after;
};

struct ImportedVersion {
  enum class State : std::uint8_t {
    intact,
    edited,  ///< A client has changed its tags or lock.
    gone,    ///< Only the receipt is left.
  };
  ImportReceipt receipt;
  State state = State::intact;
};

struct ImportedPage {
  Page<ImportedVersion> versions;
  NewestVersion newest;
  bool written_by_client = false;  ///< The newest version has no receipt.
};

/// Query: the imported versions of one key, oldest first, from one snapshot.
struct ScanImported {
  using Response = ImportedPage;
  BucketId bucket;
  std::string key;
  std::optional<std::uint64_t> after_sequence = {};
};

}  // namespace firn::metadata
