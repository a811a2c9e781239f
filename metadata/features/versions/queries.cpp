#include <algorithm>
#include <utility>

#include "query/object_rows.h"
#include "query/page.h"
#include "rows/record.h"
#include "typed/define.h"
#include "versions/key_versions.h"
#include "versions/version_cursor.h"
#include "versions/version_rows.h"

namespace firn::metadata {
namespace {

Result<FoundObject> find_version(const Reader& state, const FindVersion& query) {
  TRY(expect_scope(state, query.bucket));
  TRY_LET(std::optional<KeyedVersion> version, load_version(state, query.bucket, query.key, query.version));
  if (!version) return Errc::no_such_version;
  TRY_LET(const Progress progress, load_progress(state));
  FoundObject found{.object = std::move(version->object), .next_freed = progress.next_freed};
  if (!query.with_inline_bodies) return found;
  TRY_LET(const bool complete, query::load_inline_bodies(state, found));
  if (!complete) return error(Errc::corrupt, "an inline body of version " + to_string(query.version) + " is missing");
  return found;
}

/// Nothing if no key can follow the marker.
Result<std::optional<VersionCursor::Range>> range_of(const Reader& state, const ListVersions& query) {
  std::optional range = VersionCursor::Range{.bucket = query.bucket, .prefix = query.prefix, .from = query.key_marker};
  if (query.key_marker.empty()) return range;
  if (const std::string common = query::common_prefix(query.key_marker, query.prefix, query.delimiter);
      !common.empty()) {
    range->from = end_of_prefix(common);
    if (range->from.empty()) range.reset();
  } else if (!query.version_marker) {
    range->below_sequence = 0;
  } else if (!query.version_marker->is_null()) {
    range->below_sequence = query.version_marker->sequence;
  } else {
    // A removed null version has no known position. The key then starts over, so that no version is omitted.
    TRY_LET(const auto marker, load_version(state, query.bucket, query.key_marker, VersionId{}));
    if (marker) range->below_sequence = marker->object.version.sequence;
  }
  return range;
}

Result<VersionEntry> entry_at(const VersionCursor& cursor) {
  TRY_LET(ListEntry object, query::entry_of(cursor.key(), cursor.value()));
  const RecordExtension extension = record_extension(cursor.value());
  return VersionEntry{.object = std::move(object),
                      .version = {extension.sequence, extension.nonce},
                      .latest = extension.noncurrent_since_ms == 0,
                      .delete_marker = extension.has(RecordExtension::kDeleteMarker)};
}

Result<VersionPage> list_versions(const Reader& state, const ListVersions& query) {
  TRY(expect_scope(state, query.bucket));
  VersionPage page;
  TRY_LET(const auto range, range_of(state, query));
  if (!range || query.max_keys == 0) return page;
  VersionCursor cursor(state, *range);
  for (std::uint32_t count = 0; cursor.valid(); ++count) {
    page.truncated = count == query.max_keys;
    if (page.truncated) break;
    if (std::string common = query::common_prefix(cursor.key(), query.prefix, query.delimiter); !common.empty()) {
      cursor.skip(common);
      page.next_key = common;
      page.next_version.reset();
      page.common_prefixes.push_back(std::move(common));
      continue;
    }
    TRY_LET(VersionEntry entry, entry_at(cursor));
    page.next_key = entry.object.key;
    page.next_version = entry.version;
    page.entries.push_back(std::move(entry));
    cursor.next();
  }
  TRY(cursor.status());
  return page;
}

}  // namespace

Result<Page<KeyedVersion>> scan_versions(const Reader& state, const ScanVersions& scan) {
  TRY(expect_scope(state, scan.bucket));
  VersionCursor::Range range{.bucket = scan.bucket, .prefix = scan.prefix, .exact = scan.exact};
  if (scan.after) {
    range.from = scan.after->key;
    range.below_sequence = scan.after->below_sequence.value_or(0);
  }
  Page<KeyedVersion> page;
  const std::size_t limit = std::clamp(scan.limit, 1U, kPageRowsMax);
  VersionCursor cursor(state, range);
  for (std::size_t bytes = 0; cursor.valid(); cursor.next()) {
    page.truncated = page.rows.size() >= limit || bytes >= kPageBytesMax;
    if (page.truncated) break;
    TRY_LET(Object object, cursor.record());
    const bool latest = is_latest(object);
    page.rows.push_back({.key = std::string(cursor.key()), .object = std::move(object), .latest = latest});
    bytes += cursor.key().size() + cursor.value().size();
  }
  TRY(cursor.status());
  return page;
}

extern const QueryType kFindVersion = query_type<find_version>(1, Snapshot::yes);
extern const QueryType kListVersions = query_type<list_versions>(1, Snapshot::yes);
extern const QueryType kScanVersions = query_type<scan_versions>(1, Snapshot::yes);

}  // namespace firn::metadata
