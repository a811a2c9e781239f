#pragma once

#include <array>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "firn/base/result.h"

namespace firn::metadata {

/// The families of rows. The numbers seed row checksums: append only.
enum class Family : std::uint8_t { current, uploads, inline_bodies, extents, degraded, freed, buckets, config };
inline constexpr std::size_t kFamilies = 8;

/// Iterates over the rows of one family in key order. Stops at the scan's bound, or at an error that `status` reports.
class Cursor {
 public:
  virtual ~Cursor() = default;
  virtual bool valid() const = 0;
  virtual std::string_view key() const = 0;
  virtual std::string_view value() const = 0;
  virtual void next() = 0;
  /// Moves to the first row at or after `key`, within the scan's upper bound.
  virtual void seek(std::string_view key) = 0;
  virtual Result<> status() const = 0;
};

/// The state as apply and queries read it: RocksDB, or an ordered map in tests and simulation.
class Reader {
 public:
  virtual ~Reader() = default;
  /// Whether there is such a row, and its bytes in `value`.
  virtual Result<bool> get(Family family, std::string_view key, std::string& value) const = 0;
  /// Rows with from <= key < to; an empty `to` is no bound.
  virtual std::unique_ptr<Cursor> scan(Family family, std::string_view from, std::string_view to) const = 0;

  using Read = std::function<void(const Reader&)>;
  /// Prefetches the rows that these reads touch. An on-disk state runs them in parallel threads, unless they need no
  /// disk I/O. Other implementations may ignore them.
  virtual void read_ahead(const std::vector<Read>&) const {}
};

/// A state that can be changed. `put` and `erase` take effect at once for the reads that follow.
class KeyValues : public Reader {
 public:
  virtual void put(Family family, std::string_view key, std::string value) = 0;
  virtual void erase(Family family, std::string_view key) = 0;
};

/// The first key after all keys with `prefix`. Empty if there is none.
std::string end_of_prefix(std::string_view prefix);
/// All rows whose keys begin with `prefix`; for prefixes of few rows.
Result<> erase_all(KeyValues& state, Family family, std::string_view prefix);

}  // namespace firn::metadata
