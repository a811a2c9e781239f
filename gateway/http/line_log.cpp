#include "firn/gateway/line_log.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <signal.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <cstdint>
#include <cstring>
#include <iterator>
#include <utility>

#include "firn/base/log.h"
#include "firn/base/terminal_text.h"
#include "firn/objects/names.h"

namespace firn::gateway {
namespace {

void append_escaped(std::string& out, std::string_view text) {
  const bool is_utf8 = objects::is_utf8(text);
  const std::size_t start = out.size();
  for (const char c : text) {
    const auto byte = static_cast<unsigned char>(c);
    if (c == '"' || c == '\\') {
      out.push_back('\\');
      out.push_back(c);
    } else if (byte < 0x20 || byte == 0x7F || (byte > 0x7F && !is_utf8)) {
      fmt::format_to(std::back_inserter(out), "\\u{:04x}", static_cast<unsigned>(byte));
    } else {
      out.push_back(c);
    }
  }
  if (is_utf8 && std::ranges::any_of(text, [](unsigned char byte) { return byte > 0x7F; })) {
    out.replace(start, std::string::npos, escape_terminal_controls(std::string_view(out).substr(start)));
  }
}

/// The longest valid object path has 3,137 bytes with its key percent-encoded. Longer ones are rejected.
constexpr std::size_t kFieldBytesMax = 4096;

/// Returns -1 and sets errno on failure.
int open_file(const std::string& path) {
  constexpr mode_t kOwnerAndGroup = 0640;
  return ::open(path.c_str(), O_WRONLY | O_APPEND | O_CREAT | O_CLOEXEC, kOwnerAndGroup);
}

/// Returns the part that could not be written.
std::string_view write_all(int descriptor, std::string_view text) {
  while (!text.empty()) {
    const ssize_t written = ::write(descriptor, text.data(), text.size());
    if (written < 0 && errno == EINTR) continue;
    if (written <= 0) break;
    text.remove_prefix(static_cast<std::size_t>(written));
  }
  return text;
}

}  // namespace

void begin_json_line(std::string& out, UnixMs time) {
  using namespace std::chrono;
  const sys_time<milliseconds> moment{milliseconds{time}};
  const sys_days day = floor<days>(moment);
  const year_month_day date{day};
  const hh_mm_ss clock{moment - day};
  fmt::format_to(std::back_inserter(out), "{{\"time\":\"{:04}-{:02}-{:02}T{:02}:{:02}:{:02}.{:03}Z\"",
                 static_cast<int>(date.year()), static_cast<unsigned>(date.month()), static_cast<unsigned>(date.day()),
                 clock.hours().count(), clock.minutes().count(), clock.seconds().count(), clock.subseconds().count());
}

void append_json_text(std::string& out, std::string_view name, std::string_view value) {
  out.append(",\"").append(name).append("\":\"");
  append_escaped(out, value.substr(0, kFieldBytesMax));
  out.push_back('"');
}

Result<std::unique_ptr<LineLog>> LineLog::open(Options options, Counter& dropped) {
  const int descriptor = options.path == "-" ? STDOUT_FILENO : open_file(options.path);
  if (descriptor < 0) return error(Errc::io_error, options.name + " " + options.path + ": " + std::strerror(errno));
  return std::unique_ptr<LineLog>(new LineLog(std::move(options), descriptor, dropped));
}

LineLog::LineLog(Options options, int descriptor, Counter& dropped)
    : options_(std::move(options)), descriptor_(descriptor), dropped_(dropped), writer_([this] { run(); }) {}

LineLog::~LineLog() {
  {
    const std::lock_guard lock(mutex_);
    stopping_ = true;
  }
  wake_.notify_one();
  writer_.join();
  if (has_file()) ::close(descriptor_);
}

void LineLog::write(std::string_view line) {
  bool was_empty = false;
  {
    const std::lock_guard lock(mutex_);
    if (pending_.size() + line.size() > options_.pending_bytes_max) {
      dropped_.add();
      return;
    }
    was_empty = pending_.empty();
    pending_ += line;
  }
  if (was_empty) wake_.notify_one();
}

void LineLog::reopen() {
  if (!has_file()) return;
  {
    const std::lock_guard lock(mutex_);
    reopening_ = true;
  }
  wake_.notify_one();
}

void LineLog::replace_file() {
  const int opened = open_file(options_.path);
  if (opened < 0) {
    log::error("cannot reopen the {} {}: {}; still writing to the old file", options_.name, options_.path,
               std::strerror(errno));
    return;
  }
  ::close(descriptor_);
  descriptor_ = opened;
}

void LineLog::run() {
  // Standard output may be a broken pipe. Report that as an error instead of dying.
  sigset_t broken_pipe;
  sigemptyset(&broken_pipe);
  sigaddset(&broken_pipe, SIGPIPE);
  pthread_sigmask(SIG_BLOCK, &broken_pipe, nullptr);
  std::string taken;
  bool failed = false;
  std::unique_lock lock(mutex_);
  for (;;) {
    wake_.wait(lock, [this] { return stopping_ || reopening_ || !pending_.empty(); });
    if (stopping_ && pending_.empty()) return;
    const bool reopening = std::exchange(reopening_, false);
    taken.swap(pending_);
    lock.unlock();
    if (reopening) replace_file();
    const std::string_view rest = write_all(descriptor_, taken);
    if (!rest.empty() && !failed) log::error("cannot write the {}: {}", options_.name, std::strerror(errno));
    failed = !rest.empty();
    if (failed) dropped_.add(static_cast<std::uint64_t>(std::ranges::count(rest, '\n')));
    taken.clear();
    lock.lock();
  }
}

}  // namespace firn::gateway
