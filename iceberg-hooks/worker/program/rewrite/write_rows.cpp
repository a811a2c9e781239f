// The task that writes new rows.
#include <arrow/util/utf8.h>

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "firn/iceberg/row_encoding.h"
#include "output.h"
#include "rewrite.h"

namespace firn::iceberg::worker {
namespace {

using rewriting::Batch;
using rewriting::Column;
using rewriting::Field;

constexpr std::size_t kWrittenBatchRows = 4096;
constexpr std::int64_t kWrittenGroupMemoryBytes = 48 << 20;

/// Text that is not UTF-8 is read as Latin-1.
void append_as_utf8(rewriting::PaddedBytes& out, std::string_view text) {
  if (arrow::util::ValidateUTF8(text)) {
    out.append(text);
    return;
  }
  for (const char c : text) {
    const auto byte = static_cast<unsigned char>(c);
    if (byte >= 0x80) out.push_back(static_cast<char>(0xC0U | byte >> 6U));
    out.push_back(byte < 0x80 ? c : static_cast<char>(byte & 0xBFU));
  }
}

/// Splits encoded rows into Parquet's columns.
class RowShredder {
 public:
  explicit RowShredder(const rewriting::Table& table) : table_(table) { take(); }

  /// False if the row does not fit the schema.
  bool add_row(RowDecoder& in) {
    const std::size_t given = in.count().value_or(0);
    std::size_t leaf = 0, index = 0;
    for (const Field& field : table_.root.children) {
      const std::optional<std::size_t> count = index++ < given ? in.count() : std::nullopt;
      if (!field.children.empty()) {
        leaf = add_value(in, count, field, leaf, {});
        continue;
      }
      // Most columns are flat, and need no recursion.
      Column& column = batch_.columns[leaf++];
      if (count) add_primitive(field, column, in.bytes(*count));
      fits_ &= count || !field.required;
      column.definitions.push_back(count && !field.required ? 1 : 0);
    }
    batch_.origins.push_back(0);
    return fits_ && given <= index && !in.failed();
  }

  std::size_t rows() const { return batch_.rows(); }

  Batch take() {
    Batch next;
    for (const rewriting::Leaf& leaf : table_.leaves) next.columns.push_back(Column::of(leaf));
    // The next batch is probably like this one.
    for (std::size_t i = 0; i < batch_.columns.size(); ++i) {
      next.columns[i].definitions.reserve(batch_.columns[i].definitions.size());
      next.columns[i].bytes.reserve(batch_.columns[i].bytes.size());
      next.columns[i].ends.reserve(batch_.columns[i].ends.size());
    }
    return std::exchange(batch_, std::move(next));
  }

 private:
  struct Levels {
    std::int16_t definition = 0, repetition = 0;
    std::int16_t depth = 0;  ///< The lists and maps around the value.
  };

  // These take the index of the field's first column, and return the index behind its last.

  std::size_t add_levels(const Field& field, std::size_t leaf, Levels levels) {
    for (const Field& child : field.children) leaf = add_levels(child, leaf, levels);
    if (!field.children.empty()) return leaf;
    Column& column = batch_.columns.at(leaf);
    column.definitions.push_back(levels.definition);
    if (column.repeated) column.repetitions.push_back(levels.repetition);
    return leaf + 1;
  }

  std::size_t add_value(RowDecoder& in, std::optional<std::size_t> count, const Field& field, std::size_t leaf,
                        Levels levels) {
    fits_ &= count || !field.required;
    if (!count) return add_levels(field, leaf, levels);
    if (!field.required) ++levels.definition;
    if (field.children.empty()) {
      add_primitive(field, batch_.columns.at(leaf), in.bytes(*count));
      return add_levels(field, leaf, levels);
    }
    if (field.type.kind == rewriting::Kind::structure) return add_children(in, field, leaf, levels);
    if (*count == 0) return add_levels(field, leaf, levels);
    ++levels.definition;
    ++levels.depth;
    std::size_t end = leaf;
    for (std::size_t item = 0; item < *count; ++item, levels.repetition = levels.depth) {
      end = add_children(in, field, leaf, levels);
    }
    return end;
  }

  std::size_t add_children(RowDecoder& in, const Field& field, std::size_t leaf, Levels levels) {
    for (const Field& child : field.children) leaf = add_value(in, in.count(), child, leaf, levels);
    return leaf;
  }

  void add_primitive(const Field& field, Column& column, std::string_view value) {
    fits_ &= column.width == 0 || value.size() == column.width;
    if (field.type.kind == rewriting::Kind::string) {
      append_as_utf8(column.bytes, value);
    } else {
      column.bytes.append(value);
    }
    column.end_value();
  }

  const rewriting::Table& table_;
  Batch batch_;
  bool fits_ = true;
};

}  // namespace

arrow::Result<Written> write_rows(const WriteTask& task, Host& host) {
  arrow::util::InitializeUTF8();
  ARROW_ASSIGN_OR_RAISE(const auto table, rewriting::Table::parse(task.table, task.spec_id, {}));
  ARROW_ASSIGN_OR_RAISE(auto output, rewriting::Output::create(host, table, {task.rows, kWrittenGroupMemoryBytes}));
  RowShredder shredder(table);
  for (const std::string& chunk : task.chunks) {
    for (RowDecoder in(chunk); !in.at_end();) {
      if (!shredder.add_row(in)) return arrow::Status::Invalid("a row does not match the table's schema");
      if (shredder.rows() == kWrittenBatchRows) ARROW_RETURN_NOT_OK(output.write(shredder.take()));
    }
  }
  if (shredder.rows() > 0) ARROW_RETURN_NOT_OK(output.write(shredder.take()));
  Written result;
  ARROW_ASSIGN_OR_RAISE(result.file, output.finish());
  if (result.file) result.file->path = task.output_path;
  return result;
}

}  // namespace firn::iceberg::worker
