#include "verify.h"

#include <algorithm>
#include <string>
#include <utility>

#include "firn/base/try.h"
#include "firn/iceberg/parquet/fields.h"
#include "firn/iceberg/parquet/offset_index.h"
#include "output_schema.h"

namespace firn::iceberg {
namespace {

using parquet::Chunk;
using parquet::Region;

Error mismatch(const std::string& what) {
  return client_error(Errc::internal, "the stitched file differs from its inputs in " + what);
}

/// The chunk's metadata and indexes, with offsets that count from its first page.
Result<std::string> relative_form(const StitchSource& file, Chunk chunk) {
  std::string form;
  if (chunk.column_index) {
    TRY_LET(const std::string_view index, file.index(*chunk.column_index));
    form += index;
    chunk.set_column_index({});
  }
  if (chunk.offset_index) {
    TRY_LET(const std::string_view stored, file.index(*chunk.offset_index));
    TRY_LET(const std::string index, parquet::move_offset_index(stored, chunk.pages, 0));
    form += index;
    chunk.set_offset_index({});
  }
  chunk.tree.erase(parquet::column_chunk::kOffset);
  chunk.shift(-chunk.pages.offset);
  return form + thrift::encode(chunk.tree);
}

struct Comparison {
  std::span<const StitchSource> inputs;
  const StitchSource& output;
  const OutputSchema& schema;
  const SameByte& same_byte;

  bool same_region(std::size_t input, Region before, Region after) const {
    return same_byte(input, before.offset, after.offset) && same_byte(input, before.end() - 1, after.end() - 1);
  }

  Result<> compare_chunks(std::size_t input, Chunk before, Chunk after) const {
    if (!same_region(input, before.pages, after.pages)) return mismatch("the position of a column chunk");
    if (before.bloom_filter && !(after.bloom_filter && same_region(input, *before.bloom_filter, *after.bloom_filter))) {
      return mismatch("the position of a bloom filter");
    }
    TRY_LET(const std::string expected, relative_form(inputs[input], std::move(before)));
    TRY_LET(const std::string found, relative_form(output, std::move(after)));
    if (found != expected) return mismatch("the metadata of a column chunk");
    return Unit{};
  }

  Result<> compare_groups(std::size_t input, parquet::RowGroup before, parquet::RowGroup after) const {
    if (before.rows != after.rows) return mismatch("the rows of a row group");
    for (std::size_t leaf = 0; leaf < after.chunks.size(); ++leaf) {
      Chunk& chunk = after.chunks[leaf];
      const auto column = std::ranges::find(schema.lineage, leaf, &LineageColumn::leaf);
      const bool generated = column != schema.lineage.end() && !column->required &&
                             (leaf >= before.chunks.size() || before.chunks[leaf].null_count() != 0);
      if (!generated) {
        TRY(compare_chunks(input, std::move(before.chunks.at(leaf)), std::move(chunk)));
      } else if (chunk.meta().integer(parquet::column_meta::kValues, thrift::Type::i64) != after.rows) {
        return mismatch("the length of a lineage column");
      }
    }
    return Unit{};
  }
};

}  // namespace

Result<> verify_stitch(std::span<const StitchSource> inputs, const StitchSource& output, bool lineage,
                       const SameByte& same_byte) {
  TRY_LET(const parquet::Footer stitched, output.parse());
  TRY_LET(const OutputSchema schema, output_schema(stitched, lineage));
  const Comparison comparison{inputs, output, schema, same_byte};
  std::size_t next = 0;
  for (std::size_t input = 0; input < inputs.size(); ++input) {
    TRY_LET(const parquet::Footer footer, inputs[input].parse());
    TRY_LET(const OutputSchema expected, output_schema(footer, lineage));
    if (expected.shape != schema.shape) return mismatch("the schema");
    for (std::size_t i = 0; i < footer.row_groups(); ++i) {
      TRY_LET(parquet::RowGroup before, footer.row_group(i));
      if (before.rows == 0) continue;
      if (next == stitched.row_groups()) return mismatch("the number of row groups");
      TRY_LET(parquet::RowGroup after, stitched.row_group(next++));
      TRY(comparison.compare_groups(input, std::move(before), std::move(after)));
    }
  }
  if (next != stitched.row_groups()) return mismatch("the number of row groups");
  return Unit{};
}

}  // namespace firn::iceberg
