#include "firn/iceberg/remote_catalogs.h"

#include <fmt/format.h>

#include <utility>

#include "firn/base/log.h"
#include "firn/base/random_bytes.h"
#include "firn/base/runtime.h"
#include "firn/objects/store.h"
#include "firn/outbound/session_cache.h"
#include "listing.h"
#include "registry.h"
#include "remote_table.h"
#include "session.h"

namespace firn::iceberg {

using remote::CatalogEntry;
using remote::kCatalogRegistry;
using remote::Session;

struct RemoteCatalogs::State {
  State(Runtime& given_runtime, objects::Store& given_store)
      : runtime(given_runtime), store(given_store), sessions(runtime) {}

  /// Reads the entry for every call, so that a change on any node applies at once. An empty `id` matches any.
  Task<std::shared_ptr<Session>> session(std::string name, std::string id) {
    const auto entry = co_await remote::read_catalog(store.metadata(), name);
    if (entry.code() == Errc::not_found) sessions.forget(name);
    if (!entry) co_return entry.error();
    if (!id.empty() && id != entry->stored.id) {
      co_return client_error(Errc::not_found, fmt::format("Catalog {} was removed and added again.", name));
    }
    const auto open = [&] { return sessions.create(runtime, name, entry->stored.settings); };
    co_return sessions.find_or_open(name, entry->revision, open);
  }

  /// Returns the catalog that `add` replaces, or an empty one if no bucket has the name either.
  Task<CatalogEntry> claim(const metadata::Entry& prepared) {
    if (prepared.revision != metadata::kAbsent) co_return remote::decode_catalog(prepared);
    const std::string& name = prepared.key;
    const auto bucket = co_await store.find_bucket(name);
    if (bucket.code() == Errc::no_such_bucket || bucket.code() == Errc::invalid_bucket_name) {
      co_return CatalogEntry{.name = name};
    }
    if (!bucket) co_return bucket.error();
    co_return client_error(
        Errc::already_exists,
        fmt::format("A bucket is named {0}, so {0}/NAMESPACE.TABLE would be ambiguous. Choose another "
                    "name for the catalog.",
                    name));
  }

  Runtime& runtime;
  objects::Store& store;
  outbound::SessionCache<Session> sessions;
};

RemoteCatalogs::RemoteCatalogs(Runtime& runtime, objects::Store& store)
    : state_(std::make_unique<State>(runtime, store)) {}

RemoteCatalogs::~RemoteCatalogs() = default;

void RemoteCatalogs::stop() { state_->sessions.stop(); }

Task<RemoteCatalog> RemoteCatalogs::add(std::string name, CatalogSettings settings, bool replace) {
  CO_TRY(remote::check_settings(name, settings));
  metadata::Client& client = state_->store.metadata();
  CO_TRY_LET(const metadata::Entry prepared, co_await kCatalogRegistry.prepare_write(client, name, replace));
  CO_TRY_LET(CatalogEntry entry, co_await state_->claim(prepared));
  const auto session = state_->sessions.create(state_->runtime, name, settings);
  CO_TRY(co_await remote::check_connection(*session));
  remote::StoredCatalog& stored = entry.stored;
  if (stored.settings.url != settings.url || stored.settings.warehouse != settings.warehouse) {
    stored.id = to_string(random_uuid());
    stored.added_ms = system_clock_source().now_unix_ms();
  }
  stored.settings = std::move(settings);
  CO_TRY(co_await kCatalogRegistry.write(client, prepared, metadata::encode_value(stored)));
  log::info("added catalog {} at {}", name, stored.settings.url);
  co_return entry.summary();
}

Task<> RemoteCatalogs::remove(std::string_view name) {
  const std::string key(name);
  CO_TRY(co_await kCatalogRegistry.read(state_->store.metadata(), key));
  CO_TRY(co_await kCatalogRegistry.remove(state_->store.metadata(), key));
  state_->sessions.forget(key);
  log::info("removed catalog {}", key);
  co_return Unit{};
}

Task<std::vector<RemoteCatalog>> RemoteCatalogs::list() {
  CO_TRY_LET(const auto entries, co_await kCatalogRegistry.list(state_->store.metadata()));
  std::vector<RemoteCatalog> catalogs;
  for (const metadata::Entry& entry : entries) {
    CO_TRY_LET(const CatalogEntry catalog, remote::decode_catalog(entry));
    catalogs.push_back(catalog.summary());
  }
  co_return catalogs;
}

Task<RemoteCatalog> RemoteCatalogs::find(std::string_view name) {
  CO_TRY_LET(const CatalogEntry entry, co_await remote::read_catalog(state_->store.metadata(), std::string(name)));
  co_return entry.summary();
}

Task<> RemoteCatalogs::check(std::string_view catalog) {
  CO_TRY_LET(const auto session, co_await state_->session(std::string(catalog), std::string()));
  co_return co_await remote::check_connection(*session);
}

Task<RemoteListing> RemoteCatalogs::list_tables(std::string_view catalog) {
  CO_TRY_LET(const auto session, co_await state_->session(std::string(catalog), std::string()));
  co_return co_await remote::list_all_tables(*session);
}

Task<std::string> RemoteCatalogs::poll(std::string_view catalog, const metadata::TableName& table) {
  CO_TRY_LET(const auto session, co_await state_->session(std::string(catalog), std::string()));
  co_return co_await remote::poll_table(*session, table);
}

Task<RemoteTable> RemoteCatalogs::open(std::string_view catalog, const metadata::TableName& table) {
  CO_TRY_LET(const RemoteCatalog found, co_await find(catalog));
  remote::SessionSource sessions = [state = state_.get(), found] { return state->session(found.name, found.id); };
  co_return co_await remote::open_table(state_->runtime, state_->store, std::move(sessions), found.name, table);
}

}  // namespace firn::iceberg
