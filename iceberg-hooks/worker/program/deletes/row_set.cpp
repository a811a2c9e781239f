#include "deletes/row_set.h"

#include <algorithm>
#include <cstring>
#include <limits>
#include <new>

namespace firn::iceberg::worker {
namespace {

constexpr std::int64_t kPositionMax = std::numeric_limits<std::int64_t>::max();

std::int64_t position_of(std::uint32_t key, std::uint32_t low) { return std::int64_t{key} << 32 | low; }

// The format is little-endian, like all supported machines.
template <class Number>
bool take(std::string_view& bytes, Number& value) {
  if (bytes.size() < sizeof value) return false;
  std::memcpy(&value, bytes.data(), sizeof value);
  bytes.remove_prefix(sizeof value);
  return true;
}

template <class Number>
void append(std::string& bytes, Number value) {
  bytes.append(reinterpret_cast<const char*>(&value), sizeof value);
}

arrow::Status malformed() { return arrow::Status::Invalid("the bitmap is malformed"); }
arrow::Status miscounted() { return arrow::Status::Invalid("the manifest has another row count"); }

}  // namespace

arrow::Result<RowSet> RowSet::parse(std::string_view bytes, std::int64_t rows) {
  RowSet set;
  std::uint64_t count = 0;
  if (!take(bytes, count)) return malformed();
  for (std::int64_t previous = -1; count > 0; --count) {
    std::int32_t key = 0;
    if (!take(bytes, key) || key <= previous) return malformed();
    previous = key;
    const std::size_t size = roaring_bitmap_portable_deserialize_size(bytes.data(), bytes.size());
    if (size == 0 || size > bytes.size()) return malformed();
    const Bitmap decoded(roaring_bitmap_portable_deserialize_safe(bytes.data(), size));
    if (!decoded) return malformed();
    bytes.remove_prefix(size);
    ARROW_RETURN_NOT_OK(set.add_decoded(static_cast<std::uint32_t>(key), *decoded, rows));
  }
  if (!bytes.empty()) return malformed();
  if (rows != 0) return miscounted();
  return set;
}

// libroaring checks only the bounds of its input, and searches an unsorted bitmap wrongly. So the values are copied.
arrow::Status RowSet::add_decoded(std::uint32_t key, const roaring_bitmap_t& decoded, std::int64_t& rows_left) {
  struct Copy {
    RowSet& set;
    std::uint32_t key;
    std::int64_t& rows_left;
    std::int64_t previous = -1;
  } copy{*this, key, rows_left};
  const auto visit = [](std::uint32_t low, void* context) {
    Copy& to = *static_cast<Copy*>(context);
    if (low <= to.previous || --to.rows_left < 0) return false;
    to.previous = low;
    to.set.add(position_of(to.key, low));
    return true;
  };
  if (rows_left >= 0 && roaring_iterate(&decoded, visit, &copy)) return arrow::Status::OK();
  return rows_left < 0 ? miscounted() : malformed();
}

std::string RowSet::serialize() {
  std::string bytes;
  append<std::uint64_t>(bytes, bitmaps_.size());
  for (const auto& [key, bitmap] : bitmaps_) {
    roaring_bitmap_run_optimize(bitmap.get());
    append(bytes, key);
    const std::size_t at = bytes.size();
    bytes.resize(at + roaring_bitmap_portable_size_in_bytes(bitmap.get()));
    roaring_bitmap_portable_serialize(bitmap.get(), bytes.data() + at);
  }
  return bytes;
}

void RowSet::add(std::int64_t position) {
  Bitmap& bitmap = bitmaps_[static_cast<std::uint32_t>(position >> 32)];
  if (!bitmap) bitmap.reset(roaring_bitmap_create());
  if (!bitmap) throw std::bad_alloc();
  roaring_bitmap_add(bitmap.get(), static_cast<std::uint32_t>(position));
}

std::int64_t RowSet::size() const {
  std::uint64_t rows = 0;
  for (const auto& [key, bitmap] : bitmaps_) rows += roaring_bitmap_get_cardinality(bitmap.get());
  return static_cast<std::int64_t>(rows);
}

std::vector<std::int64_t> RowSet::in_range(std::int64_t first, std::int64_t count) const {
  return collect(first, first + std::min(count, kPositionMax - first), SIZE_MAX);
}

std::vector<std::int64_t> RowSet::next(std::int64_t first, std::size_t count) const {
  return collect(first, kPositionMax, count);
}

// CRoaring 3 renamed the iterator's functions. Debian 12's version has only the old names.
#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wdeprecated-declarations"
std::vector<std::int64_t> RowSet::collect(std::int64_t first, std::int64_t end, std::size_t count) const {
  std::vector<std::int64_t> positions;
  const auto first_key = static_cast<std::uint32_t>(first >> 32);
  for (auto at = bitmaps_.lower_bound(first_key); at != bitmaps_.end(); ++at) {
    roaring_uint32_iterator_t cursor;
    roaring_init_iterator(at->second.get(), &cursor);
    if (at->first == first_key) roaring_move_uint32_iterator_equalorlarger(&cursor, static_cast<std::uint32_t>(first));
    for (; cursor.has_value; roaring_advance_uint32_iterator(&cursor)) {
      const std::int64_t position = position_of(at->first, cursor.current_value);
      if (position >= end || positions.size() == count) return positions;
      positions.push_back(position);
    }
  }
  return positions;
}
#pragma GCC diagnostic pop

bool RowSet::contains_all(const RowSet& other) const {
  return std::ranges::all_of(other.bitmaps_, [this](const auto& theirs) {
    const auto ours = bitmaps_.find(theirs.first);
    return ours != bitmaps_.end() && roaring_bitmap_is_subset(theirs.second.get(), ours->second.get());
  });
}

}  // namespace firn::iceberg::worker
