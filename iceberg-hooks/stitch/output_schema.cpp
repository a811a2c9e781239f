#include "output_schema.h"

#include <algorithm>
#include <utility>

#include "firn/base/digest.h"
#include "firn/base/try.h"
#include "firn/iceberg/parquet/fields.h"
#include "source.h"

namespace firn::iceberg {
namespace {

using thrift::Type;
namespace element = parquet::schema_element;
namespace file_meta = parquet::file_meta;

/// Spark and Hive choose the calendar and time zone of dates and timestamps by these.
constexpr auto kReaderSettings = std::to_array<std::string_view>(
    {"org.apache.spark.version", "org.apache.spark.legacyDateTime", "org.apache.spark.legacyINT96",
     "org.apache.spark.timeZone", "writer.date.proleptic", "writer.model.name", "writer.time.zone",
     "writer.zone.conversion.legacy"});
constexpr auto kSchemaCopies =
    std::to_array<std::string_view>({"iceberg.schema", "ARROW:schema", "org.apache.spark.sql.parquet.row.metadata",
                                     "parquet.avro.schema", "avro.schema"});

thrift::Value lineage_element(const LineageColumn& column) {
  thrift::Value out;
  out.set(element::kType, thrift::i32(parquet::kTypeInt64))
      .set(element::kRepetition, thrift::i32(column.required ? parquet::kRequired : parquet::kOptional))
      .set(element::kName, thrift::binary(column.field.name))
      .set(element::kFieldId, thrift::i32(column.field.id));
  return out;
}

/// Null if the input does not have the column.
Result<const parquet::TopColumn*> find_lineage(const parquet::Footer& input, const LineageField& field) {
  const parquet::TopColumn* found = nullptr;
  for (const parquet::TopColumn& column : input.top_columns()) {
    const thrift::Value& tree = column.tree;
    const bool has_id = tree.integer(element::kFieldId, Type::i32) == field.id;
    const bool has_name = tree.find(element::kName, Type::binary)->bytes == field.name;
    if (!has_id && !has_name) continue;
    const auto repetition = tree.integer(element::kRepetition, Type::i32);
    if (found || !has_id || !has_name || tree.integer(element::kType, Type::i32) != parquet::kTypeInt64 ||
        tree.integer(element::kChildren, Type::i32).value_or(0) != 0 ||
        (repetition != parquet::kRequired && repetition != parquet::kOptional)) {
      return obstacle("a column conflicts with a row lineage column");
    }
    found = &column;
  }
  return found;
}

/// Returns the number of columns added.
Result<std::size_t> add_lineage(const parquet::Footer& input, OutputSchema& out) {
  // Readers apply the table's name mapping only to a file that has no field id at all.
  const auto has_id = [](const parquet::TopColumn& column) { return !!column.tree.find(element::kFieldId, Type::i32); };
  if (!std::ranges::all_of(input.top_columns(), has_id)) return obstacle("the file has no field ids");
  std::vector<thrift::Value>& elements = out.file.find(file_meta::kSchema, Type::list)->items;
  std::size_t added = 0;
  for (const LineageField& field : kLineageFields) {
    TRY_LET(const parquet::TopColumn* const existing, find_lineage(input, field));
    if (existing) {
      const bool required = existing->tree.integer(element::kRepetition, Type::i32) == parquet::kRequired;
      elements[existing->element] = lineage_element(out.lineage.emplace_back(field, existing->leaf, required));
      continue;
    }
    elements.push_back(lineage_element(out.lineage.emplace_back(field, input.leaves() + added++)));
    if (thrift::Value* const orders = out.file.find(file_meta::kColumnOrders, Type::list)) {
      orders->items.emplace_back().set(parquet::column_order::kTypeDefined, thrift::Value());
    }
  }
  TRY_LET(elements.front(), thrift::decode(elements.front().bytes, 1));
  elements.front().set(element::kChildren, thrift::i32(static_cast<std::int64_t>(input.top_columns().size() + added)));
  return added;
}

Result<> sort_key_values(const thrift::Value& pairs, OutputSchema& out) {
  for (const thrift::Value& pair : pairs.items) {
    TRY_LET(const thrift::Value decoded, thrift::decode(pair.bytes, 1));
    const thrift::Value* const key = decoded.find(parquet::key_value::kKey, Type::binary);
    if (!key) continue;
    if (std::ranges::count(kReaderSettings, key->bytes) > 0) out.reader_settings.push_back(pair);
    if (std::ranges::count(kSchemaCopies, key->bytes) > 0) out.schema_copies.push_back(pair);
  }
  std::ranges::sort(out.reader_settings, {}, &thrift::Value::bytes);
  return Unit{};
}

}  // namespace

Result<OutputSchema> output_schema(const parquet::Footer& input, bool lineage) {
  OutputSchema out;
  const auto copy = [&](std::int16_t field, Type type) {
    if (const thrift::Value* const value = input.tree().find(field, type)) out.file.set(field, *value);
  };
  copy(file_meta::kVersion, Type::i32);
  copy(file_meta::kSchema, Type::list);
  copy(file_meta::kCreatedBy, Type::binary);
  copy(file_meta::kColumnOrders, Type::list);
  if (const thrift::Value* const pairs = input.tree().find(file_meta::kKeyValues, Type::list))
    TRY(sort_key_values(*pairs, out));
  if (lineage) {
    TRY_LET(const std::size_t added, add_lineage(input, out));
    if (added > 0) out.schema_copies.clear();
  }
  std::string identity = thrift::encode(out.file);
  for (const thrift::Value& pair : out.reader_settings) identity += pair.bytes;
  out.shape = to_hex(sha256(as_bytes(identity)));
  return out;
}

}  // namespace firn::iceberg
