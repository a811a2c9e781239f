// The queries of packing.

#include <algorithm>
#include <cstring>
#include <utility>

#include "apply/extents.h"
#include "changes/change_rows.h"
#include "firn/base/digest.h"
#include "firn/metadata/tiers.h"
#include "packs/pack_rows.h"
#include "query/object_rows.h"
#include "rows/bytes.h"
#include "typed/define.h"
#include "versions/key_versions.h"

namespace firn::metadata {
namespace {

/// Held bytes count against the limit at which a consumer is lost, so packing waits for a consumer that is far behind.
constexpr std::uint64_t kHeldBytesMax = 64 << 20;
/// A page ends after the version that passes this many slices.
constexpr std::size_t kPageSlicesMax = 10'000;

/// `offset` is the slice's position in the version.
PackSlice slice_of(BucketId bucket, const KeyedVersion& version, std::uint32_t index, std::uint64_t offset) {
  const Object& object = version.object;
  PackSlice found{.version = {bucket, version.key, object.version, object.order},
                  .index = index,
                  .slice = object.slices[index],
                  .content = {}};
  std::string identity = encode(content_id(object));
  append_little(identity, offset);
  append_little(identity, found.slice.length);
  std::memcpy(found.content.bytes.data(), sha256(as_bytes(identity)).data(), found.content.bytes.size());
  return found;
}

/// Calls `add(version, page)` for each version of the next page. It returns the inline bytes that it added.
template <class Add>
Result<PackSlicePage> scan_slices(const Reader& state, BucketId bucket, const std::optional<ScanPoint>& after,
                                  Add add) {
  const ScanVersions scan{.bucket = bucket, .after = after};
  TRY_LET(const Page<KeyedVersion> versions, scan_versions(state, scan));
  TRY_LET(const Progress progress, load_progress(state));
  PackSlicePage page{.next_freed = progress.next_freed};
  std::size_t bytes = 0;
  for (const KeyedVersion& version : versions.rows) {
    TRY_LET(const std::size_t added, add(version, page));
    bytes += added;
    const bool full = bytes >= kPageBytesMax || page.slices.size() >= kPageSlicesMax;
    if (full || (versions.truncated && &version == &versions.rows.back())) {
      page.next = ScanPoint{version.key, version.object.version.sequence};
      break;
    }
  }
  return page;
}

Result<bool> is_shared(const Reader& state, const ExtentId& extent) {
  const std::string prefix = keys::holders_prefix(extent);
  const auto cursor = state.scan(Family::extents, prefix, end_of_prefix(prefix));
  if (cursor->valid()) cursor->next();
  TRY(cursor->status());
  return cursor->valid();
}

/// Adds a version whose one slice is in no pack. A body that copies share stays, because packing would duplicate it.
Result<std::size_t> add_unpacked(const Reader& state, const FindPackable& query, const KeyedVersion& version,
                                 PackSlicePage& page) {
  const Slice& slice = version.object.slices.front();
  if (slice.length < kPackedBytesMin || slice.extent_bytes > kPackedBytesMax) return std::size_t{0};
  if (version.object.modified_ms >= query.modified_before_ms) {
    page.deferred = true;
    return std::size_t{0};
  }
  TRY_LET(const bool shared, is_shared(state, slice.extent));
  if (shared) return std::size_t{0};
  PackSlice found = slice_of(query.bucket, version, 0, 0);
  if (slice.is_inline()) {
    FoundObject body{.object = {.slices = {slice}}};
    const Result<bool> loaded = query::load_inline_bodies(state, body);
    // `firn verify` reports a damaged body. It must not stop the packing of the others.
    if (!loaded || !*loaded) return std::size_t{0};
    found.inline_bytes = std::move(body.inline_bodies.front());
  }
  page.slices.push_back(std::move(found));
  return page.slices.back().inline_bytes.bytes.size();
}

Result<std::size_t> add_packable(const Reader& state, const FindPackable& query, const KeyedVersion& version,
                                 PackSlicePage& page) {
  const std::vector<Slice>& slices = version.object.slices;
  std::uint64_t offset = 0;
  bool is_packed = false;
  for (std::uint32_t index = 0; index < slices.size(); offset += slices[index++].length) {
    if (slices[index].is_inline() || !has_pack_length(slices[index].extent_bytes)) continue;
    TRY_LET(const auto pack, load<PackRow>(state, kPackFamily, pack_key(slices[index].extent)));
    if (!pack) continue;
    is_packed = true;
    const bool due = pack->live_bytes * 2 < pack->payload_bytes ||
                     (pack->released_ms != 0 && pack->released_ms < query.released_before_ms);
    if (!due && pack->payload_bytes >= kPackPayloadBytesMin) continue;
    page.slices.push_back(slice_of(query.bucket, version, index, offset));
    page.slices.back().must_move = due;
  }
  if (is_packed || slices.size() != 1 || version.object.tiered) return std::size_t{0};
  return add_unpacked(state, query, version, page);
}

Result<PackSlicePage> find_packable(const Reader& state, const FindPackable& query) {
  TRY_LET(const LogHead head, load_head(state, query.bucket));
  if (head.held_bytes > kHeldBytesMax) return PackSlicePage{.deferred = true};
  return scan_slices(state, query.bucket, query.after, [&](const KeyedVersion& version, PackSlicePage& page) {
    return add_packable(state, query, version, page);
  });
}

void add_recovered(const Progress& progress, BucketId bucket, const KeyedVersion& version,
                   std::vector<PackSlice>& found) {
  const std::vector<Slice>& slices = version.object.slices;
  std::uint64_t offset = 0;
  for (std::uint32_t index = 0; index < slices.size(); offset += slices[index++].length) {
    const Slice& slice = slices[index];
    const bool movable = slice.extent_bytes <= kPackedBytesMax || has_pack_length(slice.extent_bytes);
    if (movable && predates_recovery(progress, slice)) found.push_back(slice_of(bucket, version, index, offset));
  }
}

Result<PackSlicePage> find_recovered_slices(const Reader& state, const FindRecoveredSlices& query) {
  TRY_LET(const Progress progress, load_progress(state));
  const auto add = [&](const KeyedVersion& version, PackSlicePage& page) -> Result<std::size_t> {
    add_recovered(progress, query.bucket, version, page.slices);
    return std::size_t{0};
  };
  return scan_slices(state, query.bucket, query.after, add);
}

Result<TrackedSlices> list_tracked_slices(const Reader& state, const ListTrackedSlices& query) {
  TRY_LET(const Progress progress, load_progress(state));
  TrackedSlices page{.next = query.after};
  std::string ignored;
  TRY_LET(page.tracking, state.get(kPackFamily, kTrackingKey, ignored));
  const std::string from = std::max(std::string(kTrackedPrefix), query.after + '\0');
  const auto cursor = state.scan(kPackFamily, from, end_of_prefix(kTrackedPrefix));
  for (std::uint32_t rows = 0; cursor->valid(); cursor->next(), ++rows) {
    page.truncated = rows == kPageRowsMax || page.slices.size() >= kPageSlicesMax;
    if (page.truncated) break;
    page.next = cursor->key();
    TRY_LET(const PackVersion row, unseal_row<PackVersion>(kPackFamily, cursor->key(), cursor->value()));
    TRY_LET(const auto version, load_version(state, row.bucket, row.key, row.version));
    if (version) add_recovered(progress, row.bucket, *version, page.slices);
  }
  TRY(cursor->status());
  return page;
}

Result<Page<PackBucket>> list_pack_buckets(const Reader& state, const ListPackBuckets& query) {
  const auto take = [](std::string_view key, std::string_view value,
                       std::vector<PackBucket>& rows) -> Result<std::size_t> {
    rows.push_back({ScopedRows::scope_of(key), std::string(value)});
    return value.size();
  };
  const PageRange range{Family::buckets, keys::bucket_usages_prefix(), keys::bucket_usage(query.after), kPageRowsMax};
  return scan_page<PackBucket>(state, range, take);
}

Result<bool> is_extent_referenced(const Reader& state, const IsExtentReferenced& query) {
  TRY_LET(const auto held, find_held(state, query.extent));
  return held.has_value();
}

}  // namespace

extern const QueryType kFindPackable = query_type<find_packable>(2, Snapshot::yes);
extern const QueryType kFindRecoveredSlices = query_type<find_recovered_slices>(1, Snapshot::yes);
extern const QueryType kListTrackedSlices = query_type<list_tracked_slices>(1, Snapshot::yes);
extern const QueryType kListPackBuckets = query_type<list_pack_buckets>(1, Snapshot::yes);
extern const QueryType kIsExtentReferenced = query_type<is_extent_referenced>(1, Snapshot::yes);

}  // namespace firn::metadata
