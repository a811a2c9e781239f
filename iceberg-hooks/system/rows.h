#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "firn/base/clock.h"

namespace firn::iceberg::system {

inline constexpr std::int64_t kMillisecondsPerDay = 86'400'000;
/// The rows of one data file, before they are compressed: some 25,000.
inline constexpr std::size_t kFileRowBytes = 8 << 20;

/// Encoded rows (row_encoding.h) in chunks, so that adding one never moves the others.
struct Rows {
  static constexpr std::size_t kChunkBytes = 64 << 10;
  /// Rows of one partition. Stored by position in an AuditSpool.
  struct Chunk {
    std::int64_t day = 0, rows = 0;
    std::string bytes = {};
  };
  std::vector<Chunk> chunks;

  /// The memory that `add` would allocate.
  std::size_t growth(UnixMs time, std::string_view row) const {
    const bool fits = !chunks.empty() && chunks.back().day == time / kMillisecondsPerDay &&
                      chunks.back().bytes.size() + row.size() <= kChunkBytes;
    return fits ? 0 : std::max(kChunkBytes, row.size());
  }

  void add(UnixMs time, std::string_view row) {
    if (const std::size_t bytes = growth(time, row); bytes > 0) {
      chunks.push_back({.day = time / kMillisecondsPerDay});
      chunks.back().bytes.reserve(bytes);
    }
    chunks.back().bytes.append(row);
    ++chunks.back().rows;
  }

  /// The sum of the growths.
  std::size_t memory_bytes() const {
    std::size_t total = 0;
    for (const Chunk& chunk : chunks) total += std::max(kChunkBytes, chunk.bytes.size());
    return total;
  }

  std::uint64_t count() const {
    std::uint64_t total = 0;
    for (const Chunk& chunk : chunks) total += static_cast<std::uint64_t>(chunk.rows);
    return total;
  }
};

}  // namespace firn::iceberg::system
