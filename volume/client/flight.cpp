#include "flight.h"

#include <algorithm>
#include <bit>
#include <boost/asio/co_spawn.hpp>
#include <boost/container/static_vector.hpp>
#include <string>

#include "firn/base/assert.h"
#include "firn/base/spelled.h"
#include "shard_span.h"

namespace firn::volume {

namespace {

constexpr std::chrono::milliseconds kResendPause{100};

/// Longer than a new connection takes, and shorter than the leader needs to notice a silent node.
std::chrono::milliseconds resend_period(const Client::Options& options) { return options.fence_wait * 2 / 5; }

/// False for errors that do not indicate a drive fault.
bool drive_is_to_blame(Errc code) {
  return code != Errc::drive_full && code != Errc::stale_epoch && code != Errc::cancelled && code != Errc::slow_down;
}

Task<> begin_append(DriveService& drive, const Append& request, Flight::After after) {
  return after == Flight::After::sync ? drive.append_synced(request) : drive.append(request);
}

}  // namespace

Flight::Flight(std::shared_ptr<Core> core, std::shared_ptr<const View> start, const Extent& extent)
    : core_(std::move(core)), start_(std::move(start)), extent_(extent) {
  const StripeSet& set = *start_->find_set(extent_.set);
  std::ranges::copy(set.members, drives_.begin());
  lost_ = start_->map().shards_out(set);
  fenced_ = lost_;
}

void Flight::spawn(boost::asio::awaitable<void> child, std::string_view span_name, DriveIndex drive) {
  ++under_way_;
  trace::Span span = traced_ ? shard_span(traced_, span_name, drive) : trace::Span();
  const boost::asio::any_io_executor executor = executor_for(*core_, span);
  boost::asio::co_spawn(executor, std::move(child),
                        [self = shared_from_this(), span = std::move(span)](std::exception_ptr thrown) mutable {
                          span.end();
                          if (thrown && !self->failure_)
                            self->failure_ = error(Errc::internal, "exception during an append or sync");
                          --self->under_way_;
                          self->changed_.signal();
                        });
}

void Flight::start_append(std::shared_ptr<RecordMemory> record, RecordPlace place, After after) {
  if (lost_ & shard_bit(place.shard)) return let_go(std::move(record));
  appending_bytes_ += record->bytes.size();
  spawn(append(shared_from_this(), std::move(record), place, after), "shard write", drives_[place.shard]);
}

boost::asio::awaitable<void> Flight::append(std::shared_ptr<Flight> self, std::shared_ptr<RecordMemory> record,
                                            RecordPlace place, After after) {
  const auto bytes = record->bytes.size();
  const auto appended = co_await self->try_append(*record, place, after);
  self->appending_bytes_ -= bytes;
  self->let_go(std::move(record));
  if (appended) co_return;
  const auto& onward = self->onward_[place.shard];
  self->lose(shard_bit(place.shard), onward ? onward->drive : self->drives_[place.shard], appended.error());
}

Task<> Flight::try_append(RecordMemory& record, RecordPlace place, After after) {
  std::optional<Core::SteadyTime> deadline, unreachable_since;
  for (;;) {
    CO_TRY_LET(const Target to, target(place.shard));
    const Append request = append_request(record, extent_, place, to.epoch);
    const Result<> appended = co_await begin_append(*to.service, request, after);
    if (appended) {
      epoch_ = epoch_ ? std::min(*epoch_, to.epoch) : to.epoch;
      co_return appended;
    }
    const bool again = co_await may_resend(appended, unreachable_since);
    if (again) continue;
    if (appended.code() != Errc::stale_epoch) co_return appended;
    // The epoch may rise again before this map arrives, so all retries share one deadline.
    if (!deadline) deadline = std::chrono::steady_clock::now() + core_->options().fence_wait;
    const bool newer = co_await newer_epoch(to.epoch, *deadline);
    if (!newer) {
      map_is_late_ = true;
      co_return appended;
    }
  }
}

/// Appending a record twice is harmless. A request names the drive's opening, so a reopened drive rejects it.
boost::asio::awaitable<bool> Flight::may_resend(const Result<>& outcome, std::optional<Core::SteadyTime>& since) {
  if (outcome.code() != Errc::drive_unreachable || failure_) co_return false;
  const auto now = std::chrono::steady_clock::now();
  if (!since) since = now;
  if (now - *since >= resend_period(core_->options())) {
    has_resent_in_vain_ = true;
    co_return false;
  }
  (void)co_await core_->wait_for_map(core_->view()->map().version, now + kResendPause);
  co_return true;
}

boost::asio::awaitable<bool> Flight::newer_epoch(SetEpoch epoch, Core::SteadyTime deadline) {
  for (;;) {
    const auto view = core_->view();
    const StripeSet* set = view->find_set(extent_.set);
    if (set && set->epoch > epoch) co_return true;
    const bool newer = co_await core_->wait_for_map(view->map().version, deadline);
    if (!newer) co_return false;
  }
}

Result<Flight::Target> Flight::target(std::uint8_t shard) {
  const std::shared_ptr<const View> held = core_->view();
  const View& view = *held;
  auto& onward = onward_[shard];
  if (!onward && place_has_moved(view, shard)) onward = Onward{held, view.find_set(extent_.set)->members[shard]};
  if (onward && place_has_moved(view, shard)) {
    // This record must reach the move's target, even though earlier records went to the source.
    if (!onward->service()) return error(Errc::drive_unreachable, "absent");
    return Target{onward->service(), view.find_set(extent_.set)->epoch};
  }
  if (!place_is_in(view, shard)) {
    fenced_ |= shard_bit(shard);
    return error(Errc::stale_epoch, "the drive is fenced, or the shard slot has moved");  // No fault of the drive.
  }
  DriveService* service = start_->service(drives_[shard]);
  if (!service) return error(Errc::drive_out, "absent");
  begun_ |= shard_bit(shard);
  return Target{service, view.find_set(extent_.set)->epoch};
}

bool Flight::place_is_in(const View& view, std::uint8_t shard) const {
  if (onward_[shard]) return false;
  const StripeSet* set = view.find_set(extent_.set);
  const DriveIndex drive = drives_[shard];
  if (!set || set->shape != extent_.shape || set->members[shard] != drive || !view.map().is_in(drive)) return false;
  // A replacement at the same index has a different UUID.
  const auto then = start_->map().drives.find(drive);
  return then != start_->map().drives.end() && view.map().drives.find(drive)->second.uuid == then->second.uuid;
}

bool Flight::place_has_moved(const View& view, std::uint8_t shard) const {
  const StripeSet* set = view.find_set(extent_.set);
  const Move* move = set && set->shape == extent_.shape ? set->find_move(shard) : nullptr;
  if (move == nullptr || move->from != drives_[shard] || !view.map().is_in(set->members[shard])) return false;
  const auto then = start_->map().drives.find(move->from);
  if (then == start_->map().drives.end() || then->second.uuid != move->from_uuid) return false;
  if (onward_[shard] && onward_[shard]->drive != set->members[shard]) return false;
  return move->done || view.map().is_in(move->from);
}

bool Flight::has_left(const View& view, std::uint8_t shard) const {
  return place_has_moved(view, shard) && view.find_set(extent_.set)->find_move(shard)->done;
}

void Flight::start_syncs(erasure::ShardMask shards) {
  struct Sync {
    DriveService* service;
    DriveIndex drive;
    erasure::ShardMask shards;
  };
  boost::container::static_vector<Sync, 2 * kShardsMax> syncs;
  const auto add = [&syncs](DriveIndex drive, DriveService* service, std::uint8_t shard) {
    auto found = std::ranges::find(syncs, service, &Sync::service);
    if (found == syncs.end()) found = syncs.insert(found, {service, drive, 0});
    found->shards |= shard_bit(shard);
  };
  const StripeSet& set = *start_->find_set(extent_.set);
  for (std::uint8_t shard = 0; shard < extent_.shape.total(); ++shard) {
    if (!(shards & ~lost_ & shard_bit(shard))) continue;
    const auto& onward = onward_[shard];
    const bool begun = begun_ & shard_bit(shard);
    if (begun) add(drives_[shard], start_->service(drives_[shard]), shard);
    if (onward) add(onward->drive, onward->service(), shard);
    if (begun || onward) continue;
    // Nothing was sent, so sync the existing records on every drive that they are read from.
    const auto sources = start_->sources(set, shard);
    for (const DriveIndex drive : sources) add(drive, start_->service(drive), shard);
    if (sources.empty()) lost_ |= shard_bit(shard);
  }
  for (const Sync& of : syncs) spawn(sync(shared_from_this(), of.drive, of.service, of.shards), "shard sync", of.drive);
}

boost::asio::awaitable<void> Flight::sync(std::shared_ptr<Flight> self, DriveIndex drive, DriveService* service,
                                          erasure::ShardMask shards) {
  Result<> synced = co_await service->sync();
  for (std::optional<Core::SteadyTime> since; !synced && self->core_->view()->map().is_in(drive);) {
    const bool again = co_await self->may_resend(synced, since);
    if (!again) break;
    synced = co_await service->sync();
  }
  if (!synced) self->lose(shards, drive, synced.error());
}

void Flight::lose(erasure::ShardMask shards, DriveIndex drive, const Error& failure) {
  lost_ |= shards;
  if (failure.code == Errc::drive_full) {
    // A retry uses another set, if one has space.
    const Errc code = core_->drive_is_full(drive) ? Errc::slow_down : Errc::insufficient_storage;
    if (!failure_) failure_ = error(code, spelled(drive) + " is full");
  } else if (drive_is_to_blame(failure.code)) {
    if (cause_.empty())
      cause_ = ": " + spelled(drive) + " " + std::string(to_string(failure.code)) + " " + failure.detail;
    core_->drive_failed(drive, failure);
  }
}

void Flight::hold(Admission::Reservation stripe, std::size_t records) {
  stripe_reservation_ = std::move(stripe);
  stripe_records_ = records;
}

void Flight::let_go(std::shared_ptr<RecordMemory> record) {
  if (record.use_count() > 1) return;
  if (!record->reservation) {
    record.reset();
    if (stripe_records_ > 0 && --stripe_records_ == 0) stripe_reservation_.release();
  } else if (keep_spare_ && !spare_) {
    spare_ = std::move(*record);
  } else {
    give_back(std::move(*record));
  }
}

void Flight::give_back(RecordMemory record) {
  if (reserved_.bytes() >= reserved_bytes_max_) return;
  record.bytes = {};  // Before its reservation is another's.
  reserved_.join(record.reservation.split(reserved_bytes_max_ - reserved_.bytes()));
}

void Flight::keep_reserved(std::uint64_t bytes) {
  reserved_bytes_max_ = bytes;
  if (spare_) give_back(take_spare());
}

Admission::Reservation Flight::take_reserved() {
  reserved_bytes_max_ = 0;
  return std::exchange(reserved_, {});
}

void Flight::keep_spare(bool keep) {
  keep_spare_ = keep;
  if (!keep) spare_ = {};
}

boost::asio::awaitable<void> Flight::all_ended() {
  while (under_way_ > 0) co_await changed_.wait();
}

std::optional<Error> Flight::hopeless() const {
  if (failure_) return failure_;
  const int alive = std::popcount(all_shards(extent_.shape) & ~lost_);
  // A domain holds at least one shard, so every map requires at least k + 1.
  if (alive > extent_.shape.data) return std::nullopt;
  return error(Errc::durability_unavailable,
               std::to_string(alive) + " shards of the stripe are writable, below the write quorum" + cause_);
}

Flight::Verdict Flight::judge(const View& view) {
  const StripeSet* set = view.find_set(extent_.set);
  if (!set || set->shape != extent_.shape) return Verdict::too_few;
  erasure::ShardMask safe = 0;
  for (std::uint8_t shard = 0; shard < extent_.shape.total(); ++shard) {
    // The slot has moved back. The metadata would count the shard as complete, since its drive matches the extent's
    // epoch.
    if (onward_[shard] && set->members[shard] == drives_[shard]) lost_ |= shard_bit(shard);
    const bool lost = lost_ & shard_bit(shard);
    const bool in = counts(view, shard);
    if (lost && (!in || has_left(view, shard))) fenced_ |= shard_bit(shard);
    if (!lost && in) safe |= shard_bit(shard);
  }
  if (lost_ & ~fenced_) return Verdict::failed_drive_still_in;
  const WriteQuorum quorum = write_quorum(view.map(), *set);
  return static_cast<unsigned>(std::popcount(safe)) >= quorum.required ? Verdict::safe : Verdict::too_few;
}

boost::asio::awaitable<Flight::Verdict> Flight::failed_drives_out() {
  auto deadline = std::chrono::steady_clock::now() + core_->options().fence_wait;
  if (has_resent_in_vain_) deadline -= resend_period(core_->options());
  for (;;) {
    const auto view = core_->view();
    const Verdict verdict = judge(*view);
    if (verdict != Verdict::failed_drive_still_in || failure_ || (map_is_late_ && hopeless())) co_return verdict;
    map_is_late_ = !co_await core_->wait_for_map(view->map().version, deadline);
    if (map_is_late_) co_return verdict;
  }
}

bool Flight::has_other_set() {
  const auto view = core_->view();
  const auto has_failed = [&](DriveIndex drive) {
    for (std::uint8_t shard = 0; shard < extent_.shape.total(); ++shard) {
      if ((lost_ & shard_bit(shard)) && drives_[shard] == drive) return view->map().is_in(drive);
    }
    return false;
  };
  return std::ranges::any_of(view->writable_sets(), [&](const StripeSet* set) {
    return view->is_served(*set) && std::ranges::none_of(set->members, has_failed);
  });
}

Task<WrittenExtent> Flight::settle() {
  FIRN_ASSERT(under_way_ == 0);
  const Verdict verdict = co_await failed_drives_out();
  if (auto reason = hopeless()) co_return std::move(*reason);
  if (verdict == Verdict::failed_drive_still_in) {
    co_return error(Errc::durability_unavailable, "a failed drive was not fenced in time" + cause_);
  }
  if (verdict == Verdict::too_few) {
    co_return error(Errc::durability_unavailable, "too few shards were synced for write quorum");
  }
  co_return WrittenExtent{
      .id = extent_.id, .set = extent_.set, .epoch = *epoch_, .length_bytes = extent_.length_bytes(), .missing = lost_};
}

}  // namespace firn::volume
