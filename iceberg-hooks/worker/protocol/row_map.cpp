#include "firn/iceberg/row_map.h"

#include <array>
#include <limits>
#include <utility>

#include "firn/base/varint.h"

// A run is three unsigned varints: input, first row, count.
namespace firn::iceberg {
namespace {

void append_run(std::string& encoded, const RowRun& run) {
  if (run.count == 0) return;
  std::array<char, 30> bytes;  // A sort has a run for each row, and one append costs less than one for each byte.
  std::size_t size = 0;
  for (std::uint64_t value : {std::int64_t{run.input}, run.first, run.count}) {
    for (; value >= 0x80; value >>= 7) bytes[size++] = static_cast<char>(value | 0x80);
    bytes[size++] = static_cast<char>(value);
  }
  encoded.append(bytes.data(), size);
}

}  // namespace

void RowMapWriter::add(RowRun run) {
  if (run.count <= 0) return;
  if (open_.count > 0 && run.input == open_.input && run.first == open_.first + open_.count) {
    open_.count += run.count;
    return;
  }
  append_run(encoded_, open_);
  open_ = run;
}

RowMap RowMapWriter::finish() {
  append_run(encoded_, std::exchange(open_, {}));
  return RowMap{std::exchange(encoded_, {})};
}

std::optional<RowRun> RowMapReader::next() {
  constexpr std::uint64_t kRowsMax = std::uint64_t{1} << 61;  // Sums of two cannot overflow.
  std::string_view rest = rest_;
  const auto input = take_varint(rest);
  const auto first = take_varint(rest);
  const auto count = take_varint(rest);
  if (!input || !first || !count) return std::nullopt;
  if (*input > std::numeric_limits<std::uint32_t>::max() || *first > kRowsMax || *count == 0 || *count > kRowsMax) {
    return std::nullopt;
  }
  rest_ = rest;
  return RowRun{static_cast<std::uint32_t>(*input), static_cast<std::int64_t>(*first),
                static_cast<std::int64_t>(*count)};
}

[[gnu::flatten]] std::optional<std::int64_t> mapped_rows(const RowMap& map, std::span<const TaskInput> inputs) {
  RowMapReader reader(map);
  std::int64_t rows = 0;
  while (const auto run = reader.next()) {
    if (run->input >= inputs.size() || run->first + run->count > inputs[run->input].file.record_count) return {};
    if (__builtin_add_overflow(rows, run->count, &rows)) return {};
  }
  return reader.finished() ? std::optional(rows) : std::nullopt;
}

RowMap concatenated_rows(std::span<const std::int64_t> input_rows) {
  RowMapWriter writer;
  std::uint32_t input = 0;
  for (const std::int64_t rows : input_rows) writer.add({input++, 0, rows});
  return writer.finish();
}

}  // namespace firn::iceberg
