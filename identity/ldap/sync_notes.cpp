#include "sync_notes.h"

#include <utility>

#include "firn/base/numbers.h"
#include "firn/base/try.h"
#include "firn/ldap/sync_job.h"
#include "firn/metadata/entries.h"

namespace firn::ldap {

Task<std::string> read_note(metadata::Client& metadata, std::string_view key) {
  const metadata::GetEntry query{.kind = std::string(kLdapSyncKind), .key = std::string(key)};
  CO_TRY_LET(const auto entry, co_await metadata.read(query));
  co_return entry ? entry->value : std::string();
}

Task<> write_note(metadata::Client& metadata, std::string_view key, std::string value) {
  using Action = metadata::EntryChange::Action;
  CO_TRY_LET(const std::string before, co_await read_note(metadata, key));
  if (before == value) co_return Unit{};
  const Action action = value.empty() ? Action::remove : Action::put;
  metadata::ChangeEntries command;
  command.changes.push_back(
      {.action = action, .kind = std::string(kLdapSyncKind), .key = std::string(key), .value = std::move(value)});
  CO_TRY(co_await metadata::change_entries(metadata, std::move(command)));
  co_return Unit{};
}

Task<std::size_t> confirm_removals(metadata::Client& metadata) {
  CO_TRY_LET(const std::string paused, co_await read_note(metadata, kPausedNote));
  CO_TRY(co_await write_note(metadata, kConfirmedNote, paused));
  co_return parse_number<std::size_t>(paused).value_or(0);
}

}  // namespace firn::ldap
