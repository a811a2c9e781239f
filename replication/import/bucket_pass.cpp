#include "bucket_pass.h"

#include <boost/asio/co_spawn.hpp>
#include <boost/asio/detached.hpp>
#include <boost/asio/this_coro.hpp>
#include <chrono>
#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "firn/base/gate.h"
#include "firn/base/gather.h"
#include "firn/base/retry.h"
#include "firn/base/try.h"
#include "firn/metadata/versions.h"

namespace firn::importing {
namespace {

/// One page. Its keys are started while the next one is listed.
constexpr std::size_t kQueuedVersionsMax = 1'000;
constexpr int kListAttemptsMax = 3;
constexpr std::chrono::seconds kListPause{1};
/// The copy lists pages of the default size, usually 1,000. The comparison's pages end elsewhere, so that it sees the
/// versions that a store drops between two pages.
constexpr std::size_t kComparedPageEntries = 997;

SourceBucket bucket_for_listing(SourceBucket bucket, Pass pass) {
  if (pass == Pass::compare) bucket.page_entries = kComparedPageEntries;
  if (uses_other_listing(pass)) bucket.lists_versions = !bucket.lists_versions;
  return bucket;
}

/// Lists both sides, and starts a task for each key when the session's budget has room.
class BucketPass {
 public:
  BucketPass(Session& session, const SourceBucket& source, const Destination& destination, Pass pass)
      : session_(session),
        source_(source),
        destination_(destination),
        pass_(pass),
        listed_(session, bucket_for_listing(source, pass)),
        histories_(listed_, ""),
        threads_(session.runtime.io_threads()) {}

  Task<> run() {
    const boost::asio::any_io_executor executor = co_await boost::asio::this_coro::executor;
    const auto here = [&executor](std::size_t) { return executor; };
    Gate gate(executor);
    while (continues() && !(is_listed_ && queue_.empty())) {
      std::vector<Task<>> tasks;
      tasks.push_back(abort_on_error(start_keys(std::exchange(queue_, {}), gate)));
      tasks.push_back(abort_on_error(fill_queue()));
      co_await gather_on(here, std::move(tasks));
    }
    co_await gate.close();
    co_return session_.running();
  }

 private:
  /// The state that the keys on one io thread share.
  struct ThreadState {
    ThreadState(Session& session, SourceBucket bucket) : source(session, std::move(bucket)) {}
    Source source;
    LastEncryption last_encryption;
  };

  bool continues() const {
    return session_.running() && !(pass_ == Pass::precheck && destination_.report->needs_cross_check);
  }

  Task<> abort_on_error(Task<> task) {
    const Result<> result = co_await without_exceptions(std::move(task));
    if (!result) session_.abort(result.error(), source_.name);
    co_return Unit{};
  }

  Task<> start_keys(std::vector<History> keys, Gate& gate) {
    const boost::asio::any_io_executor executor = co_await boost::asio::this_coro::executor;
    Budget& budget = pass_ == Pass::copy ? session_.copied_keys : session_.checks;
    for (History& history : keys) {
      Budget::Share share = co_await budget.acquire(1);
      if (!continues() || !gate.enter()) break;
      boost::asio::co_spawn(executor, run_key(std::move(history), std::move(share), Gate::Pass(gate)),
                            boost::asio::detached);
    }
    co_return Unit{};
  }

  boost::asio::awaitable<void> run_key(History history, Budget::Share share, [[maybe_unused]] Gate::Pass pass) {
    // A local is destroyed before the parameters.
    const Budget::Share held = std::move(share);
    Task<> task = abort_on_error(sync(std::move(history)));
    // Only copies have enough work for other threads.
    if (pass_ == Pass::copy) {
      auto& thread = session_.runtime.io(session_.next_thread++ % threads_.size());
      task = boost::asio::co_spawn(thread, std::move(task), boost::asio::use_awaitable);
    }
    (void)co_await std::move(task);
  }

  Task<> sync(History history) {
    std::unique_ptr<ThreadState>& state = threads_.at(Runtime::current());
    if (!state) {
      SourceBucket bucket = source_;
      if (uses_other_listing(pass_)) bucket.lists_versions = false;
      state = std::make_unique<ThreadState>(session_, std::move(bucket));
    }
    Worker worker{session_, destination_, state->source, state->last_encryption};
    co_return co_await sync_key(worker, pass_, std::move(history));
  }

  void enqueue(History history) {
    queued_versions_ += history.oldest.size() + 1;
    queue_.push_back(std::move(history));
  }

  /// If the store lists in another order than Firn, some keys are queued twice, once without their versions. That
  /// costs requests, but no correctness.
  Task<> fill_queue() {
    queued_versions_ = 0;
    while (!is_listed_ && queued_versions_ < kQueuedVersionsMax) {
      if (!source_key_ && !source_ended_) CO_TRY(co_await list_source_key());
      if (own_keys_.empty() && own_marker_) CO_TRY(co_await list_own_keys());
      if (!own_keys_.empty() && (!source_key_ || own_keys_.front() <= source_key_->key)) {
        if (!source_key_ || own_keys_.front() != source_key_->key) enqueue({.key = std::move(own_keys_.front())});
        own_keys_.pop_front();
      } else if (source_key_) {
        enqueue(*std::exchange(source_key_, std::nullopt));
      } else {
        is_listed_ = true;
      }
    }
    co_return Unit{};
  }

  Task<> list_source_key() {
    auto next = co_await histories_.next();
    for (Retry retry(kListAttemptsMax); next.code() == Errc::io_error && retry.again();) {
      CO_TRY(co_await session_.pause(kListPause));
      next = co_await histories_.next();
    }
    if (!next && uses_other_listing(pass_) && listed_.lists_versions()) {
      CO_TRY(skip_cross_check(next.error()));
      own_keys_.clear();
      own_marker_.reset();
    } else {
      CO_TRY_LET(source_key_, std::move(next));
    }
    source_ended_ = !source_key_;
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
  Source listed_;
  Histories histories_;
  std::vector<std::unique_ptr<ThreadState>> threads_;  // Each io thread uses its own element.
  std::vector<History> queue_;
  std::size_t queued_versions_ = 0;
  std::optional<History> source_key_;  ///< The source's next key, which is not queued yet.
  bool source_ended_ = false, is_listed_ = false;
  std::deque<std::string> own_keys_;
  std::optional<std::string> own_marker_ = "";
};

}  // namespace

Task<> run_pass(Session& session, const SourceBucket& source, const Destination& destination, Pass pass) {
  BucketPass bucket(session, source, destination, pass);
  co_return co_await bucket.run();
}

}  // namespace firn::importing
