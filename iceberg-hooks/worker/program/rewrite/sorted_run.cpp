#include "sorted_run.h"

#include <algorithm>
#include <cstdint>
#include <numeric>
#include <string_view>
#include <utility>

#include "values.h"

namespace firn::iceberg::worker::rewriting {
namespace {

/// Calls `visit` with each array of the batch.
template <class Visit>
void for_each_array(Batch& batch, const Visit& visit) {
  visit(batch.origins);
  for (Column& column : batch.columns) {
    visit(column.definitions);
    visit(column.repetitions);
    visit(column.ends);
    visit(column.bytes);
  }
}

std::uint8_t* octets(std::string& bytes) { return reinterpret_cast<std::uint8_t*>(bytes.data()); }

}  // namespace

arrow::Status SortedRun::push(Batch batch) {
  columns_.clear();
  for (Column& column : batch.columns) {
    columns_.push_back(column.empty_copy());
    std::adjacent_difference(column.ends.begin(), column.ends.end(), column.ends.begin());  // Lengths compress better.
  }
  std::string plain;
  for_each_array(batch, [&](const auto& array) {
    plain += bytes_of(array.size());
    plain.append(reinterpret_cast<const char*>(array.data()), array.size() * sizeof array[0]);
  });
  std::string compressed(codec_.MaxCompressedLen(std::ssize(plain), octets(plain)), '\0');
  ARROW_ASSIGN_OR_RAISE(const std::int64_t size,
                        codec_.Compress(std::ssize(plain), octets(plain), std::ssize(compressed), octets(compressed)));
  blocks_.push_back({compressed.substr(0, size), plain.size()});
  compressed_bytes_ += size;
  block_bytes_max_ = std::max(block_bytes_max_, plain.size());
  return arrow::Status::OK();
}

arrow::Result<Batch> SortedRun::pop() {
  Block block = std::move(blocks_.front());
  blocks_.pop_front();
  std::string plain(block.size_bytes, '\0');
  ARROW_RETURN_NOT_OK(
      codec_.Decompress(std::ssize(block.compressed), octets(block.compressed), std::ssize(plain), octets(plain)));
  Batch batch{columns_};
  std::string_view rest = plain;
  for_each_array(batch, [&](auto& array) {
    array.resize(load<std::size_t>(rest));
    rest.remove_prefix(sizeof(std::size_t));
    rest.remove_prefix(rest.copy(reinterpret_cast<char*>(array.data()), array.size() * sizeof array[0]));
  });
  for (Column& column : batch.columns) std::partial_sum(column.ends.begin(), column.ends.end(), column.ends.begin());
  return batch;
}

std::size_t SortedRun::memory_bytes() const {
  return compressed_bytes_ + 3 * block_bytes_max_;  // A decoded block, its index and its keys.
}

}  // namespace firn::iceberg::worker::rewriting
