#pragma once

#include <cstdint>
#include <deque>

namespace firn::metadata {

/// Tracks the size of any suffix of a log. Sizes are recorded about every 64 KiB, and interpolated in between.
///
/// Threads: one at a time.
class LogSizes {
 public:
  /// The log has the entries after `before` up to `last`, and nothing more is known of them than their sum.
  void begin(std::uint64_t before, std::uint64_t last, std::uint64_t bytes);
  /// Counts new entries up to `last`.
  void add(std::uint64_t last, std::uint64_t bytes);
  /// Drops the entries before `first`.
  void cut_before(std::uint64_t first);

  std::uint64_t last() const { return marks_.back().index; }
  /// The total size of the entries after `index`.
  std::uint64_t after(std::uint64_t index) const;
  /// The first entry of the log's last `bytes` bytes, approximately, or of the entire log if it is smaller.
  std::uint64_t first_within(std::uint64_t bytes) const;

 private:
  /// The cumulative size up to an entry.
  struct Mark {
    std::uint64_t index = 0, bytes = 0;
  };
  std::deque<Mark> marks_{Mark{}};  ///< The first mark is for the entry before the log.
};

}  // namespace firn::metadata
