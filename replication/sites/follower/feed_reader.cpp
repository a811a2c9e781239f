#include "follower/feed_reader.h"

#include <boost/asio/as_tuple.hpp>
#include <boost/asio/use_awaitable.hpp>
#include <set>
#include <utility>

#include "firn/base/try.h"
#include "firn/replication/identities.h"
#include "firn/replication/peers.h"
#include "follower/body_fetcher.h"

namespace firn::replication::follower {
namespace {

namespace asio = boost::asio;
using metadata::Change;
using metadata::Position;

constexpr std::chrono::milliseconds kStallTimeout{10'000};
/// A bucket without a change for this long is idle.
constexpr std::chrono::milliseconds kLongPoll{2'000};
/// Between two reads at the head of the log, so that changes share calls and syncs.
constexpr std::chrono::milliseconds kPollInterval{50};

std::size_t bytes_of(const metadata::Object& record) {
  const metadata::Attributes& attributes = record.attributes;
  std::size_t bytes = record.parts.size() * (sizeof(metadata::PartInfo) + record.checksum.value.size());
  for (const auto* pairs : {&attributes.user_metadata, &attributes.tags}) {
    for (const auto& pair : *pairs) bytes += sizeof pair + pair.first.size() + pair.second.size();
  }
  for (const metadata::CipherRun& run : record.cipher) bytes += sizeof run + run.wrapped_key.size();
  bytes += attributes.acl.size() + attributes.encryption.kms_context.size();
  return bytes + attributes.content_type.size() + attributes.content_disposition.size() +
         attributes.cache_control.size() + attributes.website_redirect.size();
}

std::size_t bytes_of(const std::vector<Change>& changes) {
  std::size_t bytes = 0;
  for (const Change& change : changes) {
    bytes += sizeof change + change.key.size() + change.value.size() + (change.record ? bytes_of(*change.record) : 0);
  }
  return bytes;
}

/// An inline body stays in memory until its commit, however it arrives.
std::size_t bytes_of(const std::optional<Wanted>& wanted) {
  if (!wanted) return 0;
  const std::size_t inline_bytes = wanted->size_bytes <= metadata::kInlineBytesMax ? wanted->size_bytes : 0;
  return wanted->fed.token.size() + (wanted->fed.bytes ? wanted->fed.bytes->size() : inline_bytes);
}

bool has_bytes(const metadata::Object& record) { return !record.delete_marker && record.size_bytes > 0; }

std::vector<Uuid> bucket_keys_of(const metadata::Object& record) {
  std::set<Uuid> keys;
  for (const metadata::CipherRun& run : record.cipher) {
    if (run.bucket_key != Uuid{}) keys.insert(run.bucket_key);
  }
  return {keys.begin(), keys.end()};
}

Wanted wanted_for(const std::string& key, const metadata::Object& record, FedBody fed) {
  return {.name = {.key = key, .version = record.version, .modified_ms = record.modified_ms},
          .size_bytes = record.stored_bytes(),
          .digest = digest_of(record),
          .bucket_keys = bucket_keys_of(record),
          .fed = std::move(fed)};
}

std::optional<Wanted> wanted_by(FedCommand& command, const std::optional<metadata::SyncState>& sync) {
  using enum Change::Kind;
  std::optional<Wanted> wanted;
  for (const Change& change : command.changes) {
    if (wanted) {
      const bool removes = change.kind == version_removed || change.kind == marker_added;
      if (removes && change.key != wanted->name.key) wanted->renamed_from = change.key;
    } else if ((change.kind == put || change.kind == upload_completed) && change.record && has_bytes(*change.record) &&
               !metadata::is_beyond_scan(change, sync)) {
      wanted = wanted_for(change.key, *change.record, std::move(command.body));
    }
  }
  return wanted;
}

class FeedReader {
 public:
  explicit FeedReader(Pipeline& pipeline)
      : pipeline_(pipeline),
        resources_(pipeline.resources),
        cursor_(pipeline.plan.target.head),
        sync_(pipeline.plan.target.binding.sync) {}

  Task<> run() { return sync_ ? scan() : follow(); }

 private:
  /// The response is verified and decoded on the bucket's io thread.
  template <class Request>
  Task<typename Request::Response> call(const Request& request) {
    if (pipeline_.aborted()) co_return Errc::cancelled;
    const Services& services = resources_.services;
    const CallOptions options{.lane = CallOptions::Lane::bulk, .timeout = kStallTimeout};
    auto& thread = services.runtime.io(pipeline_.bucket().value % services.runtime.io_threads());
    auto task = services.peers.call(pipeline_.plan.source, request, options);
    auto response = co_await asio::co_spawn(thread, std::move(task), asio::use_awaitable);
    if (pipeline_.aborted()) co_return Errc::cancelled;
    co_return response;
  }

  /// Data must not arrive before the policies that protect it.
  Task<> reach_identities(const std::string& mark) {
    if (mark.empty() || mark == identity_mark_) co_return Unit{};
    CO_TRY(co_await require_identity(resources_.services, pipeline_.plan.source, mark));
    if (pipeline_.aborted()) co_return Errc::cancelled;
    identity_mark_ = mark;
    co_return Unit{};
  }

  Task<> await_room() {
    while (!pipeline_.aborted() && !pipeline_.has_room()) co_await pipeline_.changed.wait();
    if (pipeline_.aborted()) co_return Errc::cancelled;
    co_return Unit{};
  }

  Result<> push_commands(std::vector<FedCommand> commands) {
    std::uint64_t transfer_bytes = 0;
    for (FedCommand& command : commands) {
      if (command.changes.empty() || command.changes.back().position.sequence <= cursor_.sequence) {
        return error(Errc::bad_digest, "a page of the log is out of order");
      }
      Step step;
      step.wanted = wanted_by(command, sync_);
      step.memory_bytes = sizeof step + bytes_of(command.changes) + bytes_of(step.wanted);
      for (const Change& change : command.changes) step.key_hashes.push_back(std::hash<std::string>{}(change.key));
      if (step.wanted) transfer_bytes += step.wanted->size_bytes;
      const Position after = std::exchange(cursor_, command.changes.back().position);
      step.command =
          metadata::ReplayChanges{.bucket = pipeline_.bucket(), .after = after, .changes = std::move(command.changes)};
      pipeline_.push(std::move(step));
      // The rest would hold memory for a long time. It is cheaper to read it again.
      if (transfer_bytes >= kQueuedTransferBytesMax) break;
    }
    return Unit{};
  }

  /// Queues one page of the log, and returns the source's head.
  Task<Position> read_log(std::optional<std::uint64_t> through, bool waits) {
    ReadLog request{
        .bucket = pipeline_.bucket_ref(), .after = cursor_, .through = through, .sync = sync_, .knows_delivery = true};
    Budget::Share reserved;
    if (waits && resources_.polls.has(1) && resources_.memory.has(kPageReserveBytes)) {
      reserved = resources_.polls.take(1);
      request.wait_ms = static_cast<std::uint32_t>(kLongPoll.count());
    } else {
      reserved = co_await resources_.memory.acquire(kPageReserveBytes);
    }
    CO_TRY_LET(LogPage page, co_await call(request));
    CO_TRY(co_await reach_identities(page.identity_mark));
    CO_TRY(push_commands(std::move(page.commands)));
    co_return page.head;
  }

  /// At the head of the log, only the queued steps can still need their pieces.
  Task<> drop_abandoned_pieces() {
    metadata::DropTransfers command{.bucket = pipeline_.bucket()};
    for (const auto& step : pipeline_.steps()) {
      if (step->wanted && comes_in_pieces(*step->wanted)) command.keep.push_back(transfer_id(*step->wanted));
    }
    for (bool more = true; more;) {
      if (pipeline_.aborted()) co_return Errc::cancelled;
      CO_TRY_LET(more, co_await resources_.services.metadata.execute(command));
    }
    pipeline_.progress.dropped_abandoned_pieces = true;
    co_return Unit{};
  }

  Task<> follow() {
    asio::steady_timer next_poll(resources_.services.runtime.io(0));
    for (bool at_head = false;;) {
      CO_TRY(co_await await_room());
      const Position before = cursor_;
      next_poll.expires_after(kPollInterval);
      CO_TRY_LET(const Position head, co_await read_log(std::nullopt, at_head));
      at_head = cursor_ == head;
      if (at_head && pipeline_.plan.drops_abandoned_pieces && !pipeline_.progress.dropped_abandoned_pieces) {
        CO_TRY(co_await drop_abandoned_pieces());
      }
      if (cursor_ == before) {
        pipeline_.progress.reached_head = at_head;
        co_return Unit{};
      }
      if (const auto& catch_up = pipeline_.plan.catch_up; catch_up && cursor_.sequence >= catch_up->through) {
        co_return Unit{};
      }
      if (!at_head) continue;
      if (pipeline_.plan.target.binding.role == metadata::Binding::Role::shadow) co_return Unit{};
      co_await next_poll.async_wait(asio::as_tuple(asio::use_awaitable));
    }
  }

  /// Queues the log up to a page's position.
  Task<> reach(Position position) {
    near_head_ = true;
    for (bool first = true; cursor_.sequence < position.sequence; first = false) {
      if (!first) {
        near_head_ = false;
        CO_TRY(co_await await_room());
      }
      const Position before = cursor_;
      CO_TRY(co_await read_log(position.sequence, false));
      if (cursor_ == before) break;
    }
    if (cursor_ == position) co_return Unit{};
    if (cursor_.sequence == position.sequence) co_return error(Errc::site_diverged, "a page has another history");
    co_return error(Errc::replica_not_ready, "the source is behind this site");
  }

  Task<> scan_settings() {
    const ReadSettings request{.bucket = pipeline_.bucket_ref(), .after = sync_->settings_after};
    CO_TRY_LET(metadata::SettingsPage page, co_await call(request));
    CO_TRY(co_await reach(page.position));
    const Budget::Share reserved = co_await resources_.memory.acquire(kPageReserveBytes);
    sync_->settings_done = !page.next;
    sync_->settings_after = page.next.value_or("");
    Step step;
    step.memory_bytes = sizeof step + bytes_of(page.rows);
    step.command = metadata::SyncSettings{.bucket = pipeline_.bucket(),
                                          .position = page.position,
                                          .after = request.after,
                                          .rows = std::move(page.rows),
                                          .next = std::move(page.next)};
    pipeline_.push(std::move(step));
    co_return Unit{};
  }

  void push_version(FedVersion fed) {
    const metadata::KeyedVersion& version = fed.version;
    Step step;
    step.key_hashes.push_back(std::hash<std::string>{}(version.key));
    if (has_bytes(version.object)) {
      step.wanted = wanted_for(version.key, version.object, std::move(fed.body));
      step.wanted->latest = version.latest;
    }
    step.memory_bytes = sizeof step + 3 * version.key.size() + bytes_of(version.object) + bytes_of(step.wanted);
    auto after = std::exchange(sync_->scanned, metadata::point_after(version));
    step.command = metadata::SyncVersion{.bucket = pipeline_.bucket(),
                                         .position = cursor_,
                                         .after = std::move(after),
                                         .version = std::move(fed.version)};
    pipeline_.push(std::move(step));
  }

  /// Whether the old bucket had most of the versions since the last page.
  bool expects_to_share() {
    const Progress& now = pipeline_.progress;
    if (now.shared + now.fetched > seen_.shared + seen_.fetched) {
      shares_ = now.shared - seen_.shared >= now.fetched - seen_.fetched;
    }
    seen_ = now;
    return pipeline_.plan.old_bucket && shares_;
  }

  Task<> scan_versions() {
    const ReadVersions request{.bucket = pipeline_.bucket_ref(),
                               .after = sync_->scanned,
                               .tokens_only = expects_to_share(),
                               .knows_delivery = true};
    CO_TRY_LET(VersionsPage page, co_await call(request));
    if (page.truncated && page.versions.empty()) co_return error(Errc::bad_digest, "a page of the scan is empty");
    CO_TRY(co_await reach_identities(page.identity_mark));
    CO_TRY(co_await reach(page.position));
    const Budget::Share reserved = co_await resources_.memory.acquire(kPageReserveBytes);
    for (FedVersion& version : page.versions) push_version(std::move(version));
    if (page.truncated) co_return Unit{};
    Step step;
    step.command = metadata::FinishSync{.bucket = pipeline_.bucket(), .position = cursor_, .after = sync_->scanned};
    pipeline_.push(std::move(step));
    sync_.reset();
    co_return Unit{};
  }

  /// A page is read only near the head of the log, so it never waits long for its position.
  Task<> scan() {
    while (sync_) {
      CO_TRY(co_await await_room());
      if (!near_head_) {
        const Position before = cursor_;
        CO_TRY_LET(const Position head, co_await read_log(std::nullopt, false));
        near_head_ = cursor_ == head || cursor_ == before;
        continue;
      }
      const Budget::Share turn = co_await resources_.scans.acquire(1);
      Task<> page = sync_->settings_done ? scan_versions() : scan_settings();
      CO_TRY(co_await std::move(page));
    }
    co_return Unit{};
  }

  Pipeline& pipeline_;
  Resources& resources_;
  // The bucket's state after all queued steps.
  Position cursor_;
  std::optional<metadata::SyncState> sync_;

  std::string identity_mark_;  ///< The last that this site has reached.
  bool near_head_ = false;
  bool shares_ = true;
  Progress seen_;
};

}  // namespace

asio::awaitable<void> read_feed(std::shared_ptr<Pipeline> pipeline) {
  FeedReader reader(*pipeline);
  Result<> outcome = co_await reader.run();
  pipeline->end(std::move(outcome));
}

}  // namespace firn::replication::follower
