#include "server/replica.h"

#include "files/crash_point.h"
#include "firn/base/log.h"
#include "firn/base/try.h"
#include "query/query.h"
#include "rows/scoped.h"

namespace firn::metadata {
namespace {

struct Touched {
  bool identity = false, bucket_settings = false;
};

/// Looks at the rows that a command writes, so that no command can change a watched entry unnoticed.
Touched watched_entries_in(const Transaction& changes) {
  static const std::string kRows = kEntryRows.prefix();
  static const std::string kIdentity = kEntryRows.key(kClusterScope, "iam-");
  static const std::string kSetting = entry_suffix("s3-setting", {});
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
    : store_(store),
      group_(group),
      events_(std::move(events)),
      known_level_(known_level),
      reader_(store, Wait::allowed),
      applier_(std::move(applier)) {
  publish(applier_.progress());
}

Replica::~Replica() { stop(); }

/// The index last: whoever waits for it finds the rest.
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
  TRY_LET(applier_, Applier::open(reader_, group_, known_level_));
  TRY_LET(std::vector<Bucket> buckets, query::all_buckets(reader_));
  const Result<MapRecord> map = query::cluster_map(reader_);
  if (!map && map.code() != Errc::not_found) return map.error();
  buckets_.load(std::move(buckets));
  raise(Watched::identity);
  raise(Watched::bucket_settings);
  publish(applier_.progress());
  if (map && events_.map_changed) events_.map_changed(*map);
  return {};
}

Result<Outcome> Replica::apply(std::uint64_t index, const LogEntry& entry) {
  Transaction changes(reader_);
  TRY_LET(Outcome outcome, applier_.apply(index, entry, changes));
  const Touched touched = watched_entries_in(changes);
  TRY(store_.commit(changes));
  crash_point("applied");
  const bool is_leap = entry.kind == LogEntry::Kind::leap;
  if (touched.identity || is_leap) raise(Watched::identity);
  // The entries of a deleted or replaced bucket are out of reach at once, although their rows are erased later.
  if (touched.bucket_settings || is_leap || outcome.removed || !outcome.changed.empty()) {
    raise(Watched::bucket_settings);
  }
  if (is_leap) {  // Buckets may be called otherwise now.
    TRY_LET(std::vector<Bucket> buckets, query::all_buckets(reader_));
    buckets_.load(std::move(buckets));
  }
  if (outcome.created) buckets_.add(*outcome.created);
  for (const Bucket& bucket : outcome.changed) buckets_.add(bucket);
  if (outcome.removed) buckets_.remove(*outcome.removed);
  publish(applier_.progress());
  if (outcome.map && events_.map_changed) events_.map_changed(*outcome.map);
  return outcome;
}

Result<> Replica::replay(std::uint64_t index, const LogEntry& entry) {
  TRY(apply(index, entry));
  return {};
}

void Replica::apply(CommittedEntry& entry) {
  auto* const proposal = static_cast<CommandProposal*>(entry.proposal.get());
  if (failed()) {
    if (proposal != nullptr) proposal->fail(error(Errc::ambiguous, "the metadata state has failed"));
    return;
  }
  Result<Outcome> outcome = apply(entry.index, entry.entry());
  if (outcome) {
    if (proposal != nullptr) proposal->answer(std::move(outcome->answer));
    return;
  }
  // It is in the log: the next start applies it, or finds out why it can't.
  failed_.store(true, std::memory_order_release);
  log::error("metadata: entry {} can't be applied: {}", entry.index, outcome.error().detail);
  if (events_.failed) events_.failed(outcome.error());
  if (proposal != nullptr) proposal->fail(error(Errc::ambiguous, outcome.error().detail));
}

void Replica::start() {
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
  std::unique_lock lock(mutex_);
  while (true) {
    wake_.wait(lock, [this] { return stopping_ || !batches_.empty(); });
    if (batches_.empty()) return;
    std::vector<CommittedEntry> entries = std::move(batches_.front());
    lock.unlock();
    for (CommittedEntry& entry : entries) apply(entry);
    if (events_.batch_applied) events_.batch_applied();
    lock.lock();
    batches_.pop_front();
    wake_.notify_all();
  }
}

}  // namespace firn::metadata
