#include "trash_mover.h"

#include <algorithm>
#include <utility>

#include "firn/base/gather.h"
#include "firn/base/invariant.h"
#include "firn/base/sleep.h"
#include "firn/iceberg/own_objects.h"
#include "firn/iceberg/pin_owners.h"
#include "firn/iceberg/trash_layout.h"
#include "firn/objects/store.h"

namespace firn::iceberg::cleanup {
namespace {

/// A rename waits 20 s for the release of expired pins, so this allows a release of more than half an hour.
constexpr int kSlowRoundsMax = 100;
constexpr std::chrono::milliseconds kSlowPause{200};

Result<> count_move(const Result<std::uint64_t>& moved, JobReport& report) {
  if (moved) {
    ++report.counts["files_trashed"];
    report.counts["bytes_trashed"] += *moved;
    report.changed = true;
  } else if (moved.code() == Errc::object_pinned) {
    ++report.skipped["live in a table"];
  } else if (moved.code() == Errc::object_locked) {
    ++report.skipped["locked"];
  } else if (moved.code() == Errc::precondition_failed) {
    ++report.skipped["written again"];
  } else if (moved.code() != Errc::no_such_key) {
    return moved.error();
  }
  return Unit{};
}

}  // namespace

Task<std::uint64_t> move_to_trash(const TableJob& job, std::string key, TrashKey target, UnixMs modified_max,
                                  bool only_count) {
  CO_TRY_LET(const metadata::FoundObject found, co_await job.store.find(job.bucket.id, key));
  if (found.object.modified_ms > modified_max) co_return Errc::precondition_failed;
  if (only_count) co_return found.object.size_bytes;
  metadata::DeleteObject deletion{
      .key = std::move(key), .conditions = {.if_match = found.object.etag}, .cause = maintenance_cause()};
  CO_TRY(FIRN_INVARIANT(!job.dry_run));
  CO_TRY(co_await rename_into_trash(job.store, job.bucket.id, std::move(deletion), std::move(target)));
  co_return found.object.size_bytes;
}

TrashMover::TrashMover(const TableJob& job, const TableScope& scope, LiveFiles& live, JobReport& report,
                       Options options)
    : job_(job), scope_(scope), live_(live), report_(report), options_(options) {}

Task<> TrashMover::add(std::string key) {
  if (!live_.is_unreachable(key)) co_return Unit{};
  if (!scope_.contains(key) || key.starts_with(kTrashRoot)) {
    ++report_.skipped["outside the table's location"];
    co_return Unit{};
  }
  waiting_.push_back(std::move(key));
  if (waiting_.size() == metadata::kPinFilesMax) CO_TRY(co_await flush());
  co_return Unit{};
}

Task<> TrashMover::flush() {
  if (waiting_.empty()) co_return Unit{};
  CO_TRY(co_await live_.refresh());
  metadata::GetPins query{job_.bucket.id, std::exchange(waiting_, {})};
  std::erase_if(query.keys, [this](const std::string& key) { return !live_.is_unreachable(key); });
  // The table's own pins may be stale. With the guard, the rename waits for their release and is then decided.
  const auto own = scope_.guarded || options_.only_count ? job_.table.id() : std::nullopt;
  CO_TRY_LET(const std::vector<bool> pinned, co_await find_pinned(job_.store.metadata(), query, own));
  std::vector<std::string> keys;
  for (std::size_t i = 0; i < pinned.size(); ++i) {
    if (pinned[i]) {
      ++report_.skipped["live in a table"];
    } else {
      keys.push_back(std::move(query.keys[i]));
    }
  }
  co_return co_await move_all(std::move(keys));
}

Task<> TrashMover::move_all(std::vector<std::string> keys) {
  // Without the guard, only its age protects a file that a writer is about to commit.
  CO_TRY(FIRN_INVARIANT(options_.only_count || scope_.guarded || options_.modified_max != Options().modified_max));
  const UnixMs now = job_.clock.now_unix_ms();
  for (int slow_rounds = 0; !keys.empty();) {
    CO_TRY(co_await job_.control.checkpoint());
    const std::size_t first = keys.size() - std::min(keys.size(), kConcurrentRenames);
    std::vector<Task<std::uint64_t>> moves;
    for (std::size_t i = first; i < keys.size(); ++i) {
      CO_TRY(FIRN_INVARIANT(scope_.is_pinned && scope_.contains(keys[i]) && !live_.is_live(keys[i])));
      moves.push_back(move_to_trash(job_, keys[i], trash_key(scope_.uuid, now, keys[i]), options_.modified_max,
                                    options_.only_count));
    }
    const auto results = co_await gather(job_.runtime, std::move(moves));
    std::vector<std::string> again;
    for (std::size_t i = 0; i < results.size(); ++i) {
      if (results[i].code() == Errc::slow_down && slow_rounds < kSlowRoundsMax) {
        again.push_back(keys[first + i]);
      } else {
        CO_TRY(count_move(results[i], report_));
      }
    }
    keys.resize(first);
    job_.control.set_progress(report_.counts["files_trashed"], 0, "files");
    if (again.empty()) continue;
    ++slow_rounds;
    keys.insert(keys.end(), again.begin(), again.end());
    CO_TRY(co_await try_sleep(kSlowPause));
  }
  co_return Unit{};
}

}  // namespace firn::iceberg::cleanup
