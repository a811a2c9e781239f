#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <mutex>
#include <optional>
#include <string>
#include <utility>

#include "firn/base/ids.h"

namespace firn {

/// Rate-limits the logging of rejections. A rejected node retries several times a second, and the clients of a full
/// store thousands of times.
///
/// Threads: any. Memory: `kLinesMax` kinds. While as many were logged within `kPause`, no other is: a caller without
/// the key may claim to be any node.
class RefusalLog {
 public:
  using Time = std::chrono::steady_clock::time_point;
  static constexpr std::chrono::minutes kPause{1};
  static constexpr std::size_t kLinesMax = 100;

  /// Nothing when one of this kind was logged less than `kPause` ago. Else the caller logs this one, and how many were
  /// left out since that one.
  std::optional<std::uint64_t> due(const std::string& kind, Time now) {
    const std::lock_guard lock(mutex_);
    if (const auto found = logged_.find(kind); found != logged_.end()) {
      Line& last = found->second;
      if (now - last.at < kPause) {
        ++last.left_out;
        return std::nullopt;
      }
      return std::exchange(last, Line{now}).left_out;
    }
    if (logged_.size() >= kLinesMax) {
      std::erase_if(logged_, [now](const auto& line) { return now - line.second.at >= kPause; });
    }
    if (logged_.size() >= kLinesMax) return std::nullopt;
    logged_.emplace(kind, Line{now});
    return 0;
  }
  /// Like `due`, for the rejection of a node, without the count.
  bool is_due(NodeId node, const std::string& reason, Time now) {
    return due(std::to_string(node.value) + " " + reason, now).has_value();
  }

 private:
  struct Line {
    Time at;
    std::uint64_t left_out = 0;
  };
  std::mutex mutex_;
  std::map<std::string, Line> logged_;  // Guarded by mutex_. The last of each kind.
};

}  // namespace firn
