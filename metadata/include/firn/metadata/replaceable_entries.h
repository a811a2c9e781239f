#pragma once

#include <optional>
#include <string>
#include <utility>

#include "firn/metadata/entries.h"
#include "firn/metadata/sealed.h"

/// Like `read_sealed`, for entries that an operator can enter again. The value is empty if its master key is missing,
/// which `Sealer::open` reports as Errc::kms_not_configured.
namespace firn::metadata {

/// The error for such an entry. `noun` is its kind in words, and `remedy` a command.
inline Error missing_master_key(const std::string& noun, const Entry& entry, const std::string& remedy) {
  const std::string text = "The settings of " + noun + " " + entry.key +
                           " are sealed under a missing master key. Restore that key, or run: " + remedy;
  return {Errc::kms_unavailable, text, text};
}

inline Task<> open_replaceable(Client& client, Entry& entry) {
  const Result<std::string> opened = co_await open_value(client, std::move(entry.value));
  if (!opened && opened.code() != Errc::kms_not_configured) co_return opened.error();
  entry.value = opened.value_or(std::string());
  co_return Unit{};
}

inline Task<std::optional<Entry>> read_replaceable(Client& client, GetEntry query) {
  CO_TRY_LET(std::optional<Entry> entry, co_await client.read(std::move(query)));
  if (entry) CO_TRY(co_await open_replaceable(client, *entry));
  co_return entry;
}

inline Task<Page<Entry>> read_replaceable(Client& client, ListEntries query) {
  CO_TRY_LET(Page<Entry> page, co_await client.read(std::move(query)));
  for (Entry& entry : page.rows) CO_TRY(co_await open_replaceable(client, entry));
  co_return page;
}

}  // namespace firn::metadata
