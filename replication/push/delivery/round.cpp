#include "round.h"

#include <algorithm>
#include <functional>
#include <optional>
#include <string_view>
#include <utility>
#include <vector>

#include "firn/base/invariant.h"
#include "firn/base/log.h"
#include "firn/base/retry.h"
#include "firn/metadata/checked_change.h"
#include "firn/metadata/entry_value.h"
#include "firn/push/batch.h"
#include "firn/push/stream.h"

namespace firn::push {
namespace {

using metadata::Change;
using metadata::Object;
using metadata::ScanPoint;
using State = Item::State;
using SteadyClock = std::chrono::steady_clock;
using MaybeObject = std::optional<Object>;

constexpr std::uint32_t kPageRows = 500;
constexpr std::size_t kErrorBytesMax = 400;
constexpr std::chrono::seconds kCheckInterval{10};
/// The pause between retries of failed versions doubles from the first value to the second.
constexpr Backoff kRoundBackoff{std::chrono::milliseconds(500), std::chrono::milliseconds(30'000)};

std::string describe(const Error& failure) {
  return (failure.detail.empty() ? std::string(to_string(failure.code)) : failure.detail).substr(0, kErrorBytesMax);
}

/// The stream's state was not at fault, or can no longer be written.
bool is_superseded(Errc code) {
  return code == Errc::revision_mismatch || code == Errc::consumer_lost || code == Errc::cancelled;
}

ScanPass pass_of(std::string_view key, const Object& version) {
  if (version.delete_marker) return ScanPass::delete_markers;
  return is_commit_file(key) ? ScanPass::commit_files : ScanPass::data;
}

/// A commit file is deleted before the files that it names, and a log's files from the oldest on.
Item::Order order_of(std::string_view key, const Object& version) {
  if (is_commit_file(key)) return Item::Order::after_all;
  return version.delete_marker ? Item::Order::after_all_but_deletes : Item::Order::none;
}

class Round {
 public:
  Round(const Link& link, const std::string& target, RoundMemory& memory)
      : link_(link), metadata_(link.store.metadata()), target_(target), memory_(memory) {}

  Task<bool> run() {
    CO_TRY_LET(const auto status, co_await metadata::find_consumer(metadata_, link_.bucket, consumer_name(target_)));
    if (!status) co_return false;
    CO_TRY_LET(stored_, co_await read_configuration(metadata_, link_.bucket));
    if (status->consumer.lost) {
      log::warn("replication of bucket {} to {} fell behind the change log; scanning", configuration().bucket, target_);
      CO_TRY(co_await metadata::restart_with_scan(metadata_, status->consumer));
      co_return true;
    }
    CO_TRY_LET(stream_, open_stream(status->consumer, configuration()));
    CO_TRY(co_await load_failures());
    if (stream_.unsaved || status->consumer.revision != memory_.consumer_revision) memory_.delivered.clear();
    if (stream_.unsaved) CO_TRY(co_await save(stream_));

    const Result<bool> more = co_await work();
    const std::string problem = more ? std::string() : describe(more.error());
    if (problem != stream_.state.error && (more || !is_superseded(more.error().code))) {
      if (!more) log::warn("replication of bucket {} to {} failed: {}", configuration().bucket, target_, problem);
      Stream next = stream_;
      next.state.error = problem;
      CO_TRY(co_await save(std::move(next)));
    }
    memory_.consumer_revision = stream_.consumer.revision;
    co_return more;
  }

 private:
  const Configuration& configuration() const { return stored_.configuration; }

  Task<bool> work() {
    if (!failures_.empty() && SteadyClock::now() >= memory_.retry_due) CO_TRY(co_await retry_failures());
    if (stream_.state.pass != ScanPass::none) co_return co_await scan();
    co_return co_await follow_log();
  }

  Task<> save(Stream next) {
    next.state.failed = static_cast<std::uint32_t>(failures_.size());
    CO_TRY(co_await save_stream(metadata_, next));
    stream_ = std::move(next);
    co_return Unit{};
  }

  /// A crash can leave failures that the cursor has not passed. Their changes are read again.
  Task<> load_failures() {
    CO_TRY_LET(StoredFailures stored, co_await read_failures(metadata_, link_.bucket, target_));
    failures_ = stored.failures;
    failures_revision_ = stored.revision;
    const std::uint64_t cursor = stream_.consumer.cursor.sequence;
    const auto is_ahead = [cursor](const Failure& failure) { return failure.sequence > cursor; };
    if (std::erase_if(stored.failures, is_ahead) > 0) CO_TRY(co_await store_failures(std::move(stored.failures)));
    stream_.unsaved = stream_.unsaved || stream_.state.failed != failures_.size();
    co_return Unit{};
  }

  Task<> store_failures(std::vector<Failure> failures) {
    using Action = metadata::EntryChange::Action;
    metadata::ChangeEntries command{.scope = link_.bucket};
    command.changes.push_back(stored_.unchanged());
    command.changes.push_back({failures.empty() ? Action::remove : Action::put, std::string(kFailuresKind), target_,
                               metadata::encode_value(FailureList{failures}), failures_revision_});
    CO_TRY_LET(const metadata::Revision revision, co_await metadata::change_entries(metadata_, std::move(command)));
    failures_revision_ = failures.empty() ? metadata::kAbsent : revision;
    failures_ = std::move(failures);
    co_return Unit{};
  }

  /// Nothing if the version is gone. Without `id`, the current version.
  Task<MaybeObject> find_version(const std::string& key, std::optional<metadata::VersionId> id) {
    auto found = co_await link_.store.find_version(link_.bucket, key, id, false);
    if (found.code() == Errc::no_such_key || found.code() == Errc::no_such_version) co_return MaybeObject();
    if (!found) co_return found.error();
    if (id && found->object.version.sequence != id->sequence) co_return MaybeObject();  // Another null version.
    co_return MaybeObject(std::move(found->object));
  }

  /// Null if the version is not replicated. An SSE-C version is skipped, because as a failure it would block the
  /// bucket's delete markers and commit files for ever.
  const Rule* rule_for(std::string_view key, const Object& version) {
    const Rule* rule = find_rule(configuration().rules, target_, key, version.attributes.tags);
    const bool has_customer_key = version.attributes.encryption.mode == metadata::EncryptionMode::sse_c;
    if (rule == nullptr || (selects(*rule, version) && !has_customer_key)) return rule;
    if (!version.delete_marker && !std::exchange(logged_skip_, true)) {
      log::warn("replication of bucket {} to {}: skipped {}, and maybe others: {}", configuration().bucket, target_,
                key,
                has_customer_key ? "it is encrypted with a customer-provided key (SSE-C), which Firn does not store"
                                 : "it uses SSE-KMS, and the rule does not enable SseKmsEncryptedObjects");
    }
    return nullptr;
  }

  Item make_item(const std::string& key, const Object& version, const Rule& rule, bool attributes_only) const {
    Item item{.delivery = {key, version, rule.storage_class, memory_.interrupted, attributes_only}};
    item.delivery.kms_key = rule.replica_kms_key;
    // Sending a noncurrent version would make it the target's current one.
    item.delivery.send_if_missing = version.noncurrent_since_ms == 0 && stream_.state.covers(rule, version);
    item.order = order_of(key, version);
    const bool waits =
        item.order != Item::Order::none ? !failures_.empty() : std::ranges::count(failures_, key, &Failure::key) > 0;
    if (waits) item.state = State::blocked;
    return item;
  }

  /// The link that closes a loop has a new configuration, so it is checked before it sends anything.
  Task<> check_destination() {
    const bool fresh = memory_.checked_revision == stored_.revision && !memory_.interrupted;
    if (fresh && SteadyClock::now() - memory_.checked < kCheckInterval) co_return Unit{};
    CO_TRY_LET(std::string identity, co_await read_identity(metadata_, link_.bucket, configuration()));
    CO_TRY(co_await link_.destination.check(std::move(identity)));
    memory_.checked = SteadyClock::now();
    memory_.checked_revision = stored_.revision;
    co_return Unit{};
  }

  /// No two failures depend on each other, because an item never starts behind a failure that it must wait for.
  Task<> retry_failures() {
    std::vector<Item> items;
    std::vector<Failure> retried;
    for (const Failure& failure : failures_) {
      CO_TRY_LET(const MaybeObject version, co_await find_version(failure.key, failure.version));
      const Rule* rule = version ? rule_for(failure.key, *version) : nullptr;
      if (rule == nullptr) continue;
      items.push_back({.delivery = make_item(failure.key, *version, *rule, failure.attributes_only).delivery});
      items.back().delivery.compare_first = true;
      retried.push_back(failure);
    }
    if (!items.empty()) CO_TRY(co_await check_destination());
    Batch batch(link_, items, items.size(), [](std::size_t) { return nothing(); });
    const Result<std::size_t> outcome = co_await batch.run();
    std::vector<Failure> remaining;
    for (std::size_t i = 0; i < items.size(); ++i) {
      if (items[i].state == State::rejected) retried[i].error = describe(items[i].error);
      if (items[i].state != State::delivered) remaining.push_back(std::move(retried[i]));
    }
    if (remaining.size() != failures_.size()) {
      CO_TRY(co_await store_failures(std::move(remaining)));
      CO_TRY(co_await save(stream_));
    }
    if (!outcome) co_return outcome.error();
    memory_.retries = failures_.empty() ? 0 : memory_.retries + 1;
    memory_.retry_due = SteadyClock::now() + kRoundBackoff.after(memory_.retries + 1);
    co_return Unit{};
  }

  static Task<> nothing() { co_return Unit{}; }

  /// Records the rejected ones among the first `count` items, and then stores the progress.
  Task<> save_progress(std::size_t count, Stream next) {
    // The cursor stays before the first change that is still to be sent.
    const bool has_pending = stream_.state.pass == ScanPass::none && count < items_.size();
    CO_TRY(FIRN_INVARIANT(!has_pending || next.consumer.cursor.sequence < items_[count].sequence));
    std::vector<Failure> failures = failures_;
    for (; recorded_ < count; ++recorded_) {
      const Item& item = items_[recorded_];
      CO_TRY(FIRN_INVARIANT(item.state == State::delivered || item.state == State::rejected));
      if (item.state != State::rejected) continue;
      const Delivery& failed = item.delivery;
      failures.push_back(
          {failed.key, failed.version.version, item.sequence, failed.attributes_only, describe(item.error)});
    }
    if (failures.size() != failures_.size()) {
      log::warn("replication of bucket {} to {}: a version failed: {}", configuration().bucket, target_,
                failures.back().error);
      CO_TRY(co_await store_failures(std::move(failures)));
    }
    co_return co_await save(std::move(next));
  }

  /// Delivers `items_`. `progress` gives the stream after so many of them.
  Task<> deliver_items(std::function<Stream(std::size_t)> progress) {
    if (items_.empty()) co_return co_await save(progress(0));
    if (std::ranges::count(items_, State::waiting, &Item::state) > 0) CO_TRY(co_await check_destination());
    Batch batch(link_, items_, kFailuresMax - failures_.size(),
                [this, &progress](std::size_t count) { return save_progress(count, progress(count)); });
    CO_TRY_LET(const std::size_t count, co_await batch.run());
    if (count == items_.size()) co_return Unit{};
    co_return error(Errc::precondition_failed, "later changes wait for the failed versions");
  }

  /// Removing the newest version of a key can make an old one current that was not sent: the scan has left it out,
  /// or it got matching tags while it was noncurrent.
  Task<> plan_promotion(const Change& removal) {
    const StreamState& state = stream_.state;
    const auto has_tags = [this](const Rule& rule) { return rule.target == target_ && !rule.tags.empty(); };
    const bool scanned = state.everything || state.since != state.floor || configuration().replicates_existing(target_);
    if (!scanned && std::ranges::none_of(configuration().rules, has_tags)) co_return Unit{};
    CO_TRY_LET(const MaybeObject current, co_await find_version(removal.key, std::nullopt));
    // A later version is sent by its own changes.
    if (!current || current->version.sequence > removal.position.sequence) co_return Unit{};
    const Rule* rule = rule_for(removal.key, *current);
    if (rule == nullptr || !state.covers(*rule, *current)) co_return Unit{};
    const bool logged = current->version.sequence > state.since;
    if (logged && (rule->tags.empty() || current->changed == 0)) co_return Unit{};
    // The log may have sent it already. It is then among the target's versions, and is not sent twice.
    items_.push_back(make_item(removal.key, *current, *rule, logged));
    items_.back().delivery.compare_first = true;
    co_return Unit{};
  }

  /// Adds at most one item.
  Task<> plan(const Change& change) {
    using enum Change::Kind;
    const Change::Kind kind = change.kind;
    if (kind == version_removed) co_return co_await plan_promotion(change);
    // Grants name accounts of this store, so they are not sent.
    if (metadata::is_acl_change(change)) co_return Unit{};
    const bool attributes =
        kind == tags_changed || kind == tags_removed || kind == retention_changed || kind == legal_hold_changed;
    MaybeObject version;
    if (kind == marker_added && change.cause.kind != metadata::Cause::Kind::lifecycle) {
      version = Object{.version = change.version, .delete_marker = true};
    } else if (kind == put || kind == upload_completed || attributes) {
      if (!change.record) co_return error(Errc::internal, "a change has no record of its version");
      version = change.record;
    }
    const Rule* rule = version ? rule_for(change.key, *version) : nullptr;
    if (rule != nullptr) items_.push_back(make_item(change.key, *version, *rule, attributes));
    co_return Unit{};
  }

  Task<bool> follow_log() {
    metadata::Position end = stream_.consumer.cursor;
    metadata::ChangeReader reader(metadata_, stream_.consumer);
    CO_TRY_LET(const std::vector<Change> changes, co_await reader.next(kPageRows));
    if (changes.empty()) co_return false;
    // A change that follows new rules must not be judged by the old ones.
    CO_TRY_LET(const StoredConfiguration latest, co_await read_configuration(metadata_, link_.bucket));
    if (latest.revision != stored_.revision) co_return true;
    for (const Change& change : changes) {
      const std::size_t planned = items_.size();
      if (!memory_.delivered.contains(change.position.sequence)) CO_TRY(co_await plan(change));
      if (items_.size() > planned) {
        items_.back().previous = end;
        items_.back().sequence = change.position.sequence;
      }
      end = change.position;
    }
    std::function<Stream(std::size_t)> progress = [this, end](std::size_t count) {
      Stream next = stream_;
      next.consumer.cursor = count < items_.size() ? items_[count].previous : end;
      return next;
    };
    const Result<> done = co_await deliver_items(std::move(progress));
    for (const Item& item : items_) {
      if (item.state == State::delivered) memory_.delivered.insert(item.sequence);
    }
    memory_.delivered.erase(memory_.delivered.begin(), memory_.delivered.upper_bound(stream_.consumer.cursor.sequence));
    if (!done) co_return done.error();
    co_return reader.has_more();
  }

  /// Selects the version of each key that was current at `since`. Returns where the next page begins.
  std::optional<ScanPoint> plan_page(const metadata::Page<metadata::KeyedVersion>& page) {
    const StreamState& state = stream_.state;
    std::optional<ScanPoint> end;
    for (const metadata::KeyedVersion& row : page.rows) {
      if (end && end->key == row.key && !end->below_sequence) continue;
      end = ScanPoint{row.key};
      if (row.object.version.sequence > state.since) {
        end->below_sequence = state.since + 1;
        continue;
      }
      const Rule* rule = pass_of(row.key, row.object) == state.pass ? rule_for(row.key, row.object) : nullptr;
      const auto is_this = [&row](const Failure& failure) { return failure.is_for(row.key, row.object.version); };
      if (rule == nullptr || !state.covers(*rule, row.object) || std::ranges::any_of(failures_, is_this)) continue;
      items_.push_back(make_item(row.key, row.object, *rule, false));
      items_.back().delivery.compare_first = true;
    }
    return page.truncated ? end : std::nullopt;
  }

  /// The cursor rests during a scan, so the target receives one past state of the bucket, and then the later changes.
  Task<bool> scan() {
    const metadata::ScanVersions query{.bucket = link_.bucket, .after = stream_.consumer.scanned, .limit = kPageRows};
    CO_TRY_LET(const auto page, co_await metadata_.read(query));
    const std::optional<ScanPoint> end = plan_page(page);
    const std::uint64_t before = stream_.consumer.scanned_versions;
    std::function<Stream(std::size_t)> progress = [this, &end, before](std::size_t count) {
      Stream next = stream_;
      next.consumer.scanned_versions = before + count;
      next.consumer.scanned = count < items_.size() ? ScanPoint{items_[count - 1].delivery.key} : end;
      if (next.consumer.scanned) return next;
      ScanPass& pass = next.state.pass;
      pass = pass == ScanPass::delete_markers ? ScanPass::none : static_cast<ScanPass>(static_cast<int>(pass) + 1);
      return next;
    };
    CO_TRY(co_await deliver_items(std::move(progress)));
    co_return true;
  }

  const Link& link_;
  metadata::Client& metadata_;
  const std::string& target_;
  RoundMemory& memory_;
  StoredConfiguration stored_;
  Stream stream_;  ///< As it is stored.
  std::vector<Failure> failures_;
  metadata::Revision failures_revision_ = metadata::kAbsent;
  std::vector<Item> items_;
  bool logged_skip_ = false;
  std::size_t recorded_ = 0;  ///< The rejected items below this index are in `failures_`.
};

}  // namespace

Task<bool> run_round(const Link& link, const std::string& target, RoundMemory& memory) {
  Round round(link, target, memory);
  const Result<bool> more = co_await round.run();
  memory.interrupted = !more;
  co_return more;
}

}  // namespace firn::push
