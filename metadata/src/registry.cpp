#include "firn/metadata/registry.h"

#include <fmt/format.h>

#include <utility>

#include "firn/metadata/sealed_entries.h"

namespace firn::metadata {
namespace {

/// The sealer reports a missing master key as Errc::kms_not_configured.
Task<> open_or_clear(Client& client, Entry& entry) {
  const Result<std::string> opened = co_await open_value(client, std::move(entry.value));
  if (!opened && opened.code() != Errc::kms_not_configured) co_return opened.error();
  entry.value = opened.value_or(std::string());
  co_return Unit{};
}

}  // namespace

Task<Entry> Registry::read(Client& client, std::string name) const {
  const GetEntry query{kClusterScope, std::string(kind), std::move(name)};
  CO_TRY_LET(std::optional<Entry> entry, co_await client.read(query));
  if (!entry) co_return not_found(query.key);
  CO_TRY(co_await open_or_clear(client, *entry));
  co_return *std::move(entry);
}

Task<std::vector<Entry>> Registry::list(Client& client) const {
  ListEntries query{.scope = kClusterScope, .kind = std::string(kind)};
  for (std::vector<Entry> all;;) {
    CO_TRY_LET(Page<Entry> page, co_await client.read(query));
    for (Entry& entry : page.rows) {
      CO_TRY(co_await open_or_clear(client, entry));
      all.push_back(std::move(entry));
    }
    if (!page.truncated) co_return all;
    query.start_after = all.back().key;
  }
}

Task<Entry> Registry::prepare_write(Client& client, std::string name, bool replace) const {
  Result<Entry> entry = co_await read(client, name);
  if (entry && !replace) {
    co_return client_error(Errc::already_exists,
                           fmt::format("The {} {} exists already. Use --replace to change it.", noun, name));
  }
  if (entry.code() != Errc::not_found) co_return entry;
  if (entries_max) {
    CO_TRY_LET(const std::vector<Entry> all, co_await list(client));
    if (all.size() >= *entries_max) {
      co_return client_error(Errc::invalid_request,
                             fmt::format("There cannot be more than {} {}s.", *entries_max, noun));
    }
  }
  co_return Entry{.key = std::move(name)};
}

Task<> Registry::write(Client& client, Entry prepared, std::string value) const {
  const EntryChange put{EntryChange::Action::put, std::string(kind), prepared.key, std::move(value), prepared.revision};
  const Result<Revision> written = co_await change_sealed(client, put);
  if (written) co_return Unit{};
  if (written.code() != Errc::revision_mismatch) co_return written.error();
  co_return client_error(Errc::revision_mismatch, fmt::format("The {} {} was changed meanwhile.", noun, put.key));
}

Task<> Registry::remove(Client& client, std::string name) const {
  const EntryChange removal{.action = EntryChange::Action::remove, .kind = std::string(kind), .key = std::move(name)};
  CO_TRY(co_await change_sealed(client, removal));
  co_return Unit{};
}

Error Registry::not_found(std::string_view name) const {
  return client_error(Errc::not_found, fmt::format("There is no {} {}.", noun, name));
}

Error Registry::unreadable(std::string_view name, Errc code) const {
  const std::string text = fmt::format("This version cannot read the settings of {} {}.", noun, name);
  return {code, text, text};
}

Error Registry::missing_master_key(std::string_view name) const {
  const std::string text =
      fmt::format("The settings of {} {} are sealed under a missing master key. Restore that key, or run: {}", noun,
                  name, fmt::format(fmt::runtime(remedy), name));
  return {Errc::kms_unavailable, text, text};
}

}  // namespace firn::metadata
