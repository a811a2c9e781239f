#include "join.h"

#include <algorithm>
#include <limits>
#include <optional>
#include <utility>

#include "firn/base/try.h"
#include "firn/iceberg/parquet/fields.h"
#include "firn/iceberg/parquet/offset_index.h"
#include "firn/iceberg/parquet/sequence_chunk.h"
#include "output_schema.h"

namespace firn::iceberg {
namespace {

using parquet::Chunk;
using parquet::Region;

/// Engines make one task of each split offset. This is the default of `read.split.target-size`.
constexpr std::int64_t kSplitBytes = 128 << 20;
constexpr std::size_t kRowGroupsMax = std::numeric_limits<std::int16_t>::max();

/// A part of the tail whose position is known before its content.
struct Section {
  std::int64_t offset = 0;
  std::string bytes;

  std::int64_t end() const { return offset + std::ssize(bytes); }
  Region append(std::string_view more) {
    const Region region{end(), std::ssize(more)};
    bytes += more;
    return region;
  }
};

/// The values that readers give to the nulls of a lineage column, from `first_row` of the file on.
Result<parquet::Sequence> inherited(const ManifestEntry& entry, const LineageField& field, std::int64_t first_row) {
  if (field.id != kRowIdField.id) {
    if (!entry.sequence_number) return obstacle("the file has no sequence number");
    return parquet::Sequence{.column = field.name, .first = entry.sequence_number};
  }
  parquet::Sequence ids{.column = field.name, .step = 1};
  // After an upgrade to format 3, rows have no id until the next commit assigns them.
  if (const std::optional<std::int64_t> first = entry.file.first_row_id) {
    if (*first < 0 || *first > std::numeric_limits<std::int64_t>::max() - entry.file.record_count) {
      return obstacle("the row ids are out of range");
    }
    ids.first = *first + first_row;
  }
  return ids;
}

class Joiner {
 public:
  Joiner(std::span<const StitchSource> sources, bool lineage) : sources_(sources), lineage_(lineage) {
    std::int64_t column_index_bytes = 0;
    for (const StitchSource& source : sources) {
      const std::int64_t begin = out_.ranges.empty() ? 0 : parquet::kMagicBytes;
      out_.ranges.push_back({begin, source.data_end - begin});
      column_indexes_.offset += source.data_end - begin;
      column_index_bytes += source.column_index_bytes;
    }
    rest_.offset = column_indexes_.offset + column_index_bytes;
  }

  Result<Joined> run() && {
    std::int64_t position = 0;
    for (std::size_t i = 0; i < sources_.size(); ++i) {
      TRY(add_file(sources_[i], position - out_.ranges[i].offset));
      position += out_.ranges[i].length;
    }
    out_.tail = std::move(column_indexes_.bytes);
    // Replaced lineage chunks leave their share unused.
    out_.tail.resize(static_cast<std::size_t>(rest_.offset - column_indexes_.offset));
    out_.tail += rest_.bytes;
    TRY(parquet::append_footer(out_.tail, file_metadata()));
    out_.size_bytes = position + std::ssize(out_.tail);
    out_.shape = std::move(schema_.shape);
    return std::move(out_);
  }

 private:
  Result<> add_file(const StitchSource& source, std::int64_t shift) {
    TRY_LET(const parquet::Footer footer, source.parse());
    TRY_LET(OutputSchema schema, output_schema(footer, lineage_));
    if (schema_.shape.empty()) schema_ = schema;
    if (schema.shape != schema_.shape) return obstacle("the files differ in schema or writer");
    std::erase_if(schema_.schema_copies, [&schema](const thrift::Value& pair) {
      return std::ranges::count(schema.schema_copies, pair.bytes, &thrift::Value::bytes) == 0;
    });
    std::int64_t first_row = 0;
    for (std::size_t i = 0; i < footer.row_groups(); ++i) {
      TRY_LET(parquet::RowGroup group, footer.row_group(i));
      if (group.rows == 0) continue;
      if (row_groups_.size() == kRowGroupsMax) return obstacle("there are too many row groups");
      for (Chunk& chunk : group.chunks) TRY(move_chunk(source, shift, chunk));
      TRY(add_lineage(*source.entry, first_row, group));
      add_split(group);
      first_row += group.rows;
      const auto ordinal = static_cast<std::int16_t>(row_groups_.size());
      row_groups_.push_back(thrift::packed(parquet::assemble(std::move(group), ordinal)));
    }
    out_.rows += first_row;
    return Unit{};
  }

