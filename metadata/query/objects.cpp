#include <algorithm>

#include "apply/context.h"
#include "query/object_rows.h"
#include "query/page.h"
#include "query/query.h"
#include "rows/keys.h"
#include "rows/record.h"
#include "rows/seal.h"
#include "versions/version_rows.h"

namespace firn::metadata::query {
namespace {

/// The retry limit for an object that keeps being replaced between two reads.
constexpr int kVanishedBodiesMax = 64;

/// A listing that has this many entries probably fills its page, which S3 limits to 1,000.
constexpr std::size_t kEntriesBeforeReserve = 32;
constexpr std::uint32_t kPageEntries = 1'000;

/// The body of an inline slice: nothing when it is no more.
Result<std::optional<SharedBytes>> load_inline(const Reader& state, const Slice& slice) {
  const std::string key = keys::inline_body(slice.extent.counter);
  std::string value;
  TRY_LET(const bool found, state.get(Family::inline_bodies, key, value));
  if (!found) return std::optional<SharedBytes>();
  TRY_LET(const std::string_view body, unseal(Family::inline_bodies, key, value));
  if (body.size() != slice.extent_bytes || slice.offset > body.size() || slice.length > body.size() - slice.offset) {
    return corrupt_row(Family::inline_bodies, key, "a slice exceeds the inline body");
  }
  Buffer buffer(static_cast<std::size_t>(slice.length));
  std::memcpy(buffer.data(), body.data() + slice.offset, buffer.size());
  const auto owner = std::make_shared<const Buffer>(std::move(buffer));
  return std::optional<SharedBytes>(SharedBytes{owner, owner->view()});
}

Error missing_key(const Reader& state, BucketId bucket, std::string_view key) {
  const Result<std::optional<VersionId>> marker = find_latest_marker(state, bucket, key);
  if (!marker) return marker.error();
  return *marker ? delete_marker_error(**marker) : error(Errc::no_such_key);
}

}  // namespace

Result<bool> load_inline_bodies(const Reader& state, FoundObject& found) {
  found.inline_bodies.clear();
  for (const Slice& slice : found.object.slices) {
    if (!slice.is_inline()) continue;
    TRY_LET(std::optional<SharedBytes> body, load_inline(state, slice));
    if (!body) return false;
    found.inline_bodies.push_back(std::move(*body));
  }
  return true;
}

Result<ListEntry> entry_of(std::string_view key, std::string_view value) {
  TRY_LET(const RecordHeader header, read_record_header(value));
  const RecordExtension extension = record_extension(value);
  TRY_LET(const std::string_view owner, record_owner(value));
  return ListEntry{.key = std::string(key),
                   .size_bytes = header.size_bytes,
                   .modified_ms = header.modified_ms,
                   .etag = extension.has(RecordExtension::kDeleteMarker) ? std::string() : etag_text(header),
                   .storage_class = std::string(storage_class_name(header.storage_class)),
                   .checksum_algorithm = checksum_algorithm(header, value),
                   .checksum_type = static_cast<ChecksumType>(header.checksum_type),
                   .tier = std::string(record_tier_name(value)),
                   .restoring = extension.has(RecordExtension::kRestoring),
                   .restored_until_ms = extension.restored_until_ms,
                   .owner = std::string(owner)};
}

Result<FoundObject> find_object(const Reader& state, BucketId bucket, std::string_view key, bool with_inline_bodies) {
  const std::string row = keys::object(bucket, key);
  std::string value;
  for (int vanished = 0; vanished < kVanishedBodiesMax; ++vanished) {
    TRY_LET(const bool exists, state.get(Family::current, row, value));
    if (!exists) return missing_key(state, bucket, key);
    Result<Object> object = decode_record(Family::current, row, value);
    if (!object) return std::move(object).error();
    FoundObject found{.object = *std::move(object)};
    if (!with_inline_bodies) return found;
    TRY_LET(const bool whole, load_inline_bodies(state, found));
    if (whole) return found;
  }
  return corrupt_row(Family::current, row, "its inline body is missing");
}

Result<ListPage> list_objects(const Reader& state, const ListQuery& query) {
  const std::string bucket = keys::objects_prefix(query.bucket);
  const std::string prefix = bucket + query.prefix;
  const std::string end = end_of_prefix(prefix);
  std::string from = prefix;
  if (!query.start_after.empty()) {
    const std::string common = common_prefix(query.start_after, query.prefix, query.delimiter);
    from = std::max(from, common.empty() ? bucket + query.start_after + '\0' : end_of_prefix(bucket + common));
  }
  ListPage page;
  const auto cursor = state.scan(Family::current, from, end);
  PrefixSkipper skipper;
  std::string rolled_up;  // The rows' prefix.
  std::uint32_t count = 0;
  while (cursor->valid() && query.max_keys != 0) {
    if (count == query.max_keys) {
      page.truncated = true;
      break;
    }
    const std::string_view key = cursor->key().substr(bucket.size());
    std::string common = common_prefix(key, query.prefix, query.delimiter);
    ++count;
    if (common.empty()) {
      TRY_LET(ListEntry entry, entry_of(key, cursor->value()));
      if (page.entries.size() == kEntriesBeforeReserve) page.entries.reserve(std::min(query.max_keys, kPageEntries));
      page.entries.push_back(std::move(entry));
      cursor->next();
      continue;
    }
    rolled_up.assign(bucket).append(common);
    skipper.skip(*cursor, rolled_up);
    page.common_prefixes.push_back(std::move(common));
  }
  TRY(cursor->status());
  if (!page.entries.empty()) page.next = page.entries.back().key;
  if (!page.common_prefixes.empty()) page.next = std::max(page.next, page.common_prefixes.back());
  return page;
}

}  // namespace firn::metadata::query
