#include "bounds_order.h"

#include <algorithm>
#include <optional>
#include <utility>
#include <vector>

#include "firn/base/try.h"
#include "firn/iceberg/parquet/fields.h"

namespace firn::iceberg {
namespace {

using ChunkBounds = std::pair<Value, Value>;

std::optional<ChunkBounds> bounds_of(const parquet::Chunk& chunk, ValueType type) {
  const auto physical = chunk.meta().integer(parquet::column_meta::kType, thrift::Type::i32);
  if (physical == parquet::kTypeInt32 || physical == parquet::kTypeInt64) type = {ValueType::Kind::integer};
  const thrift::Value* encoded = chunk.meta().find(parquet::column_meta::kStatistics, thrift::Type::record);
  if (!encoded) return std::nullopt;
  const Result<thrift::Value> stated = thrift::decode(encoded->bytes, 1);
  const auto bound = [&](std::int16_t field) {
    const thrift::Value* value = stated ? stated->find(field, thrift::Type::binary) : nullptr;
    return value ? decode_bound(type, value->bytes) : std::nullopt;
  };
  const auto lower = bound(parquet::statistics::kMin), upper = bound(parquet::statistics::kMax);
  return lower && upper ? std::optional(ChunkBounds(*lower, *upper)) : std::nullopt;
}

Result<BoundsOrder> judge_pages(std::string_view index) {
  TRY_LET(const thrift::Value tree, thrift::decode(index, 1));
  const auto order = tree.integer(parquet::column_index::kBoundaryOrder, thrift::Type::i32);
  return order.value_or(parquet::kUnordered) == parquet::kUnordered ? BoundsOrder::unordered : BoundsOrder::ordered;
}

}  // namespace

Result<BoundsOrder> judge_bounds(const StitchSource& source, std::int32_t column, ValueType type) {
  TRY_LET(const parquet::Footer footer, source.parse());
  const auto top = std::ranges::find_if(footer.top_columns(), [column](const parquet::TopColumn& each) {
    return each.tree.integer(parquet::schema_element::kFieldId, thrift::Type::i32) == column;
  });
  if (top == footer.top_columns().end()) return BoundsOrder::unknown;
  std::vector<ChunkBounds> groups;
  for (std::size_t i = 0; i < footer.row_groups(); ++i) {
    TRY_LET(const parquet::RowGroup group, footer.row_group(i));
    if (top->leaf >= group.chunks.size()) continue;
    const parquet::Chunk& chunk = group.chunks[top->leaf];
    if (source.row_groups == 1 && chunk.column_index) {
      TRY_LET(const std::string_view index, source.index(*chunk.column_index));
      return judge_pages(index);
    }
    if (auto bounds = bounds_of(chunk, type)) groups.push_back(*std::move(bounds));
  }
  if (groups.empty()) return BoundsOrder::unknown;
  if (groups.size() == 1 && groups.front().first < groups.front().second) return BoundsOrder::too_coarse;
  std::ranges::sort(groups, [](const ChunkBounds& a, const ChunkBounds& b) { return a < b; });
  const auto overlap = [](const ChunkBounds& a, const ChunkBounds& b) { return b.first < a.second; };
  return std::ranges::adjacent_find(groups, overlap) == groups.end() ? BoundsOrder::ordered : BoundsOrder::unordered;
}

}  // namespace firn::iceberg
