#include "firn/changelog/follower.h"

#include <algorithm>
#include <optional>
#include <utility>
#include <vector>

#include "firn/metadata/consumers.h"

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
      : client_(client), consumer_(consumer), sink_(sink), page_rows_(page_rows), reader_(client, consumer) {}

  Task<bool> run() {
    CO_TRY_LET(std::vector<Change> changes, co_await reader_.next(page_rows_));
    if (consumer_.scanning && !reader_.has_more()) co_return co_await scan(std::move(changes));
    if (changes.empty()) co_return false;
    CO_TRY(co_await apply(std::move(changes)));
    CO_TRY(co_await advance(consumer_));
    co_return reader_.has_more();
  }

 private:
  /// Applies `changes` and the next page. The page is read first, so that only the writes between two reads separate
  /// them, however slow the sink is.
  Task<bool> scan(std::vector<Change> changes) {
    const metadata::ScanBucket query{.bucket = consumer_.bucket, .after = consumer_.scanned, .limit = page_rows_};
    CO_TRY_LET(const metadata::ScanPage page, co_await client_.read(query));
    CO_TRY(co_await apply(std::move(changes)));
    for (;;) {
      CO_TRY_LET(std::vector<Change> more, co_await reader_.next(page_rows_, page.position.sequence));
      if (more.empty()) break;
      CO_TRY(co_await apply(std::move(more)));
    }
    if (reader_.position() != page.position)
      co_return error(Errc::consumer_lost, "the page belongs to another history");
    CO_TRY(co_await sink_.apply_page(page));

    Consumer next = consumer_;
    next.scanning = page.versions.truncated;
    next.scanned_versions += page.versions.rows.size();
    if (!next.scanning) next.scanned.reset();
    if (next.scanning) next.scanned = point_after(page.versions.rows.back());
    CO_TRY(co_await advance(std::move(next)));
    co_return true;
  }

  Task<> apply(std::vector<Change> changes) {
    if (consumer_.scanning) {
      std::erase_if(changes, [this](const Change& change) { return is_beyond(change, consumer_.scanned); });
    }
    if (changes.empty()) co_return Unit{};
    co_return co_await sink_.apply_changes(changes);
  }

  Task<> advance(Consumer next) {
    next.cursor = reader_.position();
    const metadata::AdvanceConsumer command{.bucket = consumer_.bucket, .consumer = std::move(next)};
    CO_TRY_LET(consumer_, co_await client_.execute(command));
    co_return Unit{};
  }

  metadata::Client& client_;
  Consumer& consumer_;
  Sink& sink_;
  const std::uint32_t page_rows_;
  metadata::ChangeReader reader_;  ///< Ahead of the consumer's cursor, until `advance`.
};

Task<Consumer> read_stored(metadata::Client& client, const Consumer& consumer) {
  CO_TRY_LET(auto status, co_await metadata::find_consumer(client, consumer.bucket, consumer.name));
  if (!status) co_return error(Errc::revision_mismatch, "consumer " + consumer.name + " was removed");
  co_return std::move(status->consumer);
}

/// Starts a new scan if the stored consumer is lost. Otherwise another worker has moved it.
Task<> restart(metadata::Client& client, Consumer& consumer) {
  CO_TRY_LET(const Consumer stored, co_await read_stored(client, consumer));
  if (!stored.lost) co_return error(Errc::revision_mismatch, "consumer " + consumer.name + " has moved");
  CO_TRY(co_await metadata::restart_with_scan(client, stored));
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
