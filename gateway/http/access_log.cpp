#include "http/access_log.h"

#include <fmt/format.h>

#include <iterator>

#include "firn/base/try.h"

namespace firn::gateway {

void append_json_line(std::string& out, const AccessLog::Line& line) {
  begin_json_line(out, line.time);
  append_json_text(out, "request_id", line.request_id);
  append_json_text(out, "peer", line.peer);
  append_json_text(out, "operation", line.operation);
  append_json_text(out, "method", line.method);
  append_json_text(out, "path", line.raw_path);
  append_json_text(out, "access_key", line.access_key);
  fmt::format_to(std::back_inserter(out),
                 ",\"status\":{},\"received_bytes\":{},\"sent_bytes\":{},\"duration_us\":{}}}\n", line.status,
                 line.received_bytes, line.sent_bytes,
                 std::chrono::duration_cast<std::chrono::microseconds>(line.duration).count());
}

Result<std::unique_ptr<AccessLog>> AccessLog::open(const std::string& path, MetricRegistry& registry) {
  Counter& dropped =
      registry.counter("firn_access_log_dropped_total", "Access log lines dropped because the writer fell behind");
  TRY_LET(auto file, LineLog::open({path, "access log", kPendingBytesMax}, dropped));
  return std::unique_ptr<AccessLog>(new AccessLog(std::move(file)));
}

void AccessLog::write(const Line& line) {
  thread_local std::string text;
  text.clear();
  append_json_line(text, line);
  file_->write(text);
}

}  // namespace firn::gateway
