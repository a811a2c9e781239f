#pragma once

#include <optional>
#include <utility>

#include "firn/metadata/entries.h"
#include "firn/metadata/sealed.h"

/// The entry store's requests, for kinds whose values are sealed (sealed.h).
namespace firn::metadata {

inline Task<std::optional<Entry>> read_sealed(Client& client, GetEntry query) {
  CO_TRY_LET(std::optional<Entry> entry, co_await client.read(std::move(query)));
  if (entry) {
    CO_TRY_LET(entry->value, co_await open_value(client, std::move(entry->value)));
  }
  co_return entry;
}

inline Task<Page<Entry>> read_sealed(Client& client, ListEntries query) {
  CO_TRY_LET(Page<Entry> page, co_await client.read(std::move(query)));
  for (Entry& entry : page.rows) {
    CO_TRY_LET(entry.value, co_await open_value(client, std::move(entry.value)));
  }
  co_return page;
}

/// Makes one change in the cluster scope.
inline Task<Revision> change_sealed(Client& client, EntryChange change) {
  if (change.action == EntryChange::Action::put) {
    CO_TRY_LET(change.value, co_await seal_value(client, std::move(change.value)));
  }
  ChangeEntries command{.scope = kClusterScope};
  command.changes.push_back(std::move(change));
  co_return co_await change_entries(client, std::move(command));
}

}  // namespace firn::metadata
