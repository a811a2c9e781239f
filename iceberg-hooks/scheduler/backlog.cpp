#include "backlog.h"

#include <algorithm>
#include <utility>

#include "firn/base/try.h"
#include "records.h"

namespace firn::iceberg {
namespace {

/// A busy table always has some backlog. It is small if it takes at most this fraction of a day: 10 minutes.
constexpr int kSmallBacklogsPerDay = 144;
/// For a table without a batch so far: about the speed of the smallest default budget.
constexpr double kAssumedCostPerMs = 10'000;

std::chrono::duration<double, std::milli> estimate_duration(const BacklogRecord& record, const Backlog& backlog) {
  const double speed = record.recent_cost == 0
                           ? kAssumedCostPerMs
                           : static_cast<double>(record.recent_cost) / static_cast<double>(record.recent_ms);
  return std::chrono::duration<double, std::milli>(static_cast<double>(backlog.cost()) / speed);
}

}  // namespace

void note_batch(BacklogRecord& record, const Backlog& done, std::chrono::milliseconds duration) {
  const auto fade = [](std::uint64_t sum) { return sum - sum / 4; };
  record.recent_cost = fade(record.recent_cost) + done.cost();
  record.recent_ms = fade(record.recent_ms) + static_cast<std::uint64_t>(std::max<std::int64_t>(duration.count(), 1));
}

void note_backlog(BacklogRecord& record, const Backlog& backlog, UnixMs now, std::chrono::milliseconds day) {
  const std::uint64_t cost = backlog.cost();
  const bool ends_day = now - record.mark_ms >= day.count();
  const bool has_stopped = cost < record.floor_cost || (ends_day && cost <= record.mark_cost);
  if (estimate_duration(record, backlog) <= day / kSmallBacklogsPerDay) {
    record = {record.recent_cost, record.recent_ms};
  } else if (record.since_ms == 0 || has_stopped || record.mark_ms > now + day.count()) {
    record.since_ms = record.mark_ms = now;
    record.floor_cost = record.mark_cost = cost;
  } else if (ends_day) {
    record.mark_ms = now;
    record.floor_cost = std::exchange(record.mark_cost, cost);
  }
}

std::optional<std::chrono::seconds> time_to_clear(const BacklogRecord& record, const Backlog& backlog) {
  if (record.recent_cost == 0 && backlog.files > 0) return std::nullopt;
  return std::chrono::ceil<std::chrono::seconds>(estimate_duration(record, backlog));
}

Task<> edit_backlog(metadata::Client& client, metadata::EntryFence claim, std::function<void(BacklogRecord&)> edit) {
  CO_TRY_LET(const auto stored, co_await read_record<BacklogRecord>(client, claim.scope, claim.key));
  const BacklogRecord before = stored.value_or(BacklogRecord());
  BacklogRecord record = before;
  edit(record);
  if (record == before) co_return Unit{};
  Changes changes{put_record(claim.key, record)};
  CO_TRY(co_await change_fenced(client, claim, std::move(changes)));
  co_return Unit{};
}

}  // namespace firn::iceberg
