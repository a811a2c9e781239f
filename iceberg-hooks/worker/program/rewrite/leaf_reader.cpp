#include "leaf_reader.h"

#include <parquet/metadata.h>

#include <algorithm>
#include <cstring>
#include <span>
#include <utility>

#include "physical_type.h"
#include "values.h"

namespace firn::iceberg::worker::rewriting {
namespace {

using arrow::Status;
using Physical = parquet::Type;

constexpr std::int64_t kLevelsPerStep = 1024;
/// A row is copied several times on its way to the output.
constexpr std::size_t kCellBytesMax = 32 << 20;
constexpr std::string_view kRequired = "is required but has no value in some rows";

/// Copies `Step` to 4 * `Step` bytes in four moves that may overlap.
template <std::size_t Step>
void copy_in_steps(const std::uint8_t* from, std::size_t size, char* to) {
  for (const std::size_t at :
       {std::size_t{0}, std::min(Step, size - Step), std::min(2 * Step, size - Step), size - Step}) {
    std::memcpy(to + at, from + at, Step);
  }
}

/// As memcpy, with fewer branches on the length. Arrow's buffers have no padding to read beyond a value.
void copy_value(const std::uint8_t* from, std::size_t size, char* to) {
  if (size >= 4 && size < 16) return copy_in_steps<4>(from, size, to);
  if (size >= 16 && size <= 64) return copy_in_steps<16>(from, size, to);
  if (size >= 1 && size < 4) return copy_in_steps<1>(from, size, to);
  if (size > 0) std::memcpy(to, from, size);
}

}  // namespace

LeafReader::LeafReader(const Leaf& leaf, const LeafSource& source, parquet::RowGroupReader& group)
    : leaf_(leaf), source_(source), group_(group), levels_(group.metadata()->num_rows()), buffer_(Column::of(leaf)) {
  if (source.column >= 0) {
    const parquet::ColumnDescriptor& column = *group.metadata()->schema()->Column(source.column);
    physical_ = column.physical_type();
    physical_width_ =
        physical_ == Physical::FIXED_LEN_BYTE_ARRAY ? column.type_length() : parquet::GetTypeByteSize(physical_);
    levels_ = group.metadata()->ColumnChunk(source.column)->num_values();
  }
  levels_left_ = levels_;
  for (int level = 0; level < std::ssize(source.definitions); ++level)
    same_levels_ &= source.definitions[level] == level;
  const auto step = static_cast<std::size_t>(std::clamp<std::int64_t>(levels_left_, 1, kLevelsPerStep));
  definitions_.resize(step);
  repetitions_.resize(step);
  if (source.column >= 0) values_.resize(step);
}

arrow::Result<std::size_t> LeafReader::fill(std::size_t rows, std::size_t bytes) {
  while (complete_rows() == 0 || (complete_rows() < rows && buffer_.size_bytes() < bytes)) {
    if (next_.level == end_.level) {
      if (levels_left_ <= 0 && reader_ && reader_->HasNext()) return invalid("has more values than the footer says");
      if (levels_left_ <= 0) break;
      if (!reader_ && source_.column >= 0) ARROW_RETURN_NOT_OK(resume());
      ARROW_RETURN_NOT_OK(decode(buffer_.repeated ? kLevelsPerStep : rows - complete_rows()));
    }
    ARROW_RETURN_NOT_OK(can_copy(bytes) ? copy_decoded() : convert_decoded(bytes));
    if (buffer_.size_bytes() > bytes + kCellBytesMax) return invalid("has more than 32 MiB in one row");
  }
  return complete_rows();
}

Column LeafReader::take(std::size_t rows) {
  started_rows_ -= rows;
  return buffer_.take_rows(rows);
}

void LeafReader::suspend() {
  levels_left_ += end_.level - next_.level;
  next_ = end_ = {};
  reader_.reset();
}

Status LeafReader::resume() {
  reader_ = group_.Column(source_.column);
  const std::int64_t consumed = levels_ - levels_left_;
  std::int64_t skipped = 0;
  if (consumed > 0) {
    visit_physical(physical_, [&]<class T>(T*) {
      skipped = static_cast<parquet::TypedColumnReader<T>&>(*reader_).Skip(consumed);
    });
  }
  return skipped == consumed ? Status::OK() : invalid("is malformed");
}

std::size_t LeafReader::complete_rows() const {
  const bool may_continue = buffer_.repeated && started_rows_ > 0 && (levels_left_ > 0 || next_.level < end_.level);
  return started_rows_ - may_continue;
}

Status LeafReader::decode(std::size_t levels) {
  std::int64_t count = std::min<std::int64_t>(levels_left_, std::min(levels, definitions_.size())), values = 0;
  if (reader_) {
    const std::int16_t highest = reader_->descr()->max_definition_level();
    std::int16_t* definitions = highest > 0 ? definitions_.data() : nullptr;
    std::int16_t* repetitions = reader_->descr()->max_repetition_level() > 0 ? repetitions_.data() : nullptr;
    visit_physical(physical_, [&]<class T>(T*) {
      count = static_cast<parquet::TypedColumnReader<T>&>(*reader_).ReadBatch(
          count, definitions, repetitions, reinterpret_cast<typename T::c_type*>(values_.data()), &values);
    });
    if (count <= 0) return invalid("has fewer values than the footer says");
    const auto decoded = std::span(definitions_).first(count);
    const auto [low, high] = extremes_of<std::int16_t>(decoded);
    if (low < 0 || high > highest || std::cmp_not_equal(count_level(decoded, highest), values))
      return invalid("is malformed");
  }
  decoded_bytes_ = physical_ == Physical::BYTE_ARRAY ? 0 : values * physical_width_;
  if (physical_ == Physical::BYTE_ARRAY) {
    for (const parquet::ByteArray& value : std::span(values_).first(values)) decoded_bytes_ += value.len;
  }
  levels_left_ -= count;
  next_ = {};
  end_ = {static_cast<std::uint32_t>(count), static_cast<std::uint32_t>(values)};
  return Status::OK();
}

std::string_view LeafReader::decoded_value(std::size_t index) const {
  if (physical_ == Physical::BYTE_ARRAY) return {reinterpret_cast<const char*>(values_[index].ptr), values_[index].len};
  if (physical_ == Physical::FIXED_LEN_BYTE_ARRAY) {
    return {reinterpret_cast<const char*>(reinterpret_cast<const parquet::FLBA*>(values_.data())[index].ptr),
            physical_width_};
  }
  return {reinterpret_cast<const char*>(values_.data()) + index * physical_width_, physical_width_};
}

bool LeafReader::can_copy(std::size_t bytes) const {
  return source_.conversion && next_.level == 0 && decoded_bytes_ <= 2 * bytes;
}

/// The fast path: takes all decoded levels, and then all values.
Status LeafReader::copy_decoded() {
  const auto levels = std::span(definitions_).first(end_.level);
  if (same_levels_) {
    buffer_.definitions.append(levels);
  } else {
    const std::span added(buffer_.definitions.extend(levels.size()), levels.size());
    std::ranges::transform(levels, added.begin(), [&](std::int16_t level) { return source_.definitions[level]; });
    if (count_level(added, LeafSource::kNotAllowed) > 0) return invalid(kRequired);
  }
  const auto repetitions = std::span(repetitions_).first(end_.level);
  if (buffer_.repeated) {
    if (!repeats_only_existing_lists()) return invalid("is malformed");
    buffer_.repetitions.append(repetitions);
  }
  previous_definition_ = levels.back();
  started_rows_ += buffer_.repeated ? count_level(repetitions, 0) : levels.size();
  next_ = end_;
  return copy_values() ? Status::OK() : inexact();
}

bool LeafReader::repeats_only_existing_lists() const {
  const auto [low, high] = extremes_of(std::span(repetitions_).first(end_.level));
  if (low < 0 || high >= std::ssize(source_.repeats_from)) return false;
  std::uint16_t wrong = 0;
  for (std::int16_t depth = 1; depth <= high; ++depth) {
    const std::int16_t needed = source_.repeats_from[depth];
    wrong |= repetitions_[0] == depth && std::min(definitions_[0], previous_definition_) < needed;
    for (std::size_t i = 1; i < end_.level; ++i) {
      const std::int16_t defined = std::min(definitions_[i], definitions_[i - 1]);
      wrong |= repetitions_[i] == depth && defined < needed;
    }
  }
  return wrong == 0;
}

bool LeafReader::copy_values() {
  const Conversion& conversion = *source_.conversion;
  if (physical_ != Physical::BYTE_ARRAY && physical_ != Physical::FIXED_LEN_BYTE_ARRAY) {
    const std::string_view values(reinterpret_cast<const char*>(values_.data()), decoded_bytes_);
    return conversion.apply_all(leaf_.type, values, physical_width_, buffer_.bytes);
  }
  if (physical_ == Physical::BYTE_ARRAY && buffer_.width == 0) {
    auto filled = static_cast<std::uint32_t>(buffer_.bytes.size());
    char* const bytes = buffer_.bytes.extend(decoded_bytes_) - filled;
    std::uint32_t* ends = buffer_.ends.extend(end_.value);
    for (const parquet::ByteArray value : std::span(values_).first(end_.value)) {
      copy_value(value.ptr, value.len, bytes + filled);
      *ends++ = filled += value.len;
    }
    return true;
  }
  for (std::size_t i = 0; i < end_.value; ++i) {
    if (!conversion.apply(leaf_.type, decoded_value(i), buffer_.bytes)) return false;
    buffer_.end_value();
  }
  return true;
}

/// Stops early once the buffer has `bytes` of values, because a small dictionary page can expand without bound.
Status LeafReader::convert_decoded(std::size_t bytes) {
  while (next_.level < end_.level) {
    const std::int16_t stored = definitions_[next_.level], repetition = repetitions_[next_.level];
    ++next_.level;
    if (static_cast<std::size_t>(repetition) >= source_.repeats_from.size())
      continue;  // A list that the leaf is not in.
    if (repetition > 0 && std::min(stored, previous_definition_) < source_.repeats_from[repetition]) {
      return invalid("is malformed");
    }
    previous_definition_ = stored;
    const std::int16_t definition = source_.definitions[stored];
    if (definition == LeafSource::kNotAllowed) return invalid(kRequired);
    started_rows_ += repetition == 0;
    buffer_.definitions.push_back(definition);
    if (buffer_.repeated) buffer_.repetitions.push_back(repetition);
    if (definition != buffer_.definition_max) continue;
    if (!source_.conversion) {
      buffer_.bytes.append(source_.constant);
    } else if (!source_.conversion->apply(leaf_.type, decoded_value(next_.value++), buffer_.bytes)) {
      return inexact();
    }
    buffer_.end_value();
    if (buffer_.bytes.size() >= bytes) break;
  }
  return Status::OK();
}

Status LeafReader::inexact() const {
  return invalid("has a value that " + leaf_.type.name + " cannot represent exactly");
}

Status LeafReader::invalid(std::string_view problem) const {
  return Status::Invalid("column '", leaf_.name, "' ", problem);
}

}  // namespace firn::iceberg::worker::rewriting
