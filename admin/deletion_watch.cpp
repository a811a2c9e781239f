#include "firn/admin/deletion_watch.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/stat.h>

#include <algorithm>
#include <ranges>
#include <utility>

#include "firn/base/log.h"
#include "firn/base/metrics.h"
#include "firn/cluster/recovery/state.h"
#include "firn/config/config.h"
#include "firn/jobs/records.h"
#include "firn/jobs/trusted_time.h"
#include "firn/metadata/binding_list.h"
#include "firn/metadata/due_keys.h"
#include "firn/metadata/tiers.h"
#include "firn/node/cluster.h"
#include "firn/node/node.h"

namespace firn::server {
namespace {

using jobs::kTrustedTimeRow;
using jobs::PauseReason;
using jobs::TrustedTime;

constexpr std::chrono::seconds kBrakeInterval{2};
/// A node whose drives were copied waits this long to learn whether the rest of its cluster was copied too.
constexpr std::chrono::seconds kCopiedNodeWait{30};
/// The time for the first look at the tiers' owner marks.
constexpr std::chrono::seconds kTierCheckWait{10};
constexpr UnixMs kTrustedTimePeriodMs = 3'600'000;
/// The year 2020. An earlier time comes from a machine whose clock is not set yet.
constexpr UnixMs kPlausibleTimeMs = 1'577'836'800'000;
/// An older copy of the drives of release 0.2.0 is taken for a move.
constexpr UnixMs kRecentMs = UnixMs{30} * 86'400'000;
constexpr UnixMs kFormattingMs = 1000;
constexpr PauseReason kStoredReasons[]{PauseReason::restore, PauseReason::copy, PauseReason::tier};

// Stored by position: append only.
struct DriveBirths {
  std::vector<std::pair<Uuid, std::int64_t>> drives;
};

/// Nothing if the file system does not record it.
std::optional<std::int64_t> birth_ns(const std::filesystem::path& file) {
  struct statx status{};
  if (statx(AT_FDCWD, file.c_str(), 0, STATX_BTIME, &status) != 0 || (status.stx_mask & STATX_BTIME) == 0) return {};
  return status.stx_btime.tv_sec * 1'000'000'000 + status.stx_btime.tv_nsec;
}

/// For drives of release 0.2.0, which stored no creation times. The identity file of a copy is younger than the time
/// of formatting that it holds, and younger than a bucket. Formatting alone may be slow, and a drive may be added late.
Task<bool> are_recent_copies(Node& node, const std::vector<std::pair<DriveIndex, std::int64_t>>& births,
                             UnixMs now_ms) {
  constexpr std::size_t kBucketsRead = 1000;
  std::vector<UnixMs> late_ms;
  for (const auto& [index, drive] : node.services().drives.local()) {
    const auto birth = std::ranges::find(births, index, &std::pair<DriveIndex, std::int64_t>::first);
    const UnixMs born_ms = birth == births.end() ? 0 : birth->second / 1'000'000;
    const UnixMs formatted_ms = drive->identity().created_unix_ms + kFormattingMs;
    if (born_ms > std::max(formatted_ms, now_ms - kRecentMs)) late_ms.push_back(born_ms);
  }
  if (2 * late_ms.size() <= births.size()) co_return false;
  CO_TRY_LET(const auto buckets, co_await node.services().metadata.list_buckets({}, {}, kBucketsRead));
  if (buckets.empty()) co_return false;
  const UnixMs first_ms = std::ranges::min(buckets, {}, &metadata::Bucket::created_ms).created_ms;
  std::erase_if(late_ms, [first_ms](UnixMs born_ms) { return born_ms <= first_ms; });
  co_return 2 * late_ms.size() > births.size();
}

/// A minority is a drive that was moved to another disk.
bool are_mostly_copies(const DriveBirths& stored, const DriveBirths& found) {
  int balance = 0;
  for (const auto& [drive, birth] : found.drives) {
    const auto known = std::ranges::find(stored.drives, drive, &std::pair<Uuid, std::int64_t>::first);
    if (known != stored.drives.end()) balance += known->second == birth ? -1 : 1;
  }
  return balance > 0;
}

/// Whether most nodes have been serving since before these drives were copied. Then only this node was moved.
boost::asio::awaitable<bool> has_outlived_copy(Cluster& cluster, const DriveBirths& found, UnixMs now_ms) {
  const UnixMs copied_ms = std::ranges::min(found.drives | std::views::values) / 1'000'000;
  if (now_ms < copied_ms) co_return false;
  const auto heartbeats = co_await cluster.heartbeats().ask_all();
  const auto older = std::ranges::count_if(heartbeats, [&](const auto& peer) {
    const Result<Hello>& heartbeat = peer.second;
    return heartbeat && serves_clients(heartbeat->state) &&
           std::cmp_greater(heartbeat->uptime_seconds, (now_ms - copied_ms) / 1000);
  });
  co_return 2 * older > std::ssize(heartbeats) + 1;
}

/// For a store that has no trusted time yet. Release 0.2.0 recorded when lifecycle last ran, and paused it for an
/// hour if that was over a day ago.
boost::asio::awaitable<UnixMs> first_trusted_time(metadata::Client& client, UnixMs now_ms) {
  UnixMs last_run_ms = 0;
  for (metadata::GroupId group; group.value < client.groups(); ++group.value) {
    const metadata::ListDueQueues query{metadata::group_scope(group), false, 0};
    const auto queues = co_await client.read(query);
    if (queues) last_run_ms = std::max(last_run_ms, queues->updated_ms);
  }
  co_return last_run_ms == 0 ? now_ms : std::clamp(last_run_ms, now_ms - 2 * jobs::kClockJump.count(), now_ms);
}

Task<std::optional<jobs::Pause>> find_promotion(metadata::Client& client) {
  std::optional<jobs::Pause> first;
  CO_TRY_LET(const auto bindings, co_await metadata::read_bindings(client));
  for (const metadata::BoundBucket& bound : bindings) {
    const metadata::Binding& binding = bound.binding;
    if (!binding.maintenance_paused || binding.role != metadata::Binding::Role::writer) continue;
    const UnixMs since_ms = binding.terms.back().start_ms;
    if (!first || since_ms < first->since_ms) first = jobs::Pause{PauseReason::promotion, since_ms, binding.name};
  }
  co_return first;
}

}  // namespace

DeletionWatch::DeletionWatch(Node& node, const config::Config& config, std::function<bool()> clock_agrees)
    : node_(node),
      metadata_(node.services().metadata),
      config_(config),
      clock_(system_clock_source()),
      brake_(clock_, std::move(clock_agrees)) {
  for (const auto& [index, drive] : node.services().drives.local()) {
    const auto file = std::filesystem::path(drive->directory()) / "firn.drive";
    if (const auto birth = birth_ns(file)) births_.emplace_back(index, *birth);
  }
}

jobs::Job DeletionWatch::job() {
  const auto step = [](DeletionWatch* watch) -> Task<jobs::Outcome> {
    CO_TRY(co_await watch->refresh());
    if (watch->brake_.is_paused()) co_return jobs::Outcome{.reason = "deletion is paused"};
    const bool is_settled = watch->births_.empty() && !watch->behind_since_ && watch->brake_.trusts_clock();
    co_return jobs::Outcome{.quiet = is_settled ? jobs::kQuiet : std::chrono::seconds(0)};
  };
  return {.name = "deletion-pause",
          .interval = kBrakeInterval,
          .step = [this, step](jobs::Run&) { return step(this); },
          .retry_max = kBrakeInterval};
}

Task<> DeletionWatch::refresh() {
  const std::uint64_t number = ++refreshes_;
  CO_TRY_LET(const metadata::MapRecord map, co_await metadata_.cluster_map());
  CO_TRY(co_await pause_after_recovery(metadata_, map));
  if (!births_.empty()) CO_TRY(co_await check_drives(map));
  CO_TRY_LET(const UnixMs trusted_ms, co_await check_clock());
  if (published_ == 0) {
    const metadata::ListTiers query{metadata::kClusterScope};
    CO_TRY_LET(const auto tiers, co_await metadata_.read(query));
    if (!tiers.empty()) brake_.hold(std::min(kTierCheckWait, config_.tier_delete_after));
  }
  std::vector<jobs::Pause> pauses;
  for (const PauseReason reason : kStoredReasons) {
    CO_TRY_LET(jobs::PauseRecord record, co_await jobs::load_pause(metadata_, reason));
    if (record.since_ms != 0) pauses.push_back({reason, record.since_ms, std::move(record.subject)});
  }
  // A group without a leader must not stop the others. The jobs also read the binding of each bucket.
  auto promotion = co_await find_promotion(metadata_);
  if (number < published_) co_return Unit{};
  published_ = number;
  if (promotion) promotion_ = *std::move(promotion);
  if (promotion_) pauses.push_back(*promotion_);
  publish(std::move(pauses), trusted_ms);
  co_return Unit{};
}

void DeletionWatch::publish(std::vector<jobs::Pause> pauses, UnixMs trusted_ms) {
  static Gauge& paused = metrics().gauge("firn_deletion_paused", "1 while deletion by age and in tiers is paused.");
  brake_.update(std::move(pauses), trusted_ms);
  std::vector<PauseReason> reasons;
  for (const jobs::Pause& pause : brake_.pauses()) {
    reasons.push_back(pause.reason);
    if (std::ranges::count(logged_, pause.reason) > 0) continue;
    log::warn("{}. Run `firn deletion resume --dry-run` to see what is due.", describe(pause));
  }
  if (reasons.empty() && !logged_.empty()) log::info("deletion has resumed");
  paused.set(reasons.empty() ? 0 : 1);
  logged_ = std::move(reasons);
}

Task<> DeletionWatch::check_drives(const metadata::MapRecord& map) {
  Cluster* const cluster = node_.cluster();
  const NodeId own = cluster == nullptr ? NodeId() : cluster->own();
  const std::string row = fmt::format("deletion/drives/{}", own.value);
  DriveBirths found;
  for (const auto& [index, birth] : births_) {
    for (const auto& drive : map.drives) {
      if (drive.index == index) found.drives.emplace_back(drive.uuid, birth);
    }
  }
  // A node that has just joined is not in the map yet.
  if (found.drives.empty()) co_return Unit{};
  CO_TRY_LET(const DriveBirths stored, co_await jobs::load_record<DriveBirths>(metadata_, row));
  bool is_copy = are_mostly_copies(stored, found);
  if (stored.drives.empty()) {
    CO_TRY_LET(is_copy, co_await are_recent_copies(node_, births_, clock_.now_unix_ms()));
  }
  if (is_copy && cluster != nullptr) is_copy = !co_await has_outlived_copy(*cluster, found, clock_.now_unix_ms());
  // Once another node has paused for the copy, this one must not pause again after the operator has resumed.
  CO_TRY_LET(const jobs::PauseRecord known, co_await jobs::load_pause(metadata_, PauseReason::copy));
  if (known.since_ms == 0 && is_copy) {
    // If the whole cluster was copied, so was its leader. A follower alone catches up and loses nothing.
    if (cluster == nullptr || node_.services().metadata_node.leader() == own) {
      const jobs::PauseRecord pause{.since_ms = clock_.now_unix_ms()};
      CO_TRY(co_await jobs::store_pause(metadata_, PauseReason::copy, pause));
    } else {
      if (!copied_since_) copied_since_ = clock_.steady_now();
      brake_.hold(2 * kBrakeInterval);
      if (clock_.steady_now() - *copied_since_ < kCopiedNodeWait) co_return Unit{};
    }
  }
  if (found.drives != stored.drives) CO_TRY(co_await jobs::store_record(metadata_, row, found));
  births_.clear();
  co_return Unit{};
}

Task<UnixMs> DeletionWatch::check_clock() {
  CO_TRY_LET(TrustedTime trusted, co_await jobs::load_record<TrustedTime>(metadata_, kTrustedTimeRow));
  const UnixMs now_ms = clock_.now_unix_ms(), stored_ms = trusted.time_ms;
  if (!brake_.clock_agrees() || now_ms < kPlausibleTimeMs) co_return stored_ms;
  if (stored_ms == 0) trusted.time_ms = co_await first_trusted_time(metadata_, now_ms);

  const std::chrono::milliseconds gap(now_ms - trusted.time_ms), day = config_.lifecycle_day;
  const auto lasts = [this](bool holds, std::optional<TimePoint>& since, std::chrono::milliseconds duration) {
    since = holds ? std::optional(since.value_or(clock_.steady_now())) : std::nullopt;
    return since && clock_.steady_now() - *since >= duration;
  };
  // After a start, the machine may only have been switched off.
  const auto wait = clock_was_trusted_ ? day : std::max<std::chrono::milliseconds>(day / 24, kBrakeInterval);
  const bool stays_ahead = lasts(gap >= jobs::kClockJump && gap < jobs::kClockJumpMax, ahead_since_, wait);
  // Following a clock that is behind at once would make its correction look like a jump.
  const bool stays_behind = lasts(gap.count() < -kTrustedTimePeriodMs, behind_since_, day);
  const bool is_stale = gap.count() >= kTrustedTimePeriodMs && gap < jobs::kClockJump;
  clock_was_trusted_ |= gap < jobs::kClockJump;
  if (stays_ahead || stays_behind || is_stale) trusted.time_ms = now_ms;
  if (trusted.time_ms != stored_ms) CO_TRY(co_await jobs::store_record(metadata_, kTrustedTimeRow, trusted));
  co_return trusted.time_ms;
}

Task<> DeletionWatch::resume() {
  if (!brake_.clock_agrees()) {
    co_return client_error(Errc::invalid_request, "This node's clock differs from the others. Correct it first.");
  }
  CO_TRY_LET(const metadata::MapRecord map, co_await metadata_.cluster_map());
  const jobs::PauseRecord none, restored{.map_version = map.version};
  const TrustedTime now{clock_.now_unix_ms()};
  CO_TRY(co_await jobs::store_pause(metadata_, PauseReason::restore, restored));
  CO_TRY(co_await jobs::store_pause(metadata_, PauseReason::copy, none));
  CO_TRY(co_await jobs::store_pause(metadata_, PauseReason::tier, none));
  CO_TRY(co_await jobs::store_record(metadata_, kTrustedTimeRow, now));
  co_return co_await refresh();
}

std::string DeletionWatch::describe(const jobs::Pause& pause) const {
  const std::string start = "Deletion is paused because ";
  switch (pause.reason) {
    case PauseReason::restore:
      return start + "the metadata was restored, converted or given a forced membership";
    case PauseReason::copy:
      return start + "the drives are a copy, or were put back from one";
    case PauseReason::tier:
      return start + "a copy or a later state of this store has used tier " + pause.subject;
    case PauseReason::promotion:
      return start + "bucket " + pause.subject + " had a forced promotion";
    case PauseReason::clock:
      break;
  }
  return fmt::format("{}the clock is {} hours ahead of the last run. Check the system time{}", start,
                     std::chrono::round<std::chrono::hours>(brake_.clock_gap()).count(),
                     brake_.clock_gap() < jobs::kClockJumpMax ? "; the pause ends by itself" : "");
}

}  // namespace firn::server
