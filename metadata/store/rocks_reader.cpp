#include <rocksdb/db.h>
#include <rocksdb/iterator.h>
#include <rocksdb/version.h>

#include <algorithm>
#include <system_error>
#include <thread>

#include "firn/base/log.h"
#include "firn/base/retry.h"
#include "store/rocks_store.h"

namespace firn::metadata {
namespace {

/// The scan budget of one read on an io thread: a page of 1,000 rows, plus one to detect truncation. About 0.6 ms, less
/// than serialising the page as XML.
constexpr std::uint64_t kStepsMax = 1'024;
/// A seek costs as much as some eight rows.
constexpr std::uint64_t kStepsOfSeek = 8;
/// At most this many removed rows are crossed to get to the next one, so that they are few beside the steps.
constexpr std::uint64_t kRemovedRowsMax = 16;
/// Roughly the number of copies of a file.
constexpr int kAttempts = 4;
/// The queue depth that a hard disk reorders. Starting the threads takes a millisecond, less than one seek.
constexpr std::size_t kReadsAtOnce = 32;

rocksdb::Slice slice(std::string_view text) { return {text.data(), text.size()}; }
std::string_view view(const rocksdb::Slice& text) { return {text.data(), text.size()}; }

}  // namespace

RocksReader::RocksReader(const RocksStore& store, Wait wait, const rocksdb::Snapshot* snapshot)
    : store_(store), snapshot_(snapshot), steps_left_(wait == Wait::allowed ? UINT64_MAX : kStepsMax) {
  options_.snapshot = snapshot;
  // Firn never deletes ranges. With their handling on, RocksDB before 8.7 drops a read error at the start of a table
  // and skips the rest of that level (docs/internals/rocksdb.md).
  options_.ignore_range_deletions = true;
#if ROCKSDB_MAJOR >= 9 || (ROCKSDB_MAJOR == 8 && ROCKSDB_MINOR >= 10)
  options_.auto_readahead_size = false;  // On by default from 8.10, for scans with an upper bound.
#endif
  if (wait == Wait::allowed) return;
  waitless_.emplace();
  options_.max_skippable_internal_keys = kRemovedRowsMax;
}

RocksReader RocksReader::snapshot(const RocksStore& store) { return {store, Wait::allowed, store.db().GetSnapshot()}; }

RocksReader::RocksReader(RocksReader&& other) noexcept
    : store_(other.store_),
      snapshot_(std::exchange(other.snapshot_, nullptr)),
      options_(other.options_),
      steps_left_(other.steps_left_) {}

RocksReader::~RocksReader() {
  if (snapshot_ != nullptr) store_.db().ReleaseSnapshot(snapshot_);
}

Error RocksReader::failure(const rocksdb::Status& status) const {
  met_removals_ = met_removals_ || status.IsIncomplete();
  // The blocking retry diagnoses the error.
  return waitless_ ? too_long() : rocks_error(status, "read");
}

Error RocksReader::too_long() const {
  would_wait_ = true;
  return error(Errc::cancelled, "a read would have to wait");
}

void RocksReader::spend(std::uint64_t steps) const {
  would_wait_ = would_wait_ || steps > steps_left_;
  steps_left_ -= std::min(steps, steps_left_);
}

bool RocksReader::heals(const rocksdb::Status& status) const {
  const auto& heal = store_.events().heal;
  return !waitless_ && heal && heal(status.ToString());
}

Result<bool> RocksReader::get(Family family, std::string_view key, std::string& value) const {
  rocksdb::PinnableSlice found;
  for (Retry retry(kAttempts);;) {
    const rocksdb::Status status = store_.db().Get(options_, store_.handle(family), slice(key), &found);
    if (waitless_ && waitless_->failed()) return too_long();
    if (status.ok()) {
      value.assign(found.data(), found.size());
      return true;
    }
    if (status.IsNotFound()) return false;
    if (!status.IsCorruption() || !retry.again() || !heals(status)) return failure(status);
    found.Reset();
  }
}

class RocksCursor final : public Cursor {
 public:
  RocksCursor(const RocksReader& reader, Family family, std::string_view to)
      : reader_(reader), family_(family), to_(to), bound_(to_) {
    reopen();
  }
  bool valid() const override { return !reader_.would_wait() && iterator_->Valid(); }
  std::string_view key() const override { return view(iterator_->key()); }
  std::string_view value() const override { return view(iterator_->value()); }
  void next() override {
    reader_.spend(1);
    last_.assign(key());
    iterator_->Next();
    settle([&] {
      iterator_->Seek(last_);
      if (iterator_->Valid() && key() == last_) iterator_->Next();
    });
  }
  void seek(std::string_view key) override {
    // Seek would clear the iterator's error.
    if (!iterator_->status().ok()) return;
    reader_.spend(kStepsOfSeek);
    iterator_->Seek(slice(key));
    settle([&] { iterator_->Seek(slice(key)); });
  }
  Result<> status() const override {
    const rocksdb::Status status = iterator_->status();
    if (!status.ok()) return reader_.failure(status);
    return reader_.would_wait() ? reader_.too_long() : Result<>();
  }

 private:
  void reopen() {
    rocksdb::ReadOptions options = reader_.options_;
    if (!to_.empty()) options.iterate_upper_bound = &bound_;
    iterator_.reset(reader_.store_.db().NewIterator(options, reader_.store_.handle(family_)));
  }
  /// When a bad block stopped the iterator and its file was repaired, opens another and calls `go` to get where it was.
  template <class Go>
  void settle(Go go) {
    for (int attempt = 1; attempt < kAttempts && !iterator_->Valid() && iterator_->status().IsCorruption(); ++attempt) {
      // A new iterator sees the current state, unless the reader has a snapshot.
      if (!reader_.heals(iterator_->status())) return;
      reopen();
      go();
    }
  }

  const RocksReader& reader_;
  Family family_;
  std::string to_;
  rocksdb::Slice bound_;
  std::string last_;  ///< Kept from step to step, so that it is allocated once.
  std::unique_ptr<rocksdb::Iterator> iterator_;
};

/// Where all is in memory this costs the first read and the one in the middle, which are then made twice.
void RocksReader::read_ahead(const std::vector<Read>& reads) const {
  const auto waits = [&](const Read& read) {
    const RocksReader reader(store_, Wait::never);
    read(reader);
    return reader.would_wait();
  };
  if (reads.empty() || (!waits(reads.front()) && !waits(reads[reads.size() / 2]))) return;
  std::atomic<std::size_t> next{0};
  const auto work = [&] {
    const RocksReader reader(store_, Wait::allowed);
    for (std::size_t i = next++; i < reads.size(); i = next++) reads[i](reader);
  };
  std::vector<std::thread> others;
  try {
    while (others.size() + 1 < std::min(reads.size(), kReadsAtOnce)) others.emplace_back(work);
  } catch (const std::system_error&) {  // Out of threads: continue more slowly.
  }
  work();
  for (std::thread& other : others) other.join();
}

std::unique_ptr<Cursor> RocksReader::scan(Family family, std::string_view from, std::string_view to) const {
  auto cursor = std::make_unique<RocksCursor>(*this, family, to);
  cursor->seek(from);
  return cursor;
}

}  // namespace firn::metadata
