#include "batch.h"

#include <algorithm>
#include <array>
#include <cstring>
#include <functional>
#include <utility>

#include "values.h"

namespace firn::iceberg::worker::rewriting {
namespace {

bool starts_row(const Column& column, std::size_t level) { return !column.repeated || column.repetitions[level] == 0; }

void advance(const Column& column, Position& at) {
  at.value += column.definitions[at.level++] == column.definition_max;
}

/// A bijection of `state` for each `input`, and of `input` for each `state`.
std::uint64_t mix(std::uint64_t state, std::uint64_t input) {
  state = (state ^ input) * 0x9E3779B97F4A7C15;
  return state ^ (state >> 29);
}

std::uint64_t hash_value(const Column& column, std::size_t index) {
  const std::string_view value = column.value(index);
  if (column.width == 8) return load<std::uint64_t>(value);
  if (column.width == 4) return load<std::uint32_t>(value);
  return std::hash<std::string_view>{}(value);
}

/// Consecutive rows of a column.
struct Piece {
  const Column* from = nullptr;
  Position first, last;
};

void concatenate_levels(std::span<const Piece> pieces, std::vector<std::int16_t> Column::* levels, Column& to) {
  std::int16_t* out = (to.*levels).data();
  for (const auto& [from, first, last] : pieces) {
    for (std::uint32_t i = first.level; i < last.level; ++i) *out++ = (from->*levels)[i];
  }
}

/// A sort has one piece for each row, all over its memory. Short loops and prefetches let the cache misses overlap.
Column concatenate(std::span<const Piece> pieces) {
  Column to = pieces.front().from->empty_copy();
  std::size_t levels = 0, values = 0, bytes = 0;
  for (const auto& [from, first, last] : pieces) {
    levels += last.level - first.level;
    values += last.value - first.value;
    bytes += from->offset(last.value) - from->offset(first.value);
    __builtin_prefetch(from->bytes.data() + from->offset(first.value));
  }
  to.definitions.assign(levels, to.definition_max);
  if (values < levels) concatenate_levels(pieces, &Column::definitions, to);
  to.repetitions.resize(to.repeated ? levels : 0);
  if (to.repeated) concatenate_levels(pieces, &Column::repetitions, to);
  to.ends.reserve(to.width == 0 ? values : 0);
  to.bytes.resize(bytes);
  std::size_t filled = 0;
  for (const auto& [from, first, last] : pieces) {
    const std::size_t start = from->offset(first.value), size = from->offset(last.value) - start;
    for (std::uint32_t i = first.value; to.width == 0 && i < last.value; ++i) {
      to.ends.push_back(static_cast<std::uint32_t>(filled + from->ends[i] - start));
    }
    std::memcpy(to.bytes.data() + filled, from->bytes.data() + start, size);
    filled += size;
  }
  return to;
}

}  // namespace

Column Column::take_rows(std::size_t rows) {
  Column all = std::exchange(*this, empty_copy());
  if (!repeated && rows == all.definitions.size()) return all;
  Position split;
  while (split.level < all.definitions.size() && !(starts_row(all, split.level) && rows-- == 0)) advance(all, split);
  *this = concatenate(std::array{Piece{&all, split, all.end()}});
  return concatenate(std::array{Piece{&all, {}, split}});
}

std::size_t Batch::memory_bytes() const {
  std::size_t total = 8 * origins.capacity();
  for (const Column& column : columns) {
    total += sizeof column + column.bytes.capacity() + 4 * column.ends.capacity() +
             2 * (column.definitions.capacity() + column.repetitions.capacity());
  }
  return total;
}

IndexedBatch::IndexedBatch(Batch batch) : batch_(std::move(batch)), starts_(batch_.columns.size()) {
  for (std::size_t i = 0; i < starts_.size(); ++i) {
    const Column& column = batch_.columns[i];
    if (!column.repeated && column.values() == batch_.rows()) continue;
    starts_[i].reserve(batch_.rows() + 1);
    for (Position at; at.level < column.definitions.size(); advance(column, at)) {
      if (starts_row(column, at.level)) starts_[i].push_back(at);
    }
    starts_[i].push_back(column.end());
  }
}

std::vector<std::uint32_t> IndexedBatch::row_bytes() const {
  std::vector<std::uint32_t> sizes(batch_.rows(), sizeof(std::int64_t));
  for (std::size_t i = 0; i < starts_.size(); ++i) {
    const Column& column = batch_.columns[i];
    for (std::uint32_t row = 0; row < sizes.size(); ++row) {
      const Position first = start(i, row), last = start(i, row + 1);
      sizes[row] += 4 * (last.level - first.level) + column.offset(last.value) - column.offset(first.value);
    }
  }
  return sizes;
}

std::size_t IndexedBatch::memory_bytes() const {
  std::size_t total = batch_.memory_bytes();
  for (const auto& starts : starts_) total += sizeof(std::vector<Position>) + starts.capacity() * sizeof(Position);
  return total;
}

void add_row(std::vector<Slice>& slices, const IndexedBatch& from, std::uint32_t row) {
  if (!slices.empty() && slices.back().from == &from && slices.back().first + slices.back().count == row) {
    ++slices.back().count;
  } else {
    slices.push_back({&from, row, 1});
  }
}

Batch gather(std::span<const Slice> slices) {
  Batch result;
  for (const auto& [from, first, count] : slices) {
    const auto origins = std::span(from->batch().origins).subspan(first, count);
    result.origins.insert(result.origins.end(), origins.begin(), origins.end());
  }
  std::vector<Piece> pieces(slices.size());
  for (std::size_t i = 0; i < slices.front().from->batch().columns.size(); ++i) {
    std::ranges::transform(slices, pieces.begin(), [&](const Slice& slice) {
      const auto& [from, first, count] = slice;
      return Piece{&from->batch().columns[i], from->start(i, first), from->start(i, first + count)};
    });
    result.columns.push_back(concatenate(pieces));
  }
  return result;
}

void RowDigest::add(const Batch& batch) {
  std::vector<std::uint64_t> hashes;
  hashes.reserve(batch.rows());
  for (const std::int64_t origin : batch.origins) hashes.push_back(mix(1, origin));
  for (const Column& column : batch.columns) {
    std::size_t started = 0, value = 0;
    for (std::size_t level = 0; level < column.definitions.size(); ++level) {
      started += starts_row(column, level);
      std::uint64_t& hash = hashes[started - 1];
      hash = mix(hash, column.definitions[level] | (column.repeated ? column.repetitions[level] << 16 : 0));
      if (column.definitions[level] == column.definition_max) hash = mix(hash, hash_value(column, value++));
    }
  }
  for (const std::uint64_t hash : hashes) sum += mix(hash, 0);
  rows += static_cast<std::int64_t>(batch.rows());
}

}  // namespace firn::iceberg::worker::rewriting