  /// A column index has no offsets and could stay. But some readers fetch all indexes of a file as one range.
  Result<> move_chunk(const StitchSource& source, std::int64_t shift, Chunk& chunk) {
    if (chunk.column_index) {
      TRY_LET(const std::string_view index, source.index(*chunk.column_index));
      chunk.set_column_index(column_indexes_.append(index));
    }
    if (chunk.offset_index) {
      TRY_LET(const std::string_view old, source.index(*chunk.offset_index));
      TRY_LET(const std::string moved, parquet::move_offset_index(old, chunk.pages, chunk.pages.offset + shift));
      chunk.set_offset_index(rest_.append(moved));
    }
    chunk.shift(shift);
    return Unit{};
  }

  Result<> add_lineage(const ManifestEntry& entry, std::int64_t first_row, parquet::RowGroup& group) {
    for (const LineageColumn& column : schema_.lineage) {
      if (column.leaf < group.chunks.size()) {
        const std::optional<std::int64_t> nulls = group.chunks[column.leaf].null_count();
        if (column.required || nulls == 0) continue;
        if (nulls != group.rows) return obstacle("only some rows of a row group inherit their lineage");
      } else {
        group.chunks.emplace_back();
      }
      TRY_LET(parquet::Sequence sequence, inherited(entry, column.field, first_row));
      sequence.rows = group.rows;
      parquet::SequenceChunk made = parquet::encode_sequence(sequence, rest_.end());
      rest_.append(made.pages);
      // parquet-java skips pages only if every column that it reads has an offset index.
      if (group.chunks.front().offset_index) made.chunk.set_offset_index(rest_.append(made.offset_index));
      group.chunks[column.leaf] = std::move(made.chunk);
    }
    return Unit{};
  }

  /// Engines read nothing before the first offset, and a file may list its row groups in any order.
  void add_split(const parquet::RowGroup& group) {
    std::int64_t begin = group.chunks.front().pages.offset;
    for (const Chunk& chunk : group.chunks) begin = std::min(begin, chunk.pages.offset);
    std::vector<std::int64_t>& splits = out_.split_offsets;
    if (splits.empty() || begin - splits.back() >= kSplitBytes) splits.push_back(begin);
    splits.front() = std::min(splits.front(), begin);
  }

  thrift::Value file_metadata() {
    thrift::Value file = std::move(schema_.file);
    file.set(parquet::file_meta::kRows, thrift::i64(out_.rows));
    file.set(parquet::file_meta::kRowGroups, thrift::list_of(thrift::Type::record, std::move(row_groups_)));
    std::vector<thrift::Value> pairs = std::move(schema_.reader_settings);
    pairs.insert(pairs.end(), schema_.schema_copies.begin(), schema_.schema_copies.end());
    if (!pairs.empty())
      file.set(parquet::file_meta::kKeyValues, thrift::list_of(thrift::Type::record, std::move(pairs)));
    return file;
  }

  std::span<const StitchSource> sources_;
  bool lineage_;
  OutputSchema schema_;
  Section column_indexes_, rest_;
  std::vector<thrift::Value> row_groups_;
  Joined out_;
};

}  // namespace

Result<Joined> join(std::span<const StitchSource> sources, bool lineage) { return Joiner(sources, lineage).run(); }

}  // namespace firn::iceberg
