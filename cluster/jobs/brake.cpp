#include "firn/jobs/brake.h"

#include <algorithm>
#include <array>

#include "firn/jobs/records.h"
#include "firn/jobs/trusted_time.h"

namespace firn::jobs {
namespace {

std::string pause_row(PauseReason reason) { return "deletion/" + std::string(to_string(reason)); }

}  // namespace

std::string_view to_string(PauseReason reason) {
  constexpr auto kNames = std::to_array<std::string_view>({"restore", "copy", "tier", "promotion", "clock"});
  return kNames.at(static_cast<std::size_t>(reason));
}

std::vector<Pause> Brake::pauses() const {
  std::vector<Pause> all = pauses_;
  if (clock_gap() >= kClockJump) all.push_back({PauseReason::clock, trusted_ms_});
  return all;
}

bool Brake::is_paused(std::optional<PauseReason> ignored) const {
  return std::ranges::any_of(pauses(), [ignored](const Pause& pause) { return pause.reason != ignored; });
}

bool Brake::stops(std::optional<PauseReason> ignored) const {
  return !trusts_clock() || clock_.steady_now() < held_until_ || is_paused(ignored);
}

std::chrono::milliseconds Brake::clock_gap() const {
  return std::chrono::milliseconds(trusted_ms_ == 0 ? 0 : clock_.now_unix_ms() - trusted_ms_);
}

std::chrono::milliseconds Brake::clock_set_back() const {
  const std::chrono::milliseconds behind = -clock_gap();
  return behind > kClockSetBack && clock_agrees() ? behind : std::chrono::milliseconds(0);
}

void Brake::update(std::vector<Pause> pauses, UnixMs trusted_ms) {
  known_ = true;
  pauses_ = std::move(pauses);
  trusted_ms_ = trusted_ms;
}

void Brake::hold(std::chrono::milliseconds duration) {
  held_until_ = std::max(held_until_, clock_.steady_now() + duration);
}

Task<PauseRecord> load_pause(metadata::Client& client, PauseReason reason) {
  return load_record<PauseRecord>(client, pause_row(reason));
}

Task<> store_pause(metadata::Client& client, PauseReason reason, const PauseRecord& record) {
  return store_record(client, pause_row(reason), record);
}

}  // namespace firn::jobs
