#include "firn/iceberg/namespaces.h"

#include "contention.h"
#include "firn/iceberg/json_shape.h"
#include "outcomes.h"

namespace firn::iceberg {
namespace {

constexpr std::size_t kPropertyBytesMax = 64 << 10;
/// Limits a namespace's properties, and the removals in one request.
constexpr std::size_t kPropertiesMax = 4096;

Result<metadata::NameValues> stored_form(const Properties& properties) {
  metadata::NameValues pairs;
  std::size_t bytes = 0;
  for (const auto& [name, value] : properties) {
    bytes += name.size() + value.size();
    pairs.push_back({name, value});
  }
  if (bytes > kPropertyBytesMax || pairs.size() > kPropertiesMax) {
    return invalid("A namespace may have {} properties of {} bytes in total", kPropertiesMax, kPropertyBytesMax);
  }
  return pairs;
}

Properties properties_of(const metadata::Namespace& row) {
  Properties properties;
  for (const auto& [name, value] : row.properties) properties[name] = value;
  return properties;
}

Error naming_namespace(Error failure, const metadata::NamespaceName& levels) {
  return failure.code == Errc::no_such_namespace ? missing(levels) : std::move(failure);
}

Task<metadata::Namespace> read_row(metadata::Client& client, const Caller& caller,
                                   const metadata::NamespaceName& levels) {
  const metadata::GetNamespace query{.bucket = caller.warehouse.id, .levels = levels};
  auto row = co_await client.read(query);
  if (!row) co_return naming_namespace(row.error(), levels);
  co_return row;
}

}  // namespace

Task<> create_namespace(metadata::Client& client, const Caller& caller, const metadata::NamespaceName& levels,
                        const Properties& properties) {
  metadata::PutNamespace command{.bucket = caller.warehouse.id, .levels = levels, .idempotency = remembered(caller)};
  CO_TRY_LET(command.properties, stored_form(properties));
  auto change = co_await client.execute(std::move(command));
  if (change.code() == Errc::already_exists) {
    co_return client_error(Errc::already_exists, fmt::format("Namespace already exists: {}", display_name(levels)));
  }
  CO_TRY(applied(std::move(change)));
  co_return Unit{};
}

Task<Properties> load_namespace(metadata::Client& client, const Caller& caller, const metadata::NamespaceName& levels) {
  CO_TRY_LET(const metadata::Namespace row, co_await read_row(client, caller, levels));
  co_return properties_of(row);
}

Task<std::string> update_namespace(metadata::Client& client, const Caller& caller,
                                   const metadata::NamespaceName& levels, const PropertyChanges& changes) {
  if (changes.removals.size() > kPropertiesMax) co_return invalid("More than {} removals", kPropertiesMax);
  for (const std::string& name : changes.removals) {
    if (!changes.updates.contains(name)) continue;
    co_return client_error(Errc::unprocessable, fmt::format("The property {} is both updated and removed", name));
  }
  for (Retry retry(kSwapAttemptsMax, kConflictBackoff);;) {
    CO_TRY_LET(const metadata::Namespace row, co_await read_row(client, caller, levels));
    Properties properties = properties_of(row);
    std::string existed;
    for (const std::string& name : changes.removals) existed += properties.erase(name) > 0 ? '1' : '0';
    for (const auto& [name, value] : changes.updates) properties[name] = value;
    metadata::PutNamespace command{.bucket = caller.warehouse.id,
                                   .levels = levels,
                                   .expected_version = row.version,
                                   .idempotency = remembered(caller, existed)};
    CO_TRY_LET(command.properties, stored_form(properties));
    const auto revision = applied(co_await client.execute(std::move(command)));
    if (revision) co_return existed;
    if (revision.code() != Errc::revision_mismatch) co_return naming_namespace(revision.error(), levels);
    CO_TRY(co_await pause_after_lost_swap(retry));
  }
}

Task<> drop_namespace(metadata::Client& client, const Caller& caller, const metadata::NamespaceName& levels) {
  const metadata::DropNamespace command{
      .bucket = caller.warehouse.id, .levels = levels, .idempotency = remembered(caller)};
  const auto revision = applied(co_await client.execute(command));
  if (revision.code() == Errc::namespace_not_empty) {
    co_return client_error(Errc::namespace_not_empty, fmt::format("Namespace {} is not empty", display_name(levels)));
  }
  if (!revision) co_return naming_namespace(revision.error(), levels);
  co_return Unit{};
}

Task<metadata::Page<std::string>> list_names(metadata::Client& client, const Caller& caller, const NameQuery& query) {
  if (!query.kind) {
    const metadata::ListNamespaces children{caller.warehouse.id, query.parent, query.start_after, query.limit};
    auto names = co_await client.read(children);
    if (!names) co_return naming_namespace(names.error(), query.parent);
    co_return names;
  }
  const metadata::ListTables tables{caller.warehouse.id, query.parent, *query.kind, query.start_after, query.limit};
  auto page = co_await client.read(tables);
  if (!page) co_return naming_namespace(page.error(), query.parent);
  metadata::Page<std::string> names{.truncated = page->truncated};
  for (metadata::Table& row : page->rows) names.rows.push_back(std::move(row.name.name));
  co_return names;
}

}  // namespace firn::iceberg
