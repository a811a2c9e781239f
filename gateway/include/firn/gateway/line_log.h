#pragma once

#include <condition_variable>
#include <cstddef>
#include <memory>
#include <mutex>
#include <string>
#include <string_view>
#include <thread>

#include "firn/base/clock.h"
#include "firn/base/metrics.h"
#include "firn/base/result.h"

namespace firn::gateway {

/// A file of lines, written behind its callers by a thread of its own. Lines are not fsynced.
///
/// Threads: any; no call waits for the disk.
/// Memory: twice `pending_bytes_max`. Lines beyond it, and lines that cannot be written, are dropped and counted.
class LineLog {
 public:
  struct Options {
    std::string path;  ///< "-" is standard output. A file is appended to, and created if it is missing.
    std::string name;  ///< For error messages: "access log".
    std::size_t pending_bytes_max = 0;
  };
  static Result<std::unique_ptr<LineLog>> open(Options options, Counter& dropped);
  /// Writes the pending lines first.
  ~LineLog();
  LineLog(const LineLog&) = delete;
  LineLog& operator=(const LineLog&) = delete;

  /// `line` ends with a newline.
  void write(std::string_view line);
  /// Continues in the file that has the path now, after a rotation. If that fails, it continues in the old file.
  void reopen();

 private:
  LineLog(Options options, int descriptor, Counter& dropped);
  void run();
  void replace_file();
  bool has_file() const { return options_.path != "-"; }

  const Options options_;
  int descriptor_;  // Owned by the writer while it runs.
  Counter& dropped_;
  std::mutex mutex_;
  std::condition_variable wake_;
  std::string pending_;
  bool stopping_ = false;
  bool reopening_ = false;
  std::thread writer_;
};

/// Begins a JSON object with its member "time".
void begin_json_line(std::string& out, UnixMs time);
/// Appends a comma and a member, with at most 4 KiB of `value`. Text that is not UTF-8 is read as Latin-1.
void append_json_text(std::string& out, std::string_view name, std::string_view value);

}  // namespace firn::gateway
