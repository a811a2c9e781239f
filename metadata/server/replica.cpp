#include "server/replica.h"

#include <chrono>
#include <iterator>
#include <utility>

#include "files/crash_point.h"
#include "firn/base/clock.h"
#include "firn/base/log.h"
#include "firn/base/metrics.h"
#include "firn/base/runtime.h"
#include "firn/base/try.h"
#include "firn/metadata/entries.h"
#include "query/query.h"
#include "rows/scoped.h"

namespace firn::metadata {
namespace {

/// These limit the delay of the batch's first response, and of the read barriers that wait for it.
constexpr std::size_t kApplyBatchBytesMax = 1 << 20;
constexpr std::chrono::milliseconds kApplyBatchTimeMax{1};

/// Counts the thread's CPU time since its last batch, which needs only one system call for each.
void note_batch_cpu() {
  static Histogram& seconds =
      metrics().histogram("firn_metadata_apply_cpu_seconds", "CPU time of a batch of metadata log entries", {},
                          {0.001, 0.005, 0.01, 0.025, 0.05, 0.075, 0.1, 0.25, 1});
  thread_local std::chrono::nanoseconds last = thread_cpu_time();
  const std::chrono::nanoseconds now = thread_cpu_time();
  seconds.observe(std::chrono::duration<double>(now - std::exchange(last, now)).count());
}

struct Touched {
  bool identity = false, bucket_settings = false;
};

/// Looks at the rows that a command writes, so that no command can change a watched entry unnoticed.
Touched watched_entries_in(const Transaction& changes) {
  static const std::string kRows = kEntryRows.prefix();
  static const std::string kIdentity = kEntryRows.key(kClusterScope, "iam-");
  static const std::string kSetting = entry_suffix(kSettingKind, {});
  static const std::string kVersioning = entry_suffix("versioning", {});
  static const std::string kNotification = entry_suffix("notification", {});
  const Transaction::Changes& rows = changes.changes()[static_cast<std::size_t>(kEntryRows.family)];
  Touched touched;
  for (auto row = rows.lower_bound(kRows); row != rows.end() && row->first.starts_with(kRows); ++row) {
    touched.identity |= row->first.starts_with(kIdentity);
    const std::string_view suffix = ScopedRows::suffix_of(row->first);
    touched.bucket_settings |=
        suffix.starts_with(kSetting) || suffix.starts_with(kVersioning) || suffix.starts_with(kNotification);
  }
  return touched;
}

}  // namespace

Replica::Replica(RocksStore& store, GroupId group, Applier applier, Events events, std::uint32_t known_level)
    : group_(group),
      events_(std::move(events)),
      known_level_(known_level),
      batch_(store),
      applier_(std::move(applier)) {
  publish(applier_.progress());
}

Replica::~Replica() { stop(); }

/// Publishes the index last, so that a reader that waits for it sees the other fields.
void Replica::publish(const Progress& progress) {
  shard_epoch_.store(progress.shard_epoch, std::memory_order_release);
  if (feature_level_.load(std::memory_order_relaxed) != progress.feature_level) {
    feature_level_.store(progress.feature_level, std::memory_order_release);
    if (events_.level_changed) events_.level_changed(progress.feature_level);
  }
  next_freed_.store(progress.next_freed, std::memory_order_release);
  time_ms_.store(progress.time_ms, std::memory_order_release);
  applied_index_.store(progress.applied_index, std::memory_order_release);
}

Result<std::unique_ptr<Replica>> Replica::open(RocksStore& store, GroupId group, Events events,
                                               std::uint32_t known_level) {
  const RocksReader reader(store, Wait::allowed);
  TRY_LET(Applier applier, Applier::open(reader, group, known_level));
  TRY_LET(std::vector<Bucket> buckets, query::all_buckets(reader));
  std::unique_ptr<Replica> replica(new Replica(store, group, std::move(applier), std::move(events), known_level));
  replica->buckets_.load(std::move(buckets));
  return replica;
}

Result<> Replica::reload() {
  batch_.forget();
  TRY_LET(applier_, Applier::open(batch_, group_, known_level_));
  TRY_LET(std::vector<Bucket> buckets, query::all_buckets(batch_));
  const Result<MapRecord> map = query::cluster_map(batch_);
  if (!map && map.code() != Errc::not_found) return map.error();
  buckets_.load(std::move(buckets));
  raise(Watched::identity);
  raise(Watched::bucket_settings);
  raise(Watched::anything);
  publish(applier_.progress());
  if (map && events_.map_changed) events_.map_changed(*map);
  return {};
}

Result<> Replica::stage(std::uint64_t index, const LogEntry& entry) {
  FIRN_ASSERT(!effects_.any());
  Transaction changes(batch_);
  TRY_LET(Outcome outcome, applier_.apply(index, entry, changes));
  const Touched touched = watched_entries_in(changes);
  batch_.add(changes);
  ++batch_entries_;
  effects_.is_leap = entry.kind == LogEntry::Kind::leap;
  effects_.identity = touched.identity || effects_.is_leap;
  // The entries of a deleted or replaced bucket are out of reach at once, although their rows are erased later.
  effects_.bucket_settings = touched.bucket_settings || effects_.is_leap || outcome.removed || !outcome.changed.empty();
  effects_.outcome = std::move(outcome);
  return {};
}

Result<> Replica::write_batch() {
  static Counter& entries = metrics().counter("firn_metadata_applied_entries_total", "Metadata log entries applied");
  static Counter& batches = metrics().counter("firn_metadata_apply_batches_total", "Writes that those entries took");
  entries.add(std::exchange(batch_entries_, 0));
  batches.add();
  const Effects effects = std::exchange(effects_, {});
  crash_point("batch staged");
  TRY(batch_.write());
  crash_point("applied");
  if (effects.identity) raise(Watched::identity);
  if (effects.bucket_settings) raise(Watched::bucket_settings);
  if (effects.is_leap) {  // Buckets may be called otherwise now.
    TRY_LET(std::vector<Bucket> buckets, query::all_buckets(batch_));
    buckets_.load(std::move(buckets));
  }
  const Outcome& outcome = effects.outcome;
  if (outcome.created) buckets_.add(*outcome.created);
  for (const Bucket& bucket : outcome.changed) buckets_.add(bucket);
  if (outcome.removed) buckets_.remove(*outcome.removed);
  raise(Watched::anything);
  publish(applier_.progress());
  if (outcome.map && events_.map_changed) events_.map_changed(*outcome.map);
  return {};
}

Result<> Replica::replay(std::uint64_t index, const LogEntry& entry) {
  TRY(stage(index, entry));
  return write_batch();
}

/// The entry is in the log: the next start applies it, or finds out why it can't.
void Replica::fail(std::uint64_t index, const Error& why) {
  failed_.store(true, std::memory_order_release);
  log::error("metadata: entry {} can't be applied: {}", index, why.detail);
  if (events_.failed) events_.failed(why);
}

void Replica::finish_batch() {
  if (batch_entries_ == 0) return;
  if (const Result<> written = write_batch(); !written) {
    fail(applied_index() + 1, written.error());
    for (AnsweredProposal& each : answers_) each.answer = error(Errc::ambiguous, written.error().detail);
  }
  deliver_answers(std::exchange(answers_, {}));
  if (events_.batch_applied) events_.batch_applied();
  note_batch_cpu();
}

void Replica::apply(std::vector<CommittedEntry>& entries) {
  std::chrono::steady_clock::time_point due;
  for (CommittedEntry& entry : entries) {
    if (batch_entries_ == 0) due = std::chrono::steady_clock::now() + kApplyBatchTimeMax;
    const Result<> staged = failed() ? Result<>(error(Errc::ambiguous, "the metadata state has failed"))
                                     : stage(entry.index, entry.entry());
    std::unique_ptr<CommandProposal> proposal(static_cast<CommandProposal*>(entry.proposal.release()));
    if (!staged) {
      finish_batch();
      if (!failed()) fail(entry.index, staged.error());
      if (proposal) proposal->fail(error(Errc::ambiguous, staged.error().detail));
      continue;
    }
    if (proposal) answers_.push_back({std::move(proposal), std::move(effects_.outcome.answer)});
    if (effects_.any() || batch_entries_ >= batch_entries_max_ || batch_.bytes() >= kApplyBatchBytesMax ||
        std::chrono::steady_clock::now() >= due) {
      finish_batch();
    }
  }
  finish_batch();
}

void Replica::start(std::size_t batch_entries_max) {
  batch_entries_max_ = batch_entries_max;
  thread_ = std::thread([this] { run(); });
}

void Replica::stop() {
  {
    const std::lock_guard lock(mutex_);
    stopping_ = true;
  }
  wake_.notify_all();
  if (thread_.joinable()) thread_.join();
}

void Replica::take(std::vector<CommittedEntry> entries) {
  std::unique_lock lock(mutex_);
  wake_.wait(lock, [this] { return batches_.size() < kBatchesAhead; });
  batches_.push_back(std::move(entries));
  lock.unlock();
  wake_.notify_all();
}

void Replica::drain() {
  std::unique_lock lock(mutex_);
  wake_.wait(lock, [this] { return batches_.empty(); });
}

void Replica::run() {
  name_this_thread("firn-apply");
  std::unique_lock lock(mutex_);
  while (true) {
    wake_.wait(lock, [this] { return stopping_ || !batches_.empty(); });
    if (batches_.empty()) return;
    // They stay in the queue, empty, so that `take` and `drain` still count them.
    const auto taken = std::ssize(batches_);
    std::vector<CommittedEntry> entries = std::move(batches_.front());
    for (auto more = std::next(batches_.begin()); more != batches_.end(); ++more) {
      std::ranges::move(*more, std::back_inserter(entries));
    }
    lock.unlock();
    apply(entries);
    entries.clear();
    lock.lock();
    batches_.erase(batches_.begin(), batches_.begin() + taken);
    wake_.notify_all();
  }
}

}  // namespace firn::metadata
