#include "share_offers.h"

#include <utility>

#include "firn/base/invariant.h"
#include "firn/base/sleep.h"
#include "firn/base/try.h"

namespace firn::iceberg {

Task<> ShareOffers::offer(std::size_t index, std::string description) {
  CO_TRY(FIRN_INVARIANT(index < kSharesMax && !offers_.contains(index)));
  control_.set_journal(&journal_);
  const std::string key = share_key(fence_.key, index);
  Changes changes{put_record(key, ShareRecord{.description = std::move(description)}), put_entry(kOfferKind, key)};
  if (changes.front().value.size() > metadata::kEntryValueBytesMax) co_return Unit{};  // The job writes it itself.
  CO_TRY_LET(offers_[index], co_await change_fenced(context_.metadata, fence_, std::move(changes)));
  context_.wake();
  co_return Unit{};
}

Task<bool> ShareOffers::withdraw(std::size_t index) {
  if (!offers_.contains(index)) co_return true;
  const std::string key = share_key(fence_.key, index);
  Changes changes{remove_entry(kOfferKind, key), remove_entry(ShareRecord::kKind, key)};
  changes.front().expected = offers_.at(index);
  const auto removed = co_await change_fenced(context_.metadata, fence_, std::move(changes));
  if (removed.code() == Errc::revision_mismatch) co_return false;
  CO_TRY(removed);
  offers_.erase(index);
  co_return true;
}

Task<std::optional<std::string>> ShareOffers::await_receipt(std::size_t index,
                                                            std::chrono::steady_clock::time_point expected) {
  constexpr std::chrono::milliseconds kPoll{100};
  const std::string key = share_key(fence_.key, index);
  while (context_.clock.steady_now() < expected + context_.takeover_timeout()) {
    // A read fails while a lost node's metadata groups elect their leaders.
    const auto claim = co_await read_entry(context_.metadata, fence_.scope, Claim::kKind, key);
    if (claim && !*claim) break;
    co_await async_sleep(kPoll);
    CO_TRY(control_.check_interruption());
  }
  CO_TRY_LET(auto stored, co_await read_record<ShareRecord>(context_.metadata, fence_.scope, key));
  // It is fenced, so the record was not that of a later attempt.
  CO_TRY(co_await cancel(key));
  ShareRecord share = std::move(stored).value_or(ShareRecord());
  control_.add_remote_cpu(std::chrono::milliseconds(share.cpu_ms));
  co_return std::move(share.receipt);
}

Task<> ShareOffers::cancel(const std::string& key) {
  for (;;) {
    CO_TRY_LET(const auto entry, co_await read_entry(context_.metadata, fence_.scope, Claim::kKind, key));
    Changes changes{remove_entry(Claim::kKind, key), remove_entry(kOfferKind, key),
                    remove_entry(ShareRecord::kKind, key)};
    changes.front().expected = entry ? entry->revision : metadata::kAbsent;
    if (entry) {
      CO_TRY_LET(const Claim claim, metadata::decode_value<Claim>(entry->value));
      changes.push_back(remove_entry(Heartbeat::kKind, claim.slot));
    }
    const auto removed = co_await change_fenced(context_.metadata, fence_, std::move(changes));
    if (removed) co_return Unit{};
    if (removed.code() != Errc::revision_mismatch) co_return removed.error();
  }
}

Task<> ShareOffers::finish(std::optional<std::set<std::string>> named_keys) {
  control_.set_journal(nullptr);
  offers_.clear();
  const metadata::ListEntries query{fence_.scope, std::string(ShareRecord::kKind), share_prefix(fence_.key)};
  for (bool more = true; more;) {
    CO_TRY_LET(const auto page, co_await context_.metadata.read(query));
    for (const metadata::Entry& entry : page.rows) CO_TRY(co_await cancel(entry.key));
    more = page.truncated;
  }
  co_return co_await journal_.clear(named_keys);
}

}  // namespace firn::iceberg
