#include "progress.h"

#include <fmt/format.h>
#include <signal.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <cstdio>
#include <string_view>
#include <utility>

#include "text.h"

namespace firn::cli {
namespace {

using namespace std::chrono_literals;
using Mode = Terminal::Mode;

/// Work that ends sooner shows nothing.
constexpr auto kDelay = 500ms;
constexpr auto kFrame = 100ms;
constexpr auto kPlainInterval = 5s;
constexpr auto kRateWindow = 20s;
/// Polls are at most two seconds apart.
constexpr auto kStaleAfter = 5s;
constexpr std::size_t kBarColumns = 20;
/// A narrower terminal gets no bar, so that the numbers fit.
constexpr std::size_t kColumnsForBar = 60;

std::atomic<bool> active{false};
std::atomic<bool> interrupted{false};

void note_interrupt(int) { interrupted = true; }

std::string format_amount(std::uint64_t amount, const std::string& unit) {
  return unit == "bytes" ? format_bytes(amount) : std::to_string(amount);
}

/// "45s", "3m05s", "2h10m".
std::string format_short(std::uint64_t seconds) {
  if (seconds < 60) return fmt::format("{}s", seconds);
  if (seconds < 3600) return fmt::format("{}m{:02}s", seconds / 60, seconds % 60);
  return fmt::format("{}h{:02}m", seconds / 3600, seconds / 60 % 60);
}

std::string format_progress_numbers(const Activity& activity, const Timing& timing) {
  std::string text;
  const auto add = [&text](const std::string& part) { text += (text.empty() ? "" : ", ") + part; };
  if (!activity.unit.empty()) {
    add(format_amount(activity.done, activity.unit) +
        (activity.total == 0 ? "" : " of " + format_amount(activity.total, activity.unit)) +
        (activity.unit == "bytes" ? "" : " " + activity.unit));
  }
  if (timing.rate >= 1) {
    add(format_amount(static_cast<std::uint64_t>(timing.rate), activity.unit) + "/s");
  } else if (timing.rate > 0) {
    add(fmt::format("{:.2f}/s", timing.rate));
  }
  if (timing.rate > 0 && activity.total > activity.done) {
    constexpr double kSecondsMax = 1e9;
    const double left = std::min(static_cast<double>(activity.total - activity.done) / timing.rate, kSecondsMax);
    add(format_short(static_cast<std::uint64_t>(left) + 1) + " left");
  }
  if (!activity.detail.empty()) add(activity.detail);
  if (activity.total == 0) add(format_short(static_cast<std::uint64_t>(timing.elapsed / 1s)));
  return text;
}

std::string coloured(const std::string& text, const Terminal& terminal) {
  return terminal.colour ? "\033[36m" + text + "\033[0m" : text;
}

std::string format_spinner(const Timing& timing, const Terminal& terminal) {
  constexpr std::array kDots{"⠋", "⠙", "⠹", "⠸", "⠼", "⠴", "⠦", "⠧", "⠇", "⠏"};
  constexpr std::array kLines{"|", "/", "-", "\\"};
  const auto frame = static_cast<std::size_t>(timing.elapsed / kFrame);
  return coloured(terminal.unicode ? kDots.at(frame % kDots.size()) : kLines.at(frame % kLines.size()), terminal);
}

/// Takes `columns` and two more for the brackets.
std::string format_bar(double fraction, std::size_t columns, const Terminal& terminal) {
  const auto filled = static_cast<std::size_t>(fraction * static_cast<double>(columns));
  std::string full, empty;
  for (std::size_t i = 0; i < filled; ++i) full += terminal.unicode ? "█" : "#";
  for (std::size_t i = filled; i < columns; ++i) empty += terminal.unicode ? "░" : ".";
  return "[" + coloured(full, terminal) + empty + "]";
}

/// Another job of the shell may be using the terminal.
bool is_in_background() {
  const pid_t foreground = tcgetpgrp(STDERR_FILENO);
  return foreground > 0 && foreground != getpgrp();
}

}  // namespace

std::string format_activity(const Activity& activity, const Timing& timing, const Terminal& terminal,
                            std::size_t columns) {
  std::string lead, text = activity.title + ": ";
  std::size_t used = 1;  // Some terminals wrap as soon as the last column is written.
  const bool has_total = activity.total > 0;
  const double fraction =
      has_total ? std::min(1.0, static_cast<double>(activity.done) / static_cast<double>(activity.total)) : 0;
  if (has_total) text = fmt::format("{:3}% {}", static_cast<int>(fraction * 100), text);
  if (terminal.mode == Mode::live && has_total && columns >= kColumnsForBar) {
    const std::size_t width = std::min(kBarColumns, columns / 6);
    lead = format_bar(fraction, width, terminal) + " ";
    used += width + 3;
  } else if (terminal.mode == Mode::live && !has_total) {
    lead = format_spinner(timing, terminal) + " ";
    used += 2;
  }
  if (columns < used + 2) return {};
  return lead +
         split_to_width(text + format_progress_numbers(activity, timing), columns - used, terminal.unicode).front();
}

Progress::Progress(Terminal terminal, std::string title, std::string on_interrupt)
    : terminal_(terminal), on_interrupt_(std::move(on_interrupt)), activity_{std::move(title)} {
  if (terminal_.mode == Mode::absent || active.exchange(true)) return;
  next_draw_ = started_ + (terminal_.mode == Mode::live ? kDelay : 2 * kDelay);
  // A second Ctrl-C ends the process at once, even if the terminal blocks the painter.
  struct sigaction action = {};
  handles_interrupt_ = sigaction(SIGINT, nullptr, &action) == 0 && action.sa_handler == SIG_DFL;
  action.sa_handler = note_interrupt;
  action.sa_flags = static_cast<int>(SA_RESETHAND | SA_RESTART);
  if (handles_interrupt_) sigaction(SIGINT, &action, nullptr);
  painter_ = std::thread([this] { run(); });
}

Progress::~Progress() {
  if (!painter_.joinable()) return;
  {
    const std::scoped_lock lock(mutex_);
    ended_ = true;
  }
  wake_.notify_one();
  painter_.join();
  erase();
  if (handles_interrupt_) signal(SIGINT, SIG_DFL);
  end_if_interrupted();
  active = false;
}

void Progress::update(Activity activity) {
  const std::scoped_lock lock(mutex_);
  const auto now = Clock::now();
  if (activity.title != activity_.title || activity.unit != activity_.unit || activity.done < activity_.done) {
    samples_.clear();
  }
  samples_.push_back({now, activity.done});
  while (samples_.size() > 2 && now - samples_.front().time > kRateWindow) samples_.pop_front();
  activity_ = std::move(activity);
}

void Progress::log(const std::string& line) const {
  if (terminal_.mode == Mode::absent) std::fputs((line + "\n").c_str(), stderr);
}

void Progress::run() {
  std::unique_lock lock(mutex_);
  while (!wake_.wait_at_most(lock, kFrame, [this] { return ended_; })) {
    end_if_interrupted();
    const auto now = Clock::now();
    if (terminal_.mode != Mode::quiet && now >= next_draw_ && !is_in_background()) draw(now);
  }
}

void Progress::draw(Clock::time_point now) {
  Activity shown = activity_;
  Timing timing{.elapsed = std::chrono::duration_cast<std::chrono::milliseconds>(now - started_)};
  if (!samples_.empty()) {
    const Sample &first = samples_.front(), &last = samples_.back();
    const std::chrono::duration<double> span = last.time - first.time;
    if (now - last.time > kStaleAfter) {
      shown.detail = "no response for " + format_short(static_cast<std::uint64_t>((now - last.time) / 1s));
    } else if (shown.steady && span >= 1s) {
      timing.rate = static_cast<double>(last.done - first.done) / span.count();
    }
  }
  const std::string line = format_activity(shown, timing, terminal_, window_size(STDERR_FILENO).columns);
  // The cursor rests at the start of the line, where a log message or the next frame overwrites it.
  drawn_ = terminal_.mode == Mode::live;
  std::fputs((drawn_ ? "\r" + line + "\033[K\r" : line + "\n").c_str(), stderr);
  if (!drawn_) next_draw_ = now + kPlainInterval;
}

void Progress::erase() {
  if (std::exchange(drawn_, false)) std::fputs("\r\033[K", stderr);
}

void Progress::end_if_interrupted() {
  if (!interrupted) return;
  const char* const start = terminal_.mode == Mode::live ? "\r\033[K" : "\n";
  std::fputs(fmt::format("{}Interrupted. {}\n", start, on_interrupt_).c_str(), stderr);
  raise(SIGINT);
}

}  // namespace firn::cli
