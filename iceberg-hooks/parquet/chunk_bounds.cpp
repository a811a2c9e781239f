#include "firn/iceberg/parquet/chunk_bounds.h"

#include <string_view>

#include "firn/base/try.h"
#include "firn/iceberg/parquet/fields.h"
#include "firn/iceberg/parquet/footer.h"

namespace firn::iceberg {
namespace {

/// Decodes one item of a record's list in place.
Result<thrift::Value*> open_list_item(thrift::Value& record, std::int16_t field, std::size_t index, int levels) {
  thrift::Value* const list = record.find(field, thrift::Type::list);
  if (!list || index >= list->items.size()) return error(Errc::corrupt, "the footer lacks a column chunk");
  thrift::Value& item = list->items[index];
  TRY_LET(item, thrift::decode(item.bytes, levels));
  return &item;
}

void erase_bounds(thrift::Value& chunk) {
  chunk.erase(parquet::column_chunk::kColumnIndex);
  chunk.erase(parquet::column_chunk::kColumnIndexBytes);
  thrift::Value* const meta = chunk.find(parquet::column_chunk::kMeta, thrift::Type::record);
  thrift::Value* const stated = meta ? meta->find(parquet::column_meta::kStatistics, thrift::Type::record) : nullptr;
  if (!stated) return;
  std::erase_if(stated->items, [](const thrift::Value& field) { return field.id != parquet::statistics::kNulls; });
}

}  // namespace

Result<> remove_chunk_bounds(std::string& tail, const ChunkPositions& chunks) {
  // A magic number precedes the tail, so these offsets are those of a file that consists of the two.
  TRY_LET(const parquet::Region footer, parquet::locate_footer(tail, parquet::kMagicBytes + std::ssize(tail)));
  const auto start = static_cast<std::size_t>(footer.offset - parquet::kMagicBytes);
  TRY_LET(thrift::Value file, thrift::decode(std::string_view(tail).substr(start), 2));
  for (const auto& [position, leaves] : chunks) {
    TRY_LET(thrift::Value* const group, open_list_item(file, parquet::file_meta::kRowGroups, position, 2));
    for (const std::size_t leaf : leaves) {
      TRY_LET(thrift::Value* const chunk, open_list_item(*group, parquet::row_group::kColumns, leaf, 3));
      erase_bounds(*chunk);
    }
    *group = thrift::packed(*group);
  }
  tail.resize(start);
  return parquet::append_footer(tail, file);
}

}  // namespace firn::iceberg
