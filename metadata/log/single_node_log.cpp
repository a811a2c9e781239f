#include "log/single_node_log.h"

#include <algorithm>
#include <bit>
#include <future>

#include "files/crash_point.h"
#include "files/posix_file.h"
#include "firn/base/digest.h"
#include "firn/base/log.h"
#include "firn/base/runtime.h"
#include "firn/base/spelled.h"
#include "firn/base/try.h"

namespace firn::metadata {
namespace {

/// The limit on a batch's entry bytes, excluding headers and padding.
constexpr std::size_t kBatchEntryBytesMax = kBatchBytesMax / 2;
/// Limits a batch of small entries, to keep the response latency low.
constexpr std::size_t kBatchEntriesMax = 4'096;

}  // namespace

SingleNodeLog::SingleNodeLog(LogSet& set, Clock& clock, std::vector<Member> members, Options options)
    : set_(set), clock_(clock), options_(options), members_(std::move(members)) {}

SingleNodeLog::~SingleNodeLog() { stop(); }

Result<std::unique_ptr<SingleNodeLog>> SingleNodeLog::open(LogSet& set, Clock& clock, std::vector<Member> members,
                                                           Options options, const Replay& replay) {
  std::unique_ptr<SingleNodeLog> log(new SingleNodeLog(set, clock, std::move(members), options));
  const RecoveryInput input{.members = directories(log->members_),
                            .identity = set.record().identity,
                            .after_index = log->options_.after_index};
  TRY_LET(RecoveredLog recovered, recover_log(input, replay));
  std::ranges::sort(recovered.failed, std::greater(), [](const auto& failure) { return failure.first; });
  for (const auto& [position, why] : recovered.failed) {
    log::error("metadata log: {}: {}", spelled(log->members_[position].drive), why.detail);
    log->members_.erase(log->members_.begin() + static_cast<std::ptrdiff_t>(position));
  }
  log->used_.assign(recovered.used.begin(), recovered.used.end());
  log->free_ = std::move(recovered.free);
  log->next_index_ = recovered.next_index;
  log->position_ = recovered.position;
  for (const LogSlot& slot : log->used_) log->next_slot_ = std::max(log->next_slot_, slot.number + 1);
  for (const LogSlot& slot : log->free_) log->next_slot_ = std::max(log->next_slot_, slot.number + 1);
  if (!log->used_.empty()) log->last_sequence_ = log->used_.back().file.sequence;
  if (log->used_.empty() && log->free_.empty()) TRY(log->add_file(0));
  return log;
}

std::vector<LogDirectory*> SingleNodeLog::directories(const std::vector<Member>& members) {
  std::vector<LogDirectory*> all;
  for (const Member& member : members) all.push_back(member.directory.get());
  return all;
}

std::vector<DriveIndex> SingleNodeLog::members() const {
  const std::lock_guard lock(mutex_);
  std::vector<DriveIndex> all;
  for (const Member& member : members_) all.push_back(member.drive);
  return all;
}

void SingleNodeLog::start(Sink sink) {
  sink_ = std::move(sink);
  set_number_ = 0;
  thread_ = std::thread([this] {
    name_this_thread("firn-log");
    run();
  });
}

void SingleNodeLog::stop() {
  {
    const std::lock_guard lock(mutex_);
    stopping_ = true;
  }
  wake_.notify_all();
  if (thread_.joinable()) thread_.join();
}

void SingleNodeLog::propose(std::unique_ptr<Proposal> proposal) {
  const std::size_t bytes = proposal->entry.size();
  Error refusal;
  const bool queued = [&] {
    const std::lock_guard lock(mutex_);
    if (stopping_) {
      refusal = error(Errc::cancelled, "the metadata log is stopping");
    } else if (failed_) {
      refusal = error(Errc::durability_unavailable, "the metadata log has failed");
    } else if (queue_.size() >= options_.queue_count_max || queue_bytes_ + bytes > options_.queue_bytes_max) {
      refusal = error(Errc::slow_down, "the metadata log's queue is full");
    } else {
      queue_.push_back(std::move(proposal));
      queue_bytes_ += bytes;
      return true;
    }
    return false;
  }();
  if (queued) {
    wake_.notify_one();
  } else {
    proposal->fail(std::move(refusal));  // NOLINT(bugprone-use-after-move): moved only when queued.
  }
}

ReplicatedLog::Status SingleNodeLog::status() const {
  const std::lock_guard lock(mutex_);
  Status status{.last_index = next_index_ - 1,
                .retained_bytes = 0,
                .waiting = queue_.size(),
                .wants_file = false,
                .failed = failed_};
  for (const LogSlot& slot : used_) status.retained_bytes += slot.file.file_bytes;
  status.wants_file = free_.empty() && !used_.empty() && position_ > used_.back().file.file_bytes / 2;
  status.flush_frees_space = used_.size() > 1;
  return status;
}

void SingleNodeLog::fail_all(std::vector<std::unique_ptr<Proposal>>& proposals, const Error& why) {
  for (const std::unique_ptr<Proposal>& proposal : proposals) proposal->fail(why);
}

std::vector<std::unique_ptr<Proposal>> SingleNodeLog::take_queue(std::unique_lock<std::mutex>&) {
  std::vector<std::unique_ptr<Proposal>> taken;
  std::size_t bytes = 0;
  while (!queue_.empty() && taken.size() < kBatchEntriesMax) {
    const std::size_t entry_bytes = queue_.front()->entry.size();
    if (!taken.empty() && bytes + entry_bytes > kBatchEntryBytesMax) break;
    bytes += entry_bytes;
    queue_bytes_ -= entry_bytes;
    taken.push_back(std::move(queue_.front()));
    queue_.pop_front();
  }
  return taken;
}

void SingleNodeLog::run() {
  std::unique_lock lock(mutex_);
  while (true) {
    wake_.wait(lock, [this] { return stopping_ || !queue_.empty() || !calls_.empty(); });
    if (!calls_.empty()) {
      const std::function<void()> call = std::move(calls_.front());
      calls_.pop_front();
      lock.unlock();
      call();
      lock.lock();
      continue;
    }
    if (stopping_) break;
    std::vector<std::unique_ptr<Proposal>> proposals = take_queue(lock);
    lock.unlock();
    commit(std::move(proposals));
    lock.lock();
  }
  std::vector<std::unique_ptr<Proposal>> waiting;
  for (std::unique_ptr<Proposal>& proposal : queue_) waiting.push_back(std::move(proposal));
  queue_.clear();
  queue_bytes_ = 0;
  lock.unlock();
  fail_all(waiting, error(Errc::cancelled, "the metadata log is stopping"));
}

void SingleNodeLog::commit(std::vector<std::unique_ptr<Proposal>> proposals) {
  std::vector<std::string_view> entries;
  entries.reserve(proposals.size());
  for (const std::unique_ptr<Proposal>& proposal : proposals) entries.push_back(proposal->entry);
  const Result<> written = write(entries);
  if (!written) {
    fail_all(proposals, written.error());
    return;
  }
  std::vector<CommittedEntry> committed;
  committed.reserve(proposals.size());
  std::uint64_t index = 0;
  {
    const std::lock_guard lock(mutex_);
    index = next_index_ - proposals.size();
  }
  for (std::unique_ptr<Proposal>& proposal : proposals) {
    committed.push_back({.index = index++, .proposal = std::move(proposal)});
  }
  sink_(std::move(committed));
}

/// Writes and syncs one batch. Errc::ambiguous if it fails partway, after which the log accepts nothing.
Result<> SingleNodeLog::write(const std::vector<std::string_view>& entries) {
  forget_lost_members();
  TRY(check_usable());
  const std::size_t bytes = batch_bytes(entries);
  FIRN_ASSERT(bytes <= kBatchBytesMax);
  Result<bool> fresh = make_room(bytes);
  if (!fresh) return fresh.error();

  const LogSlot active = in_use();
  const std::size_t head_bytes = *fresh ? kPageBytes : 0;
  const auto pages = std::make_shared<Buffer>(head_bytes + bytes);
  if (*fresh) write_file_header(active.file, set_.record().identity, pages->span().first(kPageBytes));
  const LogSetRecord set = set_.record();
  write_batch({.first_index = next_index_,
               .set_number = set.number,
               .incarnation = set.incarnation,
               .written_ms = clock_.now_unix_ms()},
              entries, active.file.nonce, pages->span().subspan(head_bytes));
  const Result<> written = write_pages(active.number, position_ - head_bytes, pages);
  const std::lock_guard lock(mutex_);
  if (!written) {
    failed_ = true;
    log::error("metadata log: {}", written.error().detail);
    return error(Errc::ambiguous, written.error().detail);
  }
  position_ += bytes;
  next_index_ += entries.size();
  used_.back().last_index = next_index_ - 1;
  return {};
}

Result<> SingleNodeLog::write_pages(std::uint32_t slot, std::uint64_t offset, std::shared_ptr<const Buffer> pages) {
  std::vector<std::function<Result<>()>> writes;
  for (const Member& member : members_) {
    writes.emplace_back([directory = member.directory, slot, offset, pages] {
      Result<> result = directory->write(slot, offset, pages->view());
      crash_point("log written");
      if (result) result = directory->sync(slot);
      crash_point("log synced on a member");
      return result;
    });
  }
  const std::vector<Result<>> results = on_copies(writes, {.patience = options_.patience});
  crash_point("log synced");
  // Record the removal of failed members on every live drive before acknowledging anything.
  for (std::size_t i = 0; i < members_.size(); ++i) {
    if (!results[i]) TRY(set_.drop(members_[i].drive, results[i].error()));
  }
  forget_lost_members();
  if (members_.empty()) return error(Errc::durability_unavailable, "no usable metadata drive is left");
  return check_usable();
}

/// Nothing may be written after a failed batch, which may occupy the same position on some member. Nor is a write
/// durable in a log set that the next start could not find.
Result<> SingleNodeLog::check_usable() const {
  const std::lock_guard lock(mutex_);
  if (failed_) return error(Errc::durability_unavailable, "the metadata log has failed");
  if (set_.broken()) return error(Errc::durability_unavailable, "the metadata log set could not be recorded");
  return {};
}

/// Stops writing to drives that other threads have removed from the set.
void SingleNodeLog::forget_lost_members() {
  if (set_number_ == set_.number()) return;
  const LogSetRecord record = set_.record();
  set_number_ = record.number;
  const std::lock_guard lock(mutex_);
  std::erase_if(members_, [&](const Member& member) { return !record.has(member.drive); });
}

LogSlot SingleNodeLog::in_use() const {
  const std::lock_guard lock(mutex_);
  return used_.back();
}

Result<bool> SingleNodeLog::make_room(std::size_t bytes) {
  {
    const std::lock_guard lock(mutex_);
    if (!used_.empty() && position_ + bytes <= used_.back().file.file_bytes) return false;
  }
  TRY_LET(LogSlot slot, take_free(kPageBytes + bytes));
  slot.file.sequence = ++last_sequence_;
  fill_random(std::as_writable_bytes(std::span(&slot.file.nonce, 1)));
  const std::lock_guard lock(mutex_);
  slot.file.first_index = next_index_;
  slot.last_index = next_index_ - 1;
  used_.push_back(slot);
  position_ = kPageBytes;
  return true;
}

/// A free file of at least that size, made now if there is none.
Result<LogSlot> SingleNodeLog::take_free(std::uint64_t bytes_min) {
  for (int attempt = 0; attempt < 2; ++attempt) {
    {
      const std::lock_guard lock(mutex_);
      const auto fits = [bytes_min](const LogSlot& slot) { return slot.file.file_bytes >= bytes_min; };
      if (const auto found = std::find_if(free_.rbegin(), free_.rend(), fits); found != free_.rend()) {
        const LogSlot slot = *found;
        free_.erase(std::prev(found.base()));
        return slot;
      }
    }
    TRY(add_file(bytes_min));
  }
  return error(Errc::internal, "a log file is missing");
}

/// The new file is as large as all in use together. A full drive gets the smallest one, out of its reserve.
Result<> SingleNodeLog::add_file(std::uint64_t bytes_min) {
  const std::uint64_t smallest = std::max(options_.first_file_bytes, std::bit_ceil(bytes_min));
  const std::uint64_t wanted = std::min(std::bit_ceil(status().retained_bytes), options_.file_bytes);
  if (wanted > smallest) {
    Result<> made = make_file(wanted, UseReserve::no);
    if (made.code() != Errc::insufficient_storage) return made;
  }
  return make_file(smallest, UseReserve::yes);
}

Result<> SingleNodeLog::make_file(std::uint64_t bytes, UseReserve use_reserve) {
  std::vector<Member> members;
  std::uint32_t slot = 0;
  {
    const std::lock_guard lock(mutex_);
    members = members_;
    slot = next_slot_++;
  }
  std::vector<std::function<Result<>()>> calls;
  for (const Member& member : members) {
    calls.emplace_back([directory = member.directory, slot, bytes] { return directory->create(slot, bytes); });
  }
  const std::chrono::milliseconds patience = 2 * options_.patience;  // It is written to dozens of times.
  std::vector<Result<>> results = on_copies(calls, {.patience = patience});
  std::size_t made = 0;
  for (std::size_t i = 0; i < members.size(); ++i) {
    Result<>& result = results[i];
    const bool full = result.code() == Errc::insufficient_storage;
    if (full && use_reserve == UseReserve::yes && options_.full && options_.full(members[i].drive))
      result = on_copies({calls[i]}, {.patience = patience}).front();
    if (result) {
      ++made;
    } else if (result.code() == Errc::insufficient_storage) {
      for (const Member& other : members) (void)other.directory->remove(slot);
      return result;
    } else {
      TRY(set_.drop(members[i].drive, result.error()));
    }
  }
  if (made == 0) return error(Errc::durability_unavailable, "no usable metadata drive is left");
  const std::lock_guard lock(mutex_);
  free_.push_back({.number = slot, .file = {.file_bytes = bytes}});
  return {};
}

Result<> SingleNodeLog::prepare() {
  const std::lock_guard preparing(preparing_);
  {
    const std::lock_guard lock(mutex_);
    const bool wanted = free_.empty() && !used_.empty() && position_ > used_.back().file.file_bytes / 2;
    if (!wanted || failed_) return {};
  }
  return add_file(0);
}

void SingleNodeLog::drop_below(std::uint64_t index) {
  const std::lock_guard lock(mutex_);
  // The file in use stays, even when all its entries are covered.
  while (used_.size() > 1 && used_.front().last_index <= index) {
    free_.push_back({.number = used_.front().number, .file = {.file_bytes = used_.front().file.file_bytes}});
    used_.pop_front();
  }
}

}  // namespace firn::metadata
