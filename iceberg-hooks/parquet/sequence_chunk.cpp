#include "firn/iceberg/parquet/sequence_chunk.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "firn/base/varint.h"
#include "firn/iceberg/parquet/fields.h"

namespace firn::iceberg::parquet {
namespace {

using thrift::i32;
using thrift::i64;
using thrift::Type;
using thrift::Value;

/// The defaults of parquet-java for rows in a page, and of Arrow for delta blocks. Readers allocate by them.
constexpr std::int64_t kPageRows = 20'000;
constexpr std::int64_t kBlockValues = 256;
constexpr std::size_t kMiniblocks = 4;

std::string little_endian(std::int64_t value, int bytes) {
  std::string out;
  for (int i = 0; i < bytes; ++i) out += static_cast<char>(value >> (8 * i));
  return out;
}

std::int64_t encoding_of(const Sequence& sequence) { return sequence.first ? kEncodingDelta : kEncodingPlain; }

/// The definition levels as one run, and the values. All deltas equal the block's minimum, so miniblocks take no bits.
std::string page_body(const Sequence& sequence, std::int64_t first_row, std::int64_t rows) {
  std::string levels;
  append_varint(levels, static_cast<std::uint64_t>(rows) << 1);
  levels += sequence.first ? '\1' : '\0';
  std::string body = little_endian(std::ssize(levels), 4) + levels;
  if (!sequence.first) return body;
  append_varint(body, kBlockValues);
  append_varint(body, kMiniblocks);
  append_varint(body, static_cast<std::uint64_t>(rows));
  thrift::append_zigzag(body, *sequence.first + first_row * sequence.step);
  for (std::int64_t deltas = rows - 1; deltas > 0; deltas -= kBlockValues) {
    thrift::append_zigzag(body, sequence.step);
    body.append(kMiniblocks, '\0');
  }
  return body;
}

std::string page(const Sequence& sequence, std::int64_t first_row) {
  const std::int64_t rows = std::min(kPageRows, sequence.rows - first_row);
  const std::string body = page_body(sequence, first_row, rows);
  Value data;
  data.set(data_page_header::kValues, i32(rows))
      .set(data_page_header::kEncoding, i32(encoding_of(sequence)))
      .set(data_page_header::kDefinitionEncoding, i32(kEncodingRle))
      .set(data_page_header::kRepetitionEncoding, i32(kEncodingRle));
  Value header;
  header.set(page_header::kType, i32(kPageTypeData))
      .set(page_header::kUncompressedBytes, i32(std::ssize(body)))
      .set(page_header::kCompressedBytes, i32(std::ssize(body)))
      .set(page_header::kDataPage, std::move(data));
  return thrift::encode(header) + body;
}

Value column_metadata(const Sequence& sequence, Region pages) {
  Value bounds;
  bounds.set(statistics::kNulls, i64(sequence.first ? 0 : sequence.rows));
  if (sequence.first) {
    const std::int64_t last = *sequence.first + (sequence.rows - 1) * sequence.step;
    bounds.set(statistics::kMin, thrift::binary(little_endian(*sequence.first, 8)))
        .set(statistics::kMax, thrift::binary(little_endian(last, 8)));
  }
  Value meta;
  meta.set(column_meta::kType, i32(kTypeInt64))
      .set(column_meta::kEncodings, thrift::list_of(Type::i32, {i32(kEncodingRle), i32(encoding_of(sequence))}))
      .set(column_meta::kPath, thrift::list_of(Type::binary, {thrift::binary(sequence.column)}))
      .set(column_meta::kCodec, i32(kUncompressed))
      .set(column_meta::kValues, i64(sequence.rows))
      .set(column_meta::kUncompressedBytes, i64(pages.length))
      .set(column_meta::kCompressedBytes, i64(pages.length))
      .set(column_meta::kDataPage, i64(pages.offset))
      .set(column_meta::kStatistics, thrift::packed(bounds));
  return meta;
}

}  // namespace

SequenceChunk encode_sequence(const Sequence& sequence, std::int64_t offset) {
  SequenceChunk out;
  std::vector<Value> locations;
  for (std::int64_t row = 0; row < sequence.rows; row += kPageRows) {
    const std::string bytes = page(sequence, row);
    locations.emplace_back()
        .set(page_location::kOffset, i64(offset + std::ssize(out.pages)))
        .set(page_location::kBytes, i32(std::ssize(bytes)))
        .set(page_location::kFirstRow, i64(row));
    out.pages += bytes;
  }
  out.offset_index =
      thrift::encode(Value().set(offset_index::kPages, thrift::list_of(Type::record, std::move(locations))));
  out.chunk.pages = {offset, std::ssize(out.pages)};
  out.chunk.tree.set(column_chunk::kOffset, i64(0))
      .set(column_chunk::kMeta, column_metadata(sequence, out.chunk.pages));
  return out;
}

}  // namespace firn::iceberg::parquet
