#include "row_digest.h"

#define XXH_INLINE_ALL
#include <xxhash.h>

#include <span>
#include <utility>

#include "values.h"

namespace firn::iceberg::worker::rewriting {
namespace {

using RowHashes = PaddedArray<std::uint64_t>;

/// A bijection of `state` for each `input`, and of `input` for each `state`.
std::uint64_t mix(std::uint64_t state, std::uint64_t input) {
  state = (state ^ input) * 0x9E3779B97F4A7C15;
  return state ^ (state >> 29);
}

/// Mixes each level and its value into the hash of its row. `words` is padded, and has one element for each value.
template <class Word>
void mix_column(const Column& column, const Word* words, RowHashes& hashes) {
  if (column.is_dense()) {                             // The loop below gives the same result.
#pragma clang loop vectorize(disable) unroll_count(4)  // SSE cannot multiply 64 bits.
    for (std::uint64_t& hash : hashes) hash = mix(hash, *words++);
    return;
  }
  static constexpr Word kNoValue = 0;
  if (!words) words = &kNoValue;
  const RowHashes before = std::exchange(hashes, RowHashes(hashes.size()));
  std::uint64_t hash = 0;
  for (std::size_t level = 0, levels = column.definitions.size(), started = 0; level < levels; ++level) {
    const std::uint64_t missing = column.definition_max - column.definitions[level];
    const std::uint64_t repetition = column.repeated ? column.repetitions[level] : 0;
    started += repetition == 0;
    const std::uint64_t initial = before[started - 1], word = *words;
    hash = __builtin_unpredictable(repetition == 0) ? initial : hash;
    hash =
        mix(hash + (missing | repetition << 16) * 0xC2B2AE3D27D4EB4F, __builtin_unpredictable(missing == 0) ? word : 0);
    words += missing == 0;
    hashes[started - 1] = hash;
  }
}

/// A short value and its length are their own hash. This shares no code with the writer's dictionary, whose faults the
/// digest must show.
std::uint64_t hash_value(std::string_view padded) {
  if (padded.size() >= 8) return XXH3_64bits(padded.data(), padded.size());
  const std::uint64_t end = std::uint64_t{1} << (8 * padded.size());
  return (load<std::uint64_t>(padded) & (end - 1)) | end;
}

PaddedArray<std::uint64_t> hash_values(const Column& column) {
  PaddedArray<std::uint64_t> hashes(column.values());
  std::uint64_t* out = hashes.data();
  column.for_each_value([&](std::string_view value) { *out++ = hash_value(value); });
  return hashes;
}

}  // namespace

void RowDigest::add(const Batch& batch) {
  RowHashes hashes(batch.rows());
  for (std::size_t row = 0; row < batch.rows(); ++row) hashes[row] = mix(1, batch.origins[row]);
  for (const Column& column : batch.columns) {
    if (column.width == 8) {
      mix_column(column, column.as<std::uint64_t>().data(), hashes);
    } else if (column.width == 4) {
      mix_column(column, column.as<std::uint32_t>().data(), hashes);
    } else {
      mix_column(column, hash_values(column).data(), hashes);
    }
  }
  std::uint64_t added = 0;
#pragma clang loop vectorize(disable)
  for (const std::uint64_t hash : hashes) added += mix(mix(hash, 0), 0);
  sum += added;
  rows += static_cast<std::int64_t>(batch.rows());
}

}  // namespace firn::iceberg::worker::rewriting
