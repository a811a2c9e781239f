#include "firn/changelog/follower.h"

#include <algorithm>
#include <optional>
#include <utility>
#include <vector>

namespace firn::changelog {
namespace {

using metadata::Change;
using metadata::Consumer;
using metadata::ScanPoint;

/// Whether a later page of the scan will show the change's effect.
bool is_beyond(const Change& change, const std::optional<ScanPoint>& scanned) {
  using enum Change::Kind;
  const Change::Kind kind = change.kind;
  if (kind == upload_created || kind == entry_put || kind == entry_removed || kind == catalog_changed) return false;
  if (!scanned) return true;
  if (change.key != scanned->key) return change.key > scanned->key;
  // The versions of a key are scanned newest first, so a new one lies in the part that is done.
  if (kind == put || kind == upload_completed || kind == marker_added) return false;
  return change.version.sequence < scanned->below_sequence.value_or(0);
}

ScanPoint point_after(const metadata::KeyedVersion& last) {
  ScanPoint point{.key = last.key};
  if (last.object.version.sequence > 0) point.below_sequence = last.object.version.sequence;
  return point;
}

/// One call of `follow`.
class Round {
 public:
  Round(metadata::Client& client, Consumer& consumer, Sink& sink, std::uint32_t page_rows)
      : client_(client), consumer_(consumer), sink_(sink), page_rows_(page_rows), cursor_(consumer.cursor) {}

  Task<bool> run() {
    CO_TRY_LET(metadata::ChangePage changes, co_await read_changes(page_rows_));
    const std::uint64_t head = changes.head.sequence;
    const bool reaches_head = cursor_.sequence + changes.changes.size() == head;
    if (consumer_.scanning && reaches_head) co_return co_await scan(std::move(changes.changes));
    if (changes.changes.empty()) co_return false;
    CO_TRY(co_await apply(std::move(changes.changes)));
    CO_TRY(co_await advance(consumer_));
    co_return !reaches_head;
  }

 private:
  /// Applies `changes` and the next page. The page is read first, so that only the writes between two reads separate
  /// them, however slow the sink is.
  Task<bool> scan(std::vector<Change> changes) {
    const metadata::ScanBucket query{.bucket = consumer_.bucket, .after = consumer_.scanned, .limit = page_rows_};
    CO_TRY_LET(const metadata::ScanPage page, co_await client_.read(query));
    CO_TRY(co_await apply(std::move(changes)));
    while (cursor_.sequence < page.position.sequence) {
      const std::uint64_t missing = std::min<std::uint64_t>(page.position.sequence - cursor_.sequence, page_rows_);
      CO_TRY_LET(metadata::ChangePage more, co_await read_changes(static_cast<std::uint32_t>(missing)));
      if (more.changes.empty()) break;
      CO_TRY(co_await apply(std::move(more.changes)));
    }
    if (cursor_ != page.position) co_return error(Errc::consumer_lost, "the page belongs to another history");
    CO_TRY(co_await sink_.apply_page(page));

    Consumer next = consumer_;
    next.scanning = page.versions.truncated;
    next.scanned_versions += page.versions.rows.size();
    if (!next.scanning) next.scanned.reset();
    if (next.scanning) next.scanned = point_after(page.versions.rows.back());
    CO_TRY(co_await advance(std::move(next)));
    co_return true;
  }

  Task<metadata::ChangePage> read_changes(std::uint32_t limit) {
    return client_.read(metadata::ReadChanges{.bucket = consumer_.bucket, .after = cursor_.sequence, .limit = limit});
  }

  Task<> apply(std::vector<Change> changes) {
    if (changes.empty()) co_return Unit{};
    cursor_ = changes.back().position;
    if (consumer_.scanning) {
      std::erase_if(changes, [this](const Change& change) { return is_beyond(change, consumer_.scanned); });
    }
    if (changes.empty()) co_return Unit{};
    co_return co_await sink_.apply_changes(changes);
  }

  Task<> advance(Consumer next) {
    next.cursor = cursor_;
    const metadata::AdvanceConsumer command{.bucket = consumer_.bucket, .consumer = std::move(next)};
    CO_TRY_LET(consumer_, co_await client_.execute(command));
    co_return Unit{};
  }

  metadata::Client& client_;
  Consumer& consumer_;
  Sink& sink_;
  const std::uint32_t page_rows_;
  metadata::Position cursor_;  ///< Ahead of the consumer's, until `advance`.
};

Task<Consumer> read_stored(metadata::Client& client, const Consumer& consumer) {
  const metadata::ListConsumers query{.scope = consumer.bucket, .name_prefix = consumer.name, .limit = 1};
  CO_TRY_LET(auto page, co_await client.read(query));
  if (page.rows.empty() || page.rows.front().consumer.name != consumer.name) {
    co_return error(Errc::revision_mismatch, "consumer " + consumer.name + " was removed");
  }
  co_return std::move(page.rows.front().consumer);
}

/// Starts a new scan if the stored consumer is lost. Otherwise another worker has moved it.
Task<> restart(metadata::Client& client, Consumer& consumer) {
  CO_TRY_LET(const Consumer stored, co_await read_stored(client, consumer));
  if (!stored.lost) co_return error(Errc::revision_mismatch, "consumer " + consumer.name + " has moved");
  metadata::ChangeConsumers command{.bucket = consumer.bucket};
  command.consumers.push_back({.action = metadata::ConsumerChange::Action::restart,
                               .name = stored.name,
                               .scan = true,
                               .holds_bytes = stored.holds_bytes,
                               .expected = stored.revision});
  CO_TRY(co_await client.execute(command));
  CO_TRY_LET(consumer, co_await read_stored(client, consumer));
  co_return Unit{};
}

}  // namespace

Task<bool> follow(metadata::Client& metadata, Consumer& consumer, Sink& sink, std::uint32_t page_rows) {
  if (!consumer.lost) {
    Round round(metadata, consumer, sink, page_rows);
    Result<bool> more = co_await round.run();
    if (more.code() != Errc::consumer_lost) co_return more;
  }
  CO_TRY(co_await restart(metadata, consumer));
  co_return true;
}

}  // namespace firn::changelog
