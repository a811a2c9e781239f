#include "firn/iceberg/handover.h"

#include <chrono>
#include <optional>
#include <utility>

#include "firn/base/sleep.h"
#include "firn/base/try.h"
#include "firn/metadata/entry_value.h"
#include "firn/metadata/table_queue.h"

namespace firn::iceberg {
namespace {

using HandoverState = HandoverRecord::State;

/// The longest delay of a response, before and after the job has accepted.
constexpr std::chrono::seconds kOfferTimeout{2}, kAcceptedTimeout{10};
constexpr std::chrono::milliseconds kOfferPoll{5};

struct StoredHandover {
  std::optional<HandoverState> state;  ///< Unset if there is no entry.
  metadata::Revision revision = metadata::kAbsent;
  bool needs_delete = false;
};

/// Reads and changes one table's entry.
struct HandoverEntry {
  metadata::Client& client;
  BucketId bucket;
  const std::string& key;
  std::optional<metadata::EntryFence> fence = std::nullopt;

  BucketId scope() const { return metadata::group_scope(metadata::group_of(bucket)); }

  Task<StoredHandover> read(metadata::ReadToken token = {}) const {
    const metadata::GetEntry query{scope(), std::string(HandoverRecord::kKind), key};
    CO_TRY_LET(const auto entry, co_await client.read(query, token));
    if (!entry) co_return StoredHandover{};
    CO_TRY_LET(const HandoverRecord record, metadata::decode_value<HandoverRecord>(entry->value));
    co_return StoredHandover{record.state, entry->revision, record.needs_delete};
  }

  /// Removes the entry if `state` is unset. False if the other side has changed it since `expected`.
  Task<bool> change(std::optional<metadata::Revision> expected, std::optional<HandoverState> state,
                    bool needs_delete = false) const {
    using Action = metadata::EntryChange::Action;
    metadata::ChangeEntries command{.scope = scope(), .fence = fence};
    command.changes.push_back(
        {.action = state ? Action::put : Action::remove,
         .kind = std::string(HandoverRecord::kKind),
         .key = key,
         .value = state ? metadata::encode_value(HandoverRecord{*state, needs_delete}) : std::string(),
         .expected = expected});
    const auto changed = co_await client.execute(std::move(command));
    if (!changed && changed.code() != Errc::revision_mismatch) co_return changed.error();
    co_return static_cast<bool>(changed);
  }
};

}  // namespace

Handover::Handover(metadata::Client& client, BucketId bucket, metadata::TableId table, metadata::EntryFence fence)
    : client_(client), bucket_(bucket), key_(metadata::table_key(bucket, table)), fence_(std::move(fence)) {}

Task<bool> Handover::is_offered(bool needs_delete) {
  const HandoverEntry entry{client_, bucket_, key_, fence_};
  CO_TRY_LET(const StoredHandover stored, co_await entry.read());
  offer_ = stored.revision;
  // An offer that precedes the announcement was made to an earlier attempt.
  if (std::exchange(announced_, true) && stored.state == HandoverState::offered) co_return true;
  if (stored.state != HandoverState::ready || stored.needs_delete != needs_delete) {
    CO_TRY(co_await entry.change(stored.revision, HandoverState::ready, needs_delete));
  }
  co_return false;
}

Task<bool> Handover::accept() {
  const HandoverEntry entry{client_, bucket_, key_, fence_};
  co_return co_await entry.change(offer_, HandoverState::accepted);
}

Task<> Handover::end() {
  if (!std::exchange(announced_, false)) co_return Unit{};
  const HandoverEntry entry{client_, bucket_, key_, fence_};
  CO_TRY(co_await entry.change(std::nullopt, std::nullopt));
  co_return Unit{};
}

Task<bool> offer_handover(metadata::Client& client, BucketId bucket, metadata::TableId table, bool deletes,
                          metadata::ReadToken token) {
  const std::string key = metadata::table_key(bucket, table);
  const HandoverEntry entry{client, bucket, key};
  CO_TRY_LET(StoredHandover stored, co_await entry.read(token));
  if (stored.state != HandoverState::ready || (stored.needs_delete && !deletes)) co_return false;
  CO_TRY_LET(const bool offered, co_await entry.change(stored.revision, HandoverState::offered));
  const auto start = std::chrono::steady_clock::now();
  while (offered) {
    CO_TRY(co_await try_sleep(kOfferPoll));
    CO_TRY_LET(stored, co_await entry.read());
    if (!stored.state || stored.state == HandoverState::ready) break;
    const auto timeout = stored.state == HandoverState::accepted ? kAcceptedTimeout : kOfferTimeout;
    if (std::chrono::steady_clock::now() - start < timeout) continue;
    // A job that is alive announces itself again. A lost one delays no further response.
    CO_TRY_LET(const bool removed, co_await entry.change(stored.revision, std::nullopt));
    if (removed) break;
  }
  co_return offered;
}

}  // namespace firn::iceberg
