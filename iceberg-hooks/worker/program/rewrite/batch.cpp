#include "batch.h"

#include <algorithm>
#include <limits>
#include <utility>

namespace firn::iceberg::worker::rewriting {

std::size_t count_level(std::span<const std::int16_t> levels, std::int16_t level) {
  std::size_t total = 0;
  while (!levels.empty()) {
    const auto part = levels.first(std::min<std::size_t>(levels.size(), std::numeric_limits<std::uint16_t>::max()));
    std::uint16_t count = 0;
    for (const std::int16_t each : part) count += each == level;
    total += count;
    levels = levels.subspan(part.size());
  }
  return total;
}

std::size_t Column::memory_bytes() const {
  return sizeof(Column) + bytes.memory_bytes() + ends.memory_bytes() + definitions.memory_bytes() +
         repetitions.memory_bytes();
}

Position Column::skip_rows(Position from, std::size_t rows) const {
  const std::size_t levels = definitions.size();
  std::size_t level = from.level;
  while (rows > 0 && level < levels) {
    const std::size_t step = std::min(rows, levels - level);  // A row has at least one level.
    rows -= repeated ? count_level(std::span(repetitions).subspan(level, step), 0) : step;
    level += step;
  }
  while (repeated && level < levels && repetitions[level] != 0) ++level;
  if (level == levels) return end();
  const std::size_t skipped =
      count_level(std::span(definitions).subspan(from.level, level - from.level), definition_max);
  return {static_cast<std::uint32_t>(level), static_cast<std::uint32_t>(from.value + skipped)};
}

void Column::append(const Column& from, Position first, Position last) {
  definitions.append(std::span(from.definitions).subspan(first.level, last.level - first.level));
  if (repeated) repetitions.append(std::span(from.repetitions).subspan(first.level, last.level - first.level));
  const std::size_t start = from.offset(first.value);
  if (width == 0) {
    const auto added = std::span(from.ends).subspan(first.value, last.value - first.value);
    const auto shift = static_cast<std::uint32_t>(bytes.size() - start);
    std::ranges::transform(added, ends.extend(added.size()), [shift](std::uint32_t each) { return each + shift; });
  }
  bytes.append(std::span(from.bytes).subspan(start, from.offset(last.value) - start));
}

void Column::truncate(Position last) {
  bytes.truncate(offset(last.value));
  ends.truncate(last.value);
  definitions.truncate(last.level);
  repetitions.truncate(last.level);
}

void Column::shrink_to_fit() {
  bytes.shrink_to_fit();
  ends.shrink_to_fit();
  definitions.shrink_to_fit();
  repetitions.shrink_to_fit();
}

Column Column::take_rows(std::size_t rows) {
  Column taken = std::exchange(*this, empty_copy());
  const Position split = taken.skip_rows({}, rows);
  // The next rows are probably like these.
  constexpr std::size_t kReservedBytesMax = 1 << 20;
  bytes.reserve(std::min(taken.bytes.size(), kReservedBytesMax));
  ends.reserve(taken.ends.size());
  definitions.reserve(taken.definitions.size());
  repetitions.reserve(taken.repetitions.size());
  append(taken, split, taken.end());
  taken.truncate(split);
  if (size_bytes() > taken.size_bytes()) taken.shrink_to_fit();
  return taken;
}

std::size_t Batch::memory_bytes() const {
  std::size_t total = sizeof(std::int64_t) * origins.capacity();
  for (const Column& column : columns) total += column.memory_bytes();
  return total;
}

}  // namespace firn::iceberg::worker::rewriting
