#include "batch.h"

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

}  // namespace

void Column::append(const Column& from, Position first, Position last) {
  if (last.level - first.level == 1) {
    definitions.push_back(from.definitions[first.level]);
  } else {
    definitions.insert(definitions.end(), from.definitions.begin() + first.level,
                       from.definitions.begin() + last.level);
  }
  if (repeated) {
    repetitions.insert(repetitions.end(), from.repetitions.begin() + first.level,
                       from.repetitions.begin() + last.level);
  }
  const std::size_t start = from.offset(first.value);
  if (width == 0) {
    for (std::size_t i = first.value; i < last.value; ++i) {
      ends.push_back(static_cast<std::uint32_t>(bytes.size() + from.ends[i] - start));
    }
  }
  bytes.append(from.bytes.data() + start, from.offset(last.value) - start);
}

Column Column::take_rows(std::size_t rows) {
  Column taken = std::exchange(*this, empty_copy());
  if (!repeated && rows == taken.definitions.size()) return taken;
  Position split;
  while (split.level < taken.definitions.size() && !(starts_row(taken, split.level) && rows-- == 0)) {
    advance(taken, split);
  }
  append(taken, split, taken.end());
  taken.bytes.resize(taken.offset(split.value));
  taken.definitions.resize(split.level);
  if (repeated) taken.repetitions.resize(split.level);
  if (width == 0) taken.ends.resize(split.value);
  return taken;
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
  for (const Column& model : slices.front().from->batch().columns) {
    const std::size_t i = result.columns.size();
    Column& column = result.columns.emplace_back(model.empty_copy());
    column.definitions.reserve(result.rows());
    for (const auto& [from, first, count] : slices) {
      column.append(from->batch().columns[i], from->start(i, first), from->start(i, first + count));
    }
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
