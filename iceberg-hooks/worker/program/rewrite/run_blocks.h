#pragma once

#include <arrow/result.h>
#include <arrow/util/compression.h>

#include <cstddef>
#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "gather.h"
#include "table.h"

namespace firn::iceberg::worker::rewriting {

/// Converts between batches and the blocks of sorted runs. Such a batch has the table's leaves and then its sort keys.
/// Numbers in a narrow range are bit-packed, and other arrays are compressed with LZ4.
/// Blocks have no version or checksum of their own: they end with their job, which compares a digest of all rows.
class BlockCodec {
 public:
  static arrow::Result<BlockCodec> create(const Table& table);

  /// A block is the concatenation of its encoded origins and columns.
  arrow::Result<std::string> encode(std::span<const std::int64_t> origins) const;
  arrow::Result<std::string> encode(const Column& column) const;
  /// `block` must be in a padded array.
  arrow::Result<IndexedBatch> decode(std::string_view block) const;

 private:
  std::unique_ptr<arrow::util::Codec> codec_;
  std::vector<Column> columns_;  // Without rows.
};

/// The key and the origin of a row, as bytes that order as the sort does.
std::string place_of(const Batch& keyed, std::size_t row);

}  // namespace firn::iceberg::worker::rewriting
