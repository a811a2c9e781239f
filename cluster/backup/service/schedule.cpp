#include "service/schedule.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "firn/base/invariant.h"
#include "firn/base/log.h"
#include "firn/base/time_formats.h"
#include "firn/cluster/recovery/state.h"
#include "firn/maintenance/backup_holds.h"

namespace firn::backup {
namespace {

using std::chrono::milliseconds;

constexpr milliseconds kPollMax{60'000};
constexpr milliseconds kRetryMax{300'000};
/// Lets a short interval outlast an election.
constexpr milliseconds kOverdueMin{10'000};
constexpr std::chrono::hours kLookPeriod{1};

UnixMs wall_now() { return system_clock_source().now_unix_ms(); }

bool has_id(const std::vector<std::string>& ids, const std::string& id) { return std::ranges::count(ids, id) != 0; }

bool is_own(const Ledger& ledger, const Name& name) {
  return has_id(ledger.verified, name.id) || has_id(ledger.abandoned, name.id) || name.text() == ledger.pending;
}

jobs::Outcome nothing_due() { return {jobs::Outcome::Kind::idle, "no backup is due"}; }

}  // namespace

std::uint64_t next_number(const std::vector<StoredBackup>& backups) {
  return backups.empty() ? 1 : backups.back().name.number + 1;
}

Schedule::Schedule(Workspace& workspace, Location target, const Settings& settings)
    : workspace_(workspace),
      target_(std::move(target)),
      target_identity_(target_.is_s3() ? target_.text() + " at " + target_.access.url : target_.text()),
      interval_(settings.interval),
      keep_(settings.keep),
      deletion_stops_(settings.deletion_stops),
      started_ms_(wall_now()) {}

jobs::Job Schedule::job() {
  return {.name = "metadata-backup",
          .scope = jobs::Scope::cluster_leader,
          .interval = std::min(milliseconds(interval_) / 10, kPollMax),
          .step = [this](jobs::Run& run) { return step(run); },
          .retry_max = std::min<milliseconds>(interval_, kRetryMax),
          .fenced = false};
}

Task<std::string> Schedule::read_entry() {
  Result<std::string> stored = co_await workspace_.node().metadata.find_config(kLedgerEntry);
  if (stored.code() == Errc::not_found) co_return std::string();
  co_return stored;
}

// A restored store starts a new ledger, because it must not delete the backups that it can be restored from.
Ledger Schedule::current_ledger(const std::string& stored) const {
  Ledger ledger = decode_ledger(stored);
  const std::uint64_t version = workspace_.node().keeper.current().version;
  if (ledger.series.empty() || version >= ledger.map_version + server::kRecoveryStep) {
    ledger = {.series = random_tag(), .map_version = version};
  }
  if (ledger.target != target_identity_) {
    ledger.target = target_identity_;
    ledger.since_ms = started_ms_;
    ledger.last.clear();
    ledger.failure.clear();
  }
  return ledger;
}

// A backup from the future counts as old, so that a clock that was ahead cannot suspend the schedule.
milliseconds Schedule::age_of(const Name& backup) const {
  if (backup.id != own_id_) return std::chrono::abs(milliseconds(wall_now() - backup.time_ms));
  return std::chrono::duration_cast<milliseconds>(system_clock_source().steady_now() - own_began_);
}

bool Schedule::is_due(const Ledger& ledger) const {
  const auto last = parse_name(ledger.last);
  return !last || age_of(*last) >= interval_;
}

bool Schedule::has_work(const Ledger& ledger) const {
  return is_due(ledger) || !ledger.pending.empty() || !ledger.failure.empty();
}

Task<Status> Schedule::status() {
  CO_TRY_LET(const std::string stored, co_await read_entry());
  const Ledger ledger = current_ledger(stored);
  Status status{.failure = ledger.failure, .failing_since_ms = ledger.failing_since_ms};
  milliseconds age = std::chrono::abs(milliseconds(wall_now() - ledger.since_ms));
  if (auto last = parse_name(ledger.last)) {
    age = age_of(*last);
    CO_TRY_LET(status.has_yielded, co_await objects::has_yielded(workspace_.node().metadata, last->id));
    status.last = {*std::move(last), ledger.last_bytes};
  }
  status.age = std::chrono::duration_cast<std::chrono::seconds>(age);
  const milliseconds late = age - std::max<milliseconds>(2 * interval_, kOverdueMin);
  if (late.count() > 0) status.overdue_since_ms = wall_now() - late.count();
  co_return status;
}

// Configuration entries have no fence. A deposed leader that passes this check at worst drops an id from the ledger,
// and `survey` then ends the series.
Task<> Schedule::save(Pass& pass) {
  std::string text = encode_ledger(pass.ledger);
  if (text == pass.stored) co_return Unit{};
  CO_TRY_LET(const std::string stored, co_await read_entry());
  if (pass.run.stopping() || stored != pass.stored) co_return error(Errc::cancelled, "another node has taken over");
  CO_TRY(co_await workspace_.node().metadata.put_config(std::string(kLedgerEntry), text));
  pass.stored = std::move(text);
  co_return Unit{};
}

Task<jobs::Outcome> Schedule::step(jobs::Run& run) {
  CO_TRY_LET(const std::string stored, co_await read_entry());
  Pass pass{run, nullptr, stored, current_ledger(stored)};
  Ledger& ledger = pass.ledger;
  CO_TRY(co_await save(pass));
  if (const Result<> marked = co_await mark_released(ledger); !marked) {
    log::warn("cannot mark the newest backup as released: {}", reason_of(marked.error()));
  }
  const auto now = system_clock_source().steady_now();
  if (!has_work(ledger) && now < look_at_) co_return nothing_due();
  look_at_ = now + kLookPeriod;
  pass.store = workspace_.open(target_, [&run] { return run.stopping(); });
  const Result<jobs::Outcome> outcome = co_await work(pass);
  if (outcome.code() == Errc::cancelled || workspace_.stopped()) co_return Errc::cancelled;
  if (!outcome && ledger.failure.empty()) ledger.failing_since_ms = wall_now();
  ledger.failure = outcome ? std::string() : reason_of(outcome.error());
  const Result<> saved = co_await save(pass);
  if (!outcome) co_return error(outcome.error().code, ledger.failure);
  if (!saved) co_return saved.error();
  co_return outcome;
}

Task<jobs::Outcome> Schedule::work(Pass& pass) {
  Ledger& ledger = pass.ledger;
  CO_TRY(co_await workspace_.check_outside(*pass.store, target_));
  CO_TRY_LET(const std::vector<StoredBackup> backups, co_await survey(pass));
  const auto exists = [&backups](const std::string& name) {
    return std::ranges::any_of(backups, [&name](const StoredBackup& each) { return each.name.text() == name; });
  };
  if (!ledger.last.empty() && !exists(ledger.last)) {
    log::warn("the backup {}{} is gone", target_.text(), ledger.last);
    ledger.last.clear();
  }
  if (!has_work(ledger)) co_return nothing_due();
  if (!ledger.pending.empty()) CO_TRY(co_await finish_pending(pass, exists(ledger.pending)));
  if (is_due(ledger)) {
    CO_TRY(co_await upload(pass, std::max(next_number(backups), ledger.number + 1)));
    CO_TRY(co_await finish_pending(pass, true));
  }
  if (const Result<> pruned = co_await prune(pass); !pruned) {
    co_return client_error(pruned.error().code, "cannot remove old backups: " + reason_of(pruned.error()));
  }
  co_return jobs::Outcome{jobs::Outcome::Kind::worked, "verified " + target_.text() + ledger.last};
}

// A backup in this series that the ledger does not list was written by a copy of the drives, or by this store before
// a rollback. Both stores then leave the series, so that neither deletes what the other may need.
Task<std::vector<StoredBackup>> Schedule::survey(Pass& pass) {
  Ledger& ledger = pass.ledger;
  CO_TRY_LET(pass.files, co_await pass.store->list());
  const std::vector<StoredFile>& files = pass.files;
  std::vector<StoredBackup> backups = backups_in(files, workspace_.cluster());
  const std::string marker = closed_marker(workspace_.cluster(), ledger.series);
  const bool is_closed = std::ranges::count(files, marker, &StoredFile::name) != 0;
  const bool is_shared = std::ranges::any_of(backups, [&ledger](const StoredBackup& each) {
    return each.name.series == ledger.series && !is_own(ledger, each.name);
  });
  if (!is_closed && !is_shared) co_return backups;
  if (!is_closed) CO_TRY(co_await pass.store->touch(marker));
  log::warn("another copy of this store has used {}: the backups of series {} are kept until you delete them",
            target_.text(), ledger.series);
  ledger.series = random_tag();
  ledger.verified.clear();
  ledger.abandoned.clear();
  CO_TRY(co_await save(pass));
  co_return backups;
}

Task<> Schedule::upload(Pass& pass, std::uint64_t number) {
  const Name name{workspace_.cluster(), number, to_whole_seconds(wall_now()), pass.ledger.series, random_tag()};
  own_id_ = name.id;
  own_began_ = system_clock_source().steady_now();
  metadata::Client& metadata = workspace_.node().metadata;
  CO_TRY(co_await end_other_holds(pass.ledger));
  CO_TRY_LET(const std::uint32_t level, co_await metadata.read(metadata::GetFeatureLevel{}));
  // A hold lapses, so that deleted data does not stay for ever once the schedule is removed.
  const milliseconds lifetime = std::max<milliseconds>(kHoldMin, 2 * interval_);
  if (level >= kLevelOfHolds) CO_TRY(co_await objects::open_hold(metadata, name.id, wall_now() + lifetime.count()));
  const Result<File> snapshot = co_await workspace_.snapshot();
  if (!snapshot) CO_TRY(co_await end_other_holds(pass.ledger, name.id));
  CO_TRY(snapshot);
  CO_TRY(co_await objects::close_hold(metadata, name.id));
  pass.ledger.number = number;
  pass.ledger.pending = name.text();
  CO_TRY(co_await save(pass));
  co_return co_await pass.store->upload(name.text(), *snapshot);
}

// Also completes the attempt of an earlier leader or process. After a failure that is not damage, the backup stays
// pending and is read again.
Task<> Schedule::finish_pending(Pass& pass, bool is_uploaded) {
  Ledger& ledger = pass.ledger;
  const std::string name = ledger.pending, id = parse_name(name).value_or(Name()).id;
  Result<std::uint64_t> bytes = std::uint64_t{0};
  if (is_uploaded) {
    bytes = co_await workspace_.verify(*pass.store, name);
    if (!bytes && bytes.code() != Errc::corrupt) co_return bytes.error();
  } else {
    co_await pass.store->discard_upload(name);
  }
  if (!bytes) {
    [[maybe_unused]] const Result<> removed = co_await pass.store->remove(name);  // `prune` tries again.
  }
  ledger.pending.clear();
  if (is_uploaded && bytes) {
    ledger.verified.push_back(id);
    ledger.last = name;
    ledger.last_bytes = *bytes;
  } else {
    ledger.abandoned.push_back(id);
  }
  CO_TRY(co_await save(pass));
  CO_TRY(co_await end_other_holds(ledger));
  if (!bytes) co_return bytes.error();
  co_return Unit{};
}

// Without a last backup, as after a restore or a change of the target, any hold but those of failed attempts
// may belong to the newest backup. A restored backup contains its own hold, and that of the backup before it.
Task<> Schedule::end_other_holds(const Ledger& ledger, std::string failed_id) {
  metadata::Client& metadata = workspace_.node().metadata;
  std::vector<std::string> kept;
  if (const auto last = parse_name(ledger.last)) {
    kept.push_back(last->id);
  } else {
    CO_TRY_LET(const objects::BackupHolds holds, co_await objects::read_active_holds(metadata, wall_now()));
    for (const objects::BackupHold& hold : holds) {
      if (hold.backup != failed_id && !has_id(ledger.abandoned, hold.backup)) kept.push_back(hold.backup);
    }
  }
  co_return co_await objects::retain_holds(metadata, std::move(kept));
}

// `firn recover` may find no metadata, so it must learn this at the target.
Task<> Schedule::mark_released(const Ledger& ledger) {
  const auto last = parse_name(ledger.last);
  if (!last || last->id == released_id_) co_return Unit{};
  CO_TRY_LET(const bool has_yielded, co_await objects::has_yielded(workspace_.node().metadata, last->id));
  if (!has_yielded) co_return Unit{};
  const std::shared_ptr<Store> store = workspace_.open(target_);
  CO_TRY(co_await store->touch(released_marker(*last)));
  released_id_ = last->id;
  co_return Unit{};
}

// Counts only verified backups that exist, so the last one is never removed.
Task<> Schedule::prune(Pass& pass) {
  Ledger& ledger = pass.ledger;
  CO_TRY_LET(const std::vector<StoredBackup> backups, co_await survey(pass));
  std::size_t kept = 0;
  std::vector<Name> surplus;
  for (auto each = backups.rbegin(); each != backups.rend(); ++each) {
    const Name& name = each->name;
    if (name.series != ledger.series) continue;
    const bool is_surplus = has_id(ledger.verified, name.id) ? ++kept > keep_ : has_id(ledger.abandoned, name.id);
    if (is_surplus) surplus.push_back(name);
  }
  for (auto name = surplus.rbegin(); name != surplus.rend() && kept != 0 && !deletion_stops_(); ++name) {
    if (pass.run.stopping()) co_return Errc::cancelled;
    CO_TRY(FIRN_INVARIANT(name->text() != ledger.last && is_own(ledger, *name)));
    CO_TRY(co_await pass.store->remove(name->text()));
    const std::string marker = released_marker(*name);
    if (std::ranges::count(pass.files, marker, &StoredFile::name) != 0) CO_TRY(co_await pass.store->remove(marker));
    std::erase(ledger.verified, name->id);
  }
  co_return Unit{};
}

}  // namespace firn::backup
