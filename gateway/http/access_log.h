#pragma once

#include <chrono>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "firn/base/clock.h"
#include "firn/base/metrics.h"
#include "firn/base/result.h"
#include "firn/gateway/line_log.h"

namespace firn::gateway {

/// One JSON object per request and line, written behind the requests by a thread of its own.
///
/// Threads: `write` from any io thread, `reopen` from any thread; they never wait for the disk.
/// Memory: kPendingBytesMax; lines that come faster than the file takes them are dropped and counted.
class AccessLog {
 public:
  /// "-" is standard output. The file is appended to, and made when absent.
  static Result<std::unique_ptr<AccessLog>> open(const std::string& path, MetricRegistry& registry);

  struct Line {
    UnixMs time = 0;
    std::string_view request_id;
    std::string_view peer;
    std::string_view operation;
    std::string_view method;
    std::string_view raw_path;  ///< Without the query: it may hold a signature.
    std::string_view access_key;
    unsigned status = 0;
    std::uint64_t received_bytes = 0;
    std::uint64_t sent_bytes = 0;
    std::chrono::nanoseconds duration{0};
  };
  void write(const Line& line);
  /// Reopens the path for log rotation, creating the file if needed. On failure, logs the error and keeps writing to
  /// the old file. Has no effect on standard output.
  void reopen() { file_->reopen(); }

  /// Some 4,000 lines: a second of a busy server, while a log disk stalls.
  static constexpr std::size_t kPendingBytesMax = 1024 * 1024;

 private:
  explicit AccessLog(std::unique_ptr<LineLog> file) : file_(std::move(file)) {}

  const std::unique_ptr<LineLog> file_;
};

/// The line's text, with its newline.
void append_json_line(std::string& out, const AccessLog::Line& line);

}  // namespace firn::gateway
