#include "firn/gateway/journal.h"

#include <algorithm>
#include <utility>

#include "firn/base/log.h"
#include "firn/metadata/consumers.h"
#include "firn/metadata/entry_value.h"

namespace firn::gateway {

std::string journal_namespace(std::string_view bucket) {
  std::string name = "b_" + std::string(bucket);
  std::ranges::replace(name, '.', '_');  // No bucket's name has an underscore.
  return name;
}

bool Journal::awaits_changes() const {
  if (!consumer || consumer->consumer.cursor.sequence >= consumer->head.sequence) return false;
  return progress.failure.empty() || is_configured();
}

metadata::EntryChange Journal::update() const {
  return {.action = metadata::EntryChange::Action::put,
          .kind = std::string(kJournalKind),
          .value = metadata::encode_value(configuration),
          .expected = revision};
}

Counter& missed_journal_changes() {
  return metrics().counter("firn_journal_missed_changes_total", "Changes that a journal will never have");
}

Task<> report_missed_end(metadata::Client& metadata, JournalConfiguration journal, std::uint64_t missed) {
  journal.missed_changes += missed;
  metadata::ChangeEntries command{.scope = metadata::group_scope(metadata::group_of(journal.bucket_id))};
  command.changes.push_back({.action = metadata::EntryChange::Action::put,
                             .kind = std::string(kJournalGapKind),
                             .key = std::to_string(journal.bucket_id.value),
                             .value = metadata::encode_value(journal),
                             .expected = metadata::kAbsent});
  const auto stored = co_await metadata::change_entries(metadata, std::move(command));
  if (stored.code() == Errc::revision_mismatch) co_return Unit{};
  if (!stored) co_return stored.error();
  missed_journal_changes().add(missed);
  log::error("the journal of bucket {} has a gap: its writer deleted it with {} changes that this site lacks",
             journal.bucket, missed);
  co_return Unit{};
}

Task<Journal> read_journal(metadata::Client& metadata, BucketId bucket) {
  const metadata::GetEntry query{.scope = bucket, .kind = std::string(kJournalKind)};
  CO_TRY_LET(const auto entry, co_await metadata.read(query));
  Journal journal;
  if (!entry) co_return journal;
  CO_TRY_LET(journal.configuration, metadata::decode_value<JournalConfiguration>(entry->value));
  journal.revision = entry->revision;
  CO_TRY_LET(journal.consumer, co_await metadata::find_consumer(metadata, bucket, std::string(kJournalKind)));
  if (!journal.consumer) co_return journal;
  if (const std::string& state = journal.consumer->consumer.state; !state.empty()) {
    CO_TRY_LET(journal.progress, metadata::decode_value<JournalProgress>(state));
  }
  co_return journal;
}

}  // namespace firn::gateway
