#include "bucket_pass.h"

#include <algorithm>
#include <boost/asio/this_coro.hpp>
#include <chrono>
#include <deque>
#include <exception>
#include <mutex>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "firn/base/gather.h"
#include "firn/base/retry.h"
#include "firn/base/try.h"
#include "firn/metadata/versions.h"

namespace firn::importing {
namespace {

/// Two pages, so that the workers have keys while the next one is listed.
constexpr std::size_t kQueuedVersionsMax = 2'000;
constexpr std::chrono::milliseconds kPollMin{1};
constexpr std::chrono::milliseconds kPollMax{50};
constexpr int kListAttemptsMax = 3;
constexpr std::chrono::seconds kListPause{1};
/// The copy lists pages of the default size, usually 1,000. The comparison's pages end elsewhere, so that it sees the
/// versions that a store drops between two pages.
constexpr std::size_t kComparedPageEntries = 997;

/// Passes keys from the lister to the workers on other threads. Both poll, because both wait rarely or for long.
class KeyQueue {
 public:
  explicit KeyQueue(const Session& session) : session_(session) {}

  Task<> push(History history) {
    for (auto pause = kPollMin; !try_push(history); pause = std::min(2 * pause, kPollMax)) {
      CO_TRY(co_await session_.pause(pause));
    }
    co_return session_.running();
  }

  /// Nothing once the queue is closed and empty.
  Task<std::optional<History>> pop() {
    std::optional<History> history;
    for (auto pause = kPollMin; !try_pop(history); pause = std::min(2 * pause, kPollMax)) {
      CO_TRY(co_await session_.pause(pause));
    }
    co_return history;
  }

  void close() {
    const std::scoped_lock lock(mutex_);
    closed_ = true;
  }

 private:
  bool try_push(History& history) {
    const std::scoped_lock lock(mutex_);
    if (versions_ >= kQueuedVersionsMax) return false;
    versions_ += history.oldest.size() + 1;
    keys_.push_back(std::move(history));
    return true;
  }

  bool try_pop(std::optional<History>& history) {
    const std::scoped_lock lock(mutex_);
    if (keys_.empty()) return closed_;
    history = std::move(keys_.front());
    keys_.pop_front();
    versions_ -= history->oldest.size() + 1;
    return true;
  }

  const Session& session_;
  std::mutex mutex_;
  std::deque<History> keys_;  // GUARDED_BY(mutex_)
  std::size_t versions_ = 0;  // GUARDED_BY(mutex_)
  bool closed_ = false;       // GUARDED_BY(mutex_)
};

class BucketPass {
 public:
  BucketPass(Session& session, const SourceBucket& source, const Destination& destination, Pass pass)
      : session_(session), source_(source), destination_(destination), pass_(pass), queue_(session) {}

  Task<> run() {
    std::vector<Task<>> tasks;
    tasks.push_back(abort_on_error(list()));
    for (std::uint64_t i = 0; i < session_.options.transfers; ++i) tasks.push_back(abort_on_error(work()));
    co_await gather(session_.runtime, std::move(tasks));
    co_return session_.running();
  }

 private:
  /// The other tasks would wait for a failed one.
  Task<> abort_on_error(Task<> task) {
    try {
      if (const Result<> result = co_await std::move(task); !result) session_.abort(result.error());
    } catch (const std::exception& thrown) {
      session_.abort(error(Errc::internal, thrown.what()));
    }
    co_return Unit{};
  }

  Task<> work() {
    SourceBucket bucket = source_;
    if (pass_ == Pass::cross_check) bucket.lists_versions = false;
    Source source(session_, co_await boost::asio::this_coro::executor, bucket);
    Worker worker{session_, destination_, source};
    while (true) {
      CO_TRY_LET(std::optional<History> history, co_await queue_.pop());
      if (!history) co_return Unit{};
      CO_TRY(co_await sync_key(worker, pass_, *std::move(history)));
    }
  }

  /// If the store lists in another order than Firn, some keys are queued twice, once without their versions. That
  /// costs requests, but no correctness.
  Task<> list() {
    SourceBucket bucket = source_;
    if (pass_ == Pass::compare) bucket.page_entries = kComparedPageEntries;
    if (pass_ == Pass::cross_check) bucket.lists_versions = !source_.lists_versions;
    Source source(session_, co_await boost::asio::this_coro::executor, bucket);
    Histories histories(source, "");
    for (int failures = 0;;) {
      auto next = co_await histories.next();
      if (next.code() == Errc::io_error && ++failures < kListAttemptsMax) {
        CO_TRY(co_await session_.pause(kListPause));
        continue;
      }
      failures = 0;
      if (!next && pass_ == Pass::cross_check && bucket.lists_versions) {
        CO_TRY(skip_cross_check(next.error()));
        break;
      }
      CO_TRY_LET(std::optional<History> history, std::move(next));
      CO_TRY(co_await queue_own_keys(history ? &history->key : nullptr));
      if (!history) break;
      CO_TRY(co_await queue_.push(*std::move(history)));
    }
    queue_.close();
    co_return Unit{};
  }

  /// A bucket without versions can be imported from a store, or with a credential, that cannot list versions.
  Result<> skip_cross_check(const Error& failure) {
    TRY(session_.running());
    if (failure.code == Errc::io_error) return failure;
    if (failure.code == Errc::not_implemented) return {};
    session_.report.note(
        source_.name,
        "The keys were compared by ListObjectsV2 only, because ListObjectVersions failed: " + describe(failure));
    return {};
  }

  /// Queues Firn's keys before `until`, or all that are left, and skips `until` itself.
  Task<> queue_own_keys(const std::string* until) {
    while (true) {
      if (own_keys_.empty() && own_marker_) CO_TRY(co_await list_own_keys());
      if (own_keys_.empty() || (until != nullptr && own_keys_.front() > *until)) co_return Unit{};
      History history{.key = std::move(own_keys_.front())};
      own_keys_.pop_front();
      if (until == nullptr || history.key != *until) CO_TRY(co_await queue_.push(std::move(history)));
    }
  }

  Task<> list_own_keys() {
    const metadata::ListVersions query{.bucket = destination_.bucket, .key_marker = *own_marker_};
    auto listed = co_await session_.store.metadata().read(query);
    for (Retry retry(kListAttemptsMax); !listed && retry.again();) {
      CO_TRY(co_await session_.pause(kListPause));
      listed = co_await session_.store.metadata().read(query);
    }
    CO_TRY_LET(metadata::VersionPage page, std::move(listed));
    for (metadata::VersionEntry& entry : page.entries) {
      if (own_keys_.empty() || own_keys_.back() != entry.object.key) own_keys_.push_back(std::move(entry.object.key));
    }
    own_marker_ = page.truncated ? std::optional(page.next_key) : std::nullopt;
    co_return Unit{};
  }

  Session& session_;
  const SourceBucket& source_;
  const Destination& destination_;
  const Pass pass_;
  KeyQueue queue_;
  std::deque<std::string> own_keys_;
  std::optional<std::string> own_marker_ = "";
};

}  // namespace

Task<> run_pass(Session& session, const SourceBucket& source, const Destination& destination, Pass pass) {
  BucketPass bucket(session, source, destination, pass);
  co_return co_await bucket.run();
}

}  // namespace firn::importing
