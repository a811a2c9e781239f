#include "gather.h"

#include <algorithm>
#include <string_view>
#include <utility>

#include "firn/base/assert.h"

namespace firn::iceberg::worker::rewriting {
namespace {

/// A sort reads each batch from front to back, but has more batches than the processor can follow by itself.
void prefetch_after(const void* read) {
  __builtin_prefetch(reinterpret_cast<const void*>(reinterpret_cast<std::uintptr_t>(read) + 128), 0, 2);
}

}  // namespace

IndexedBatch::IndexedBatch(Batch batch) : batch_(std::move(batch)), starts_(batch_.columns.size()) {
  for (std::size_t i = 0; i < starts_.size(); ++i) {
    Column& column = batch_.columns[i];
    column.bytes.extend(0);  // Rows without values read the padding.
    if (!column.repeated && column.values() == batch_.rows()) {
      column.definitions = {};
      continue;
    }
    Position* out = starts_[i].extend(batch_.rows() + 1);
    Position at;
    for (const std::int16_t definition : column.definitions) {
      *out = at;
      out += !column.repeated || column.repetitions[at.level] == 0;
      at = {at.level + 1, at.value + (definition == column.definition_max)};
    }
    *out = at;
  }
}

std::vector<std::uint32_t> IndexedBatch::row_bytes() const {
  std::vector<std::uint32_t> sizes(batch_.rows());
  std::uint32_t fixed = sizeof(std::int64_t);
  for (std::size_t i = 0; i < starts_.size(); ++i) {
    const Column& column = batch_.columns[i];
    if (const Position* at = starts(i)) {
      for (std::uint32_t& size : sizes) {
        size += 4 * (at[1].level - at[0].level) + column.offset(at[1].value) - column.offset(at[0].value);
        ++at;
      }
    } else if (column.width == 0) {
      fixed += sizeof(std::uint32_t);
      sizes[0] += column.ends[0];
      for (std::size_t row = 1; row < sizes.size(); ++row) sizes[row] += column.ends[row] - column.ends[row - 1];
    } else {
      fixed += column.width;
    }
  }
  for (std::uint32_t& size : sizes) size += fixed;
  return sizes;
}

std::size_t IndexedBatch::memory_bytes() const {
  std::size_t total = batch_.memory_bytes();
  for (const auto& each : starts_) total += sizeof(PaddedArray<Position>) + each.memory_bytes();
  return total;
}

void IndexedBatch::release(std::size_t column) {
  batch_.columns[column] = {};
  starts_[column] = {};
}

ColumnGather::ColumnGather(std::span<const IndexedBatch> batches, std::size_t column) : sources_(batches.size()) {
  const Column* from = nullptr;
  for (std::size_t i = 0; i < batches.size(); ++i) {
    if (batches[i].batch().rows() == 0) continue;
    from = &batches[i].batch().columns[column];
    sources_[i] = {from->bytes.data(), from->ends.data(), from->definitions.data(), from->repetitions.data(),
                   batches[i].starts(column)};
    dense_ &= !sources_[i].starts;
  }
  FIRN_ASSERT(from != nullptr);
  model_ = from->empty_copy();
}

// Short loops without branches let the cache misses overlap.
Column ColumnGather::copy(std::span<const RowRef> rows) const {
  Column to = model_.empty_copy();
  if (dense_) {
    to.definitions.append(rows.size(), to.definition_max);
    copy_values(rows, to);
  } else if (to.repeated) {
    copy_repeated(rows, to);
  } else {
    copy_values(copy_definitions(rows, to), to);
  }
  return to;
}

void ColumnGather::copy_repeated(std::span<const RowRef> rows, Column& to) const {
  std::size_t level_count = 0, value_count = 0;
  for (const auto [source, row] : rows) {
    const Arrays& from = sources_[source];
    const Position first = from.starts[row], last = from.starts[row + 1];
    level_count += last.level - first.level;
    value_count += last.value - first.value;
    prefetch_after(from.starts + row);
    prefetch_after(from.bytes + std::size_t{first.value} * to.width);
    prefetch_after(from.definitions + first.level);
    prefetch_after(from.repetitions + first.level);
  }
  std::int16_t *definitions = to.definitions.extend(level_count), *repetitions = to.repetitions.extend(level_count);
  const std::size_t width = to.width;
  char* bytes = to.bytes.extend(value_count * width);
  PaddedArray<RowRef> values(width == 0 ? value_count : 0);
  RowRef* value = values.data();
  for (const auto [source, row] : rows) {
    const Arrays& from = sources_[source];
    const Position first = from.starts[row], last = from.starts[row + 1];
    definitions = copy_padded(from.definitions + first.level, last.level - first.level, definitions);
    repetitions = copy_padded(from.repetitions + first.level, last.level - first.level, repetitions);
    const std::uint32_t count = last.value - first.value;
    if (width != 0) {
      bytes = copy_padded(from.bytes + first.value * width, count * width, bytes);
      continue;
    }
    constexpr std::uint32_t kAlways = kPaddingBytes / sizeof(RowRef);
    for (std::uint32_t i = 0; i < kAlways; ++i) value[i] = {source, first.value + i};
    for (std::uint32_t i = kAlways; i < count; ++i) value[i] = {source, first.value + i};
    value += count;
  }
  if (width == 0) copy_values(values, to);
}

PaddedArray<RowRef> ColumnGather::copy_definitions(std::span<const RowRef> rows, Column& to) const {
  PaddedArray<RowRef> values(rows.size());
  std::int16_t* const definitions = to.definitions.extend(rows.size());
  const std::int16_t present = to.definition_max;
  for (std::size_t i = 0; i < rows.size(); ++i) {
    const auto [source, row] = rows[i];
    const Arrays& from = sources_[source];
    definitions[i] = from.starts ? from.definitions[row] : present;
    values[i] = {source, from.starts ? from.starts[row].value : row};
  }
  std::size_t count = 0;
  for (std::size_t i = 0; i < rows.size(); ++i) {
    values[count] = values[i];
    count += definitions[i] == present;
  }
  values.truncate(count);
  return values;
}

template <class Word>
void ColumnGather::copy_words(std::span<const RowRef> values, Column& to) const {
  auto* out = reinterpret_cast<Word*>(to.bytes.extend(values.size() * sizeof(Word)));
  for (const auto [source, index] : values) {
    const Word* const word = reinterpret_cast<const Word*>(sources_[source].bytes) + index;
    *out++ = *word;
    prefetch_after(word);
  }
}

void ColumnGather::copy_values(std::span<const RowRef> values, Column& to) const {
  const std::uint32_t width = to.width;
  if (width == 8) return copy_words<std::uint64_t>(values, to);
  if (width == 4) return copy_words<std::uint32_t>(values, to);
  PaddedArray<std::string_view> found(values.size());
  std::uint32_t* const ends = width == 0 ? to.ends.extend(values.size()) : nullptr;
  std::uint32_t total = 0;
  for (std::size_t i = 0; i < values.size(); ++i) {
    const auto [source, index] = values[i];
    const Arrays& from = sources_[source];
    const std::uint32_t start = width != 0 || index == 0 ? index * width : from.ends[index - 1];
    const std::uint32_t size = width != 0 ? width : from.ends[index] - start;
    found[i] = {from.bytes + start, size};
    prefetch_after(from.bytes + start);
    total += size;
    if (width == 0) ends[i] = total;
  }
  char* out = to.bytes.extend(total);
  for (const std::string_view value : found) out = copy_padded(value.data(), value.size(), out);
}

std::vector<std::int64_t> gather_origins(std::span<const IndexedBatch> batches, std::span<const RowRef> rows) {
  std::vector<std::int64_t> origins(rows.size());
  std::ranges::transform(rows, origins.begin(), [&](RowRef at) { return batches[at.source].batch().origins[at.row]; });
  return origins;
}

Batch gather(std::span<const IndexedBatch> batches, std::span<const RowRef> rows, std::size_t columns) {
  Batch result{.origins = gather_origins(batches, rows)};
  result.columns.reserve(columns);
  for (std::size_t i = 0; i < columns; ++i) result.columns.push_back(ColumnGather(batches, i).copy(rows));
  return result;
}

Batch gather(Batch batch, std::span<const RowRef> rows) {
  const IndexedBatch indexed(std::move(batch));
  return gather({&indexed, 1}, rows, indexed.batch().columns.size());
}

}  // namespace firn::iceberg::worker::rewriting
