#include "source.h"

#include <algorithm>
#include <optional>

#include "firn/base/invariant.h"
#include "firn/base/try.h"
#include "firn/iceberg/parquet/fields.h"

namespace firn::iceberg {
namespace {

/// Page indexes are read in one request, with whatever lies between them.
constexpr std::int64_t kIndexRegionBytesMax = 32 << 20;
/// Covers two lineage chunks in the footer. It also keeps the row groups of a stitch within their 16-bit ordinals.
constexpr std::uint64_t kRowGroupBytes = 260;
/// For two lineage columns, with page headers and offset indexes.
constexpr std::uint64_t kLineageRowsPerByte = 20;

/// Widens `span` to include `region`, and returns the region's length.
std::int64_t include(parquet::Region& span, const std::optional<parquet::Region>& region) {
  if (!region) return 0;
  if (span.length == 0) span = *region;
  const std::int64_t begin = std::min(span.offset, region->offset);
  span = {begin, std::max(span.end(), region->end()) - begin};
  return region->length;
}

}  // namespace

Result<> StitchSource::survey() {
  TRY_LET(const parquet::Footer parsed, parse());
  has_field_ids = std::ranges::all_of(parsed.top_columns(), [](const parquet::TopColumn& column) {
    return column.tree.find(parquet::schema_element::kFieldId, thrift::Type::i32) != nullptr;
  });
  std::int64_t rows = 0;
  parquet::Region data;
  for (std::size_t i = 0; i < parsed.row_groups(); ++i) {
    TRY_LET(const parquet::RowGroup group, parsed.row_group(i));
    rows += group.rows;
    if (group.rows > 0) ++row_groups;
    for (const parquet::Chunk& chunk : group.chunks) {
      include(data, chunk.pages);
      include(data, chunk.bloom_filter);
      column_index_bytes += include(index_region, chunk.column_index);
      offset_index_bytes += include(index_region, chunk.offset_index);
    }
  }
  if (rows != parsed.rows()) return obstacle("the footer's row counts disagree");
  if (rows != entry->file.record_count) return obstacle("the row count differs from the manifest's");
  if (index_region.length > kIndexRegionBytesMax) return obstacle("the page indexes are too large or scattered");
  // Some old writers understate the length of a chunk, so the data is cut only where something else is known to begin.
  data_end = index_region.length > 0 && index_region.offset >= data.end() ? index_region.offset : footer_region.offset;
  return Unit{};
}

Result<std::string_view> StitchSource::index(parquet::Region region) const {
  TRY(FIRN_INVARIANT(index_region.contains(region) && std::ssize(indexes) == index_region.length));
  return std::string_view(indexes).substr(static_cast<std::size_t>(region.offset - index_region.offset),
                                          static_cast<std::size_t>(region.length));
}

std::uint64_t StitchSource::tail_bytes(bool lineage) const {
  const std::int64_t index_bytes = std::max(index_region.length, column_index_bytes + offset_index_bytes);
  const std::uint64_t lineage_bytes = static_cast<std::uint64_t>(entry->file.record_count) / kLineageRowsPerByte;
  return static_cast<std::uint64_t>(footer_region.length + index_bytes) + row_groups * kRowGroupBytes +
         (lineage ? lineage_bytes : 0);
}

}  // namespace firn::iceberg
