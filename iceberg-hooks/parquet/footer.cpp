#include "firn/iceberg/parquet/footer.h"

#include <algorithm>
#include <cstring>
#include <utility>

#include "firn/base/try.h"
#include "firn/iceberg/parquet/fields.h"

namespace firn::iceberg::parquet {
namespace {

using thrift::Type;
using thrift::Value;

constexpr std::string_view kMagic = "PAR1";
constexpr std::string_view kEncryptedMagic = "PARE";
/// With this many, a row group stays within thrift::kValuesMax.
constexpr std::size_t kSchemaElementsMax = 15'000;
/// Far above any real size or count, and low enough for sums of them not to overflow.
constexpr std::int64_t kCountMax = std::int64_t{1} << 44;
/// RowGroup, its list of columns, ColumnChunk and ColumnMetaData.
constexpr int kRowGroupLevels = 4;

Error malformed(const char* why) { return client_error(Errc::corrupt, why); }
Error immovable(const char* why) { return client_error(Errc::unprocessable, why); }
Error encrypted() { return immovable("the file is encrypted"); }

bool is_count(std::optional<std::int64_t> value) { return value && *value >= 0 && *value <= kCountMax; }

bool has_records(const Value& parent, std::int16_t field) {
  const Value* const list = parent.find(field, Type::list);
  return list && (list->items.empty() || list->element == Type::record);
}

/// A later version of the format may add offsets, which a move would leave stale.
Result<> expect_no_unknown_offset(const Value& record, std::int16_t last_known) {
  const auto suspect = [last_known](const Value& field) {
    return (field.id > last_known || field.id < 1) && field.type == Type::i64;
  };
  if (std::ranges::any_of(record.items, suspect)) return immovable("the footer has an unknown field");
  return Unit{};
}

/// A structure that a record names by an offset, with the length in the next field.
Result<std::optional<Region>> region_at(const Value& record, std::int16_t field, Region body,
                                        std::optional<std::int64_t> default_length = {}) {
  const std::int64_t offset = record.integer(field, Type::i64).value_or(0);
  if (offset <= 0) return std::optional<Region>();
  const auto length = record.integer(static_cast<std::int16_t>(field + 1), Type::i32);
  const Region region{offset, length.value_or(default_length.value_or(0))};
  if (region.length == 0 || !body.contains(region)) return malformed("an index lies outside the file's data");
  return std::optional(region);
}

Result<Region> pages_of(const Value& meta, Region body) {
  const std::int64_t data = meta.integer(column_meta::kDataPage, Type::i64).value_or(0);
  const std::int64_t dictionary = meta.integer(column_meta::kDictionaryPage, Type::i64).value_or(0);
  const std::int64_t index = meta.integer(column_meta::kIndexPage, Type::i64).value_or(0);
  const Region pages{dictionary > 0 ? std::min(dictionary, data) : data,
                     meta.integer(column_meta::kCompressedBytes, Type::i64).value_or(0)};
  const auto inside = [&pages](std::int64_t offset) { return offset <= 0 || pages.contains({offset, 1}); };
  if (pages.length == 0 || !body.contains(pages) || !inside(data) || !inside(dictionary) || !inside(index)) {
    return malformed("a column chunk lies outside the file's data");
  }
  return pages;
}

Result<Chunk> parse_chunk(Value tree, Region body) {
  if (tree.find(column_chunk::kCrypto, Type::record) || tree.find(column_chunk::kEncryptedMeta, Type::binary)) {
    return encrypted();
  }
  if (const Value* path = tree.find(column_chunk::kFilePath, Type::binary); path && !path->bytes.empty()) {
    return immovable("a column chunk is in another file");
  }
  const Value* const meta = tree.find(column_chunk::kMeta, Type::record);
  if (!meta || !is_count(meta->integer(column_meta::kUncompressedBytes, Type::i64))) {
    return malformed("a column chunk has no valid metadata");
  }
  TRY(expect_no_unknown_offset(tree, column_chunk::kEncryptedMeta));
  TRY(expect_no_unknown_offset(*meta, column_meta::kGeospatial));
  Chunk chunk;
  TRY_LET(chunk.pages, pages_of(*meta, body));
  TRY_LET(chunk.column_index, region_at(tree, column_chunk::kColumnIndex, body));
  TRY_LET(chunk.offset_index, region_at(tree, column_chunk::kOffsetIndex, body));
  TRY_LET(chunk.bloom_filter, region_at(*meta, column_meta::kBloomFilter, body, 1));
  // Writers disagree on the meaning of this deprecated offset, so a wrong one is no error.
  if (!body.contains({tree.integer(column_chunk::kOffset, Type::i64).value_or(0), 0})) {
    tree.set(column_chunk::kOffset, thrift::i64(0));
  }
  chunk.tree = std::move(tree);
  return chunk;
}

void shift_field(Value& record, std::int16_t field, std::int64_t bytes) {
  Value* const offset = record.find(field, Type::i64);
  if (offset && offset->number > 0) offset->number += bytes;
}

}  // namespace

Result<Region> locate_footer(std::string_view last_bytes, std::int64_t file_bytes) {
  if (last_bytes.ends_with(kEncryptedMagic)) return encrypted();
  if (std::ssize(last_bytes) < kTrailerBytes || !last_bytes.ends_with(kMagic)) {
    return malformed("the magic number is missing");
  }
  std::uint32_t length = 0;
  std::memcpy(&length, last_bytes.data() + last_bytes.size() - kTrailerBytes, sizeof length);
  const Region footer{file_bytes - kTrailerBytes - length, length};
  if (footer.offset < kMagicBytes) return malformed("the footer is longer than the file");
  if (footer.length > kFooterBytesMax) return immovable("the footer is too large");
  return footer;
}

Result<> append_footer(std::string& out, const Value& file) {
  const std::string bytes = thrift::encode(file);
  if (std::ssize(bytes) > kFooterBytesMax) return immovable("the footer would be too large");
  out += bytes;
  for (int shift = 0; shift < 32; shift += 8) out += static_cast<char>(bytes.size() >> shift);
  out += kMagic;
  return Unit{};
}

const Value& Chunk::meta() const { return *tree.find(column_chunk::kMeta, Type::record); }

std::optional<std::int64_t> Chunk::null_count() const {
  const Value* const encoded = meta().find(column_meta::kStatistics, Type::record);
  if (!encoded) return std::nullopt;
  const Result<Value> decoded = thrift::decode(encoded->bytes, 1);
  return decoded ? decoded->integer(statistics::kNulls, Type::i64) : std::nullopt;
}

void Chunk::shift(std::int64_t bytes) {
  shift_field(tree, column_chunk::kOffset, bytes);
  Value& column = *tree.find(column_chunk::kMeta, Type::record);
  for (const std::int16_t field :
       {column_meta::kDataPage, column_meta::kIndexPage, column_meta::kDictionaryPage, column_meta::kBloomFilter}) {
    shift_field(column, field, bytes);
  }
  pages.offset += bytes;
  if (bloom_filter) bloom_filter->offset += bytes;
}

void Chunk::set_column_index(Region region) {
  column_index = region;
  tree.set(column_chunk::kColumnIndex, thrift::i64(region.offset));
  tree.set(column_chunk::kColumnIndexBytes, thrift::i32(region.length));
}

void Chunk::set_offset_index(Region region) {
  offset_index = region;
  tree.set(column_chunk::kOffsetIndex, thrift::i64(region.offset));
  tree.set(column_chunk::kOffsetIndexBytes, thrift::i32(region.length));
}

Value assemble(RowGroup group, std::int16_t ordinal) {
  Value tree = std::move(group.tree);
  tree.set(row_group::kOffset, thrift::i64(group.chunks.front().pages.offset));
  std::int64_t compressed = 0;
  std::int64_t uncompressed = 0;
  std::vector<Value> columns;
  columns.reserve(group.chunks.size());
  for (Chunk& chunk : group.chunks) {
    compressed += chunk.pages.length;
    uncompressed += chunk.meta().integer(column_meta::kUncompressedBytes, Type::i64).value_or(0);
    columns.push_back(std::move(chunk.tree));
  }
  tree.set(row_group::kColumns, thrift::list_of(Type::record, std::move(columns)));
  tree.set(row_group::kUncompressedBytes, thrift::i64(uncompressed));
  tree.set(row_group::kCompressedBytes, thrift::i64(compressed));
  tree.set(row_group::kOrdinal, thrift::i16(ordinal));
  return tree;
}

Result<Footer> Footer::parse(std::string_view bytes, std::int64_t offset) {
  Footer footer;
  footer.body_ = {kMagicBytes, offset - kMagicBytes};
  TRY_LET(footer.tree_, thrift::decode(bytes, 2));
  const Value& tree = footer.tree_;
  if (tree.find(file_meta::kEncryption, Type::record)) return encrypted();
  const auto version = tree.integer(file_meta::kVersion, Type::i32);
  if (!version || !has_records(tree, file_meta::kSchema) || !has_records(tree, file_meta::kRowGroups) ||
      !is_count(tree.integer(file_meta::kRows, Type::i64))) {
    return malformed("the footer lacks a required field");
  }
  if (*version != 1 && *version != 2) return immovable("the Parquet version is unknown");
  // Such a field describes the whole file, so it would be wrong for any other.
  if (tree.items.front().id < 1 || tree.items.back().id > file_meta::kSigningKey) {
    return immovable("the footer has an unknown field");
  }
  TRY(footer.index_schema());
  for (const std::int16_t field : {file_meta::kKeyValues, file_meta::kColumnOrders}) {
    if (tree.find(field, Type::list) && !has_records(tree, field)) return malformed("a list has the wrong type");
  }
  const Value* const orders = tree.find(file_meta::kColumnOrders, Type::list);
  if (orders && orders->items.size() != footer.leaves_) return malformed("the column orders do not match the schema");
  return footer;
}

Result<> Footer::index_schema() {
  const std::vector<Value>& elements = tree_.find(file_meta::kSchema, Type::list)->items;
  if (elements.size() > kSchemaElementsMax) return immovable("the schema has too many columns");
  std::int64_t top_left = 0;  // Children of the root that are still to come.
  std::int64_t nested_left = 0;
  for (std::size_t i = 0; i < elements.size(); ++i) {
    TRY_LET(Value element, thrift::decode(elements[i].bytes, 1));
    const std::int64_t children = element.integer(schema_element::kChildren, Type::i32).value_or(0);
    if (children < 0 || !element.find(schema_element::kName, Type::binary)) return malformed("the schema is invalid");
    if (i == 0) {
      top_left = children;
      continue;
    }
    const bool is_leaf = children == 0 && element.find(schema_element::kType, Type::i32);
    if (nested_left == 0) {
      --top_left;
      top_columns_.push_back({i, leaves_, std::move(element)});
    } else {
      --nested_left;
    }
    nested_left += children;
    if (is_leaf) ++leaves_;
  }
  if (top_left != 0 || nested_left != 0 || leaves_ == 0) return malformed("the schema is invalid");
  return Unit{};
}

std::int64_t Footer::rows() const { return tree_.find(file_meta::kRows, Type::i64)->number; }

std::size_t Footer::row_groups() const { return tree_.find(file_meta::kRowGroups, Type::list)->items.size(); }

Result<RowGroup> Footer::row_group(std::size_t index) const {
  RowGroup group;
  TRY_LET(group.tree,
          thrift::decode(tree_.find(file_meta::kRowGroups, Type::list)->items[index].bytes, kRowGroupLevels));
  const auto group_rows = group.tree.integer(row_group::kRows, Type::i64);
  if (!group_rows || !is_count(group_rows) || !has_records(group.tree, row_group::kColumns)) {
    return malformed("a row group lacks a required field");
  }
  TRY(expect_no_unknown_offset(group.tree, row_group::kOrdinal));
  group.rows = *group_rows;
  std::vector<Value> columns = std::move(group.tree.find(row_group::kColumns, Type::list)->items);
  group.tree.erase(row_group::kColumns);
  if (group.rows == 0) return group;
  if (columns.size() != leaves_) return malformed("a row group does not match the schema");
  group.chunks.reserve(columns.size());
  for (Value& column : columns) {
    TRY_LET(group.chunks.emplace_back(), parse_chunk(std::move(column), body_));
  }
  return group;
}

}  // namespace firn::iceberg::parquet
