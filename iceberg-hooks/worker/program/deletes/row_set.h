#pragma once

#include <arrow/result.h>
#include <roaring/roaring.h>

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

namespace firn::iceberg::worker {

/// A set of row positions: a 32-bit Roaring bitmap for each value of the upper 32 bits.
class RowSet {
 public:
  /// Reads the 64-bit portable format. Invalid if it is malformed or does not have exactly `rows` positions.
  static arrow::Result<RowSet> parse(std::string_view bytes, std::int64_t rows);
  /// Writes the 64-bit portable format.
  std::string serialize();

  /// `position` must not be negative.
  void add(std::int64_t position);
  std::int64_t size() const;
  /// The positions in [first, first + count), ascending.
  std::vector<std::int64_t> in_range(std::int64_t first, std::int64_t count) const;
  /// The first `count` positions from `first` on, ascending.
  std::vector<std::int64_t> next(std::int64_t first, std::size_t count) const;
  bool contains_all(const RowSet& other) const;

 private:
  struct Free {
    void operator()(roaring_bitmap_t* bitmap) const { roaring_bitmap_free(bitmap); }
  };
  using Bitmap = std::unique_ptr<roaring_bitmap_t, Free>;

  arrow::Status add_decoded(std::uint32_t key, const roaring_bitmap_t& decoded, std::int64_t& rows_left);
  std::vector<std::int64_t> collect(std::int64_t first, std::int64_t end, std::size_t count) const;

  std::map<std::uint32_t, Bitmap> bitmaps_;
};

}  // namespace firn::iceberg::worker
