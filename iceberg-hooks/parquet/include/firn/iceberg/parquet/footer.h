#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "firn/base/result.h"
#include "firn/iceberg/parquet/thrift.h"

/// The footer of a Parquet file. No call does I/O, and the cost of each grows with its input.
///
/// Errors: Errc::corrupt for a malformed file, Errc::unprocessable for a valid one whose chunks cannot be moved. Each
/// has a constant message.
namespace firn::iceberg::parquet {

inline constexpr std::int64_t kMagicBytes = 4;
/// The footer's length and the magic number, with which a file ends.
inline constexpr std::int64_t kTrailerBytes = 8;
/// Trino does not read a larger footer by default.
inline constexpr std::int64_t kFooterBytesMax = 15'000'000;

/// Bytes of a file.
struct Region {
  std::int64_t offset = 0;
  std::int64_t length = 0;

  std::int64_t end() const { return offset + length; }
  /// Safe for any values of `inner`.
  bool contains(Region inner) const {
    return inner.offset >= offset && inner.offset <= end() && inner.length >= 0 && inner.length <= end() - inner.offset;
  }
};

/// Finds the footer from the last bytes of a file.
Result<Region> locate_footer(std::string_view last_bytes, std::int64_t file_bytes);
/// Appends a FileMetaData and the trailer.
Result<> append_footer(std::string& out, const thrift::Value& file);

/// A ColumnChunk whose offsets all lie between the file's magic number and its footer.
struct Chunk {
  thrift::Value tree;
  Region pages;
  std::optional<Region> column_index, offset_index;
  std::optional<Region> bloom_filter;  ///< One byte long if the writer left out its length.

  const thrift::Value& meta() const;
  std::optional<std::int64_t> null_count() const;
  /// Moves the pages and the bloom filter. Offsets of zero and below mean "none" and stay.
  void shift(std::int64_t bytes);
  void set_column_index(Region region);
  void set_offset_index(Region region);
};

struct RowGroup {
  thrift::Value tree;  ///< Without its columns.
  std::int64_t rows = 0;
  std::vector<Chunk> chunks;  ///< One for each leaf column. None if the group has no rows.
};

/// The RowGroup's tree with its columns. Its sizes and its offset are computed from them.
thrift::Value assemble(RowGroup group, std::int16_t ordinal);

/// A child of the schema's root.
struct TopColumn {
  std::size_t element = 0;  ///< Its index in the schema.
  std::size_t leaf = 0;     ///< The index of its first chunk.
  thrift::Value tree;
};

/// A FileMetaData. Row groups are decoded one at a time, so that memory stays near the footer's size.
class Footer {
 public:
  /// `offset` is the position of `bytes` in the file.
  static Result<Footer> parse(std::string_view bytes, std::int64_t offset);

  /// The items of its lists are encoded.
  const thrift::Value& tree() const { return tree_; }
  const std::vector<TopColumn>& top_columns() const { return top_columns_; }
  std::size_t leaves() const { return leaves_; }
  std::int64_t rows() const;
  std::size_t row_groups() const;
  Result<RowGroup> row_group(std::size_t index) const;

 private:
  Result<> index_schema();

  thrift::Value tree_;
  std::vector<TopColumn> top_columns_;
  std::size_t leaves_ = 0;
  Region body_;
};

}  // namespace firn::iceberg::parquet
