#include "firn/iceberg/purge_cause.h"

#include <string>
#include <string_view>
#include <utility>

#include "firn/base/try.h"
#include "firn/iceberg/own_objects.h"
#include "firn/metadata/entries.h"
#include "firn/metadata/entry_value.h"
#include "firn/metadata/table_queue.h"

namespace firn::iceberg {
namespace {

constexpr std::string_view kPurgeCauseKind = "table-purge-cause";

metadata::GetEntry purge_cause_entry(const metadata::Table& table) {
  return {metadata::group_scope(metadata::group_of(table.bucket)), std::string(kPurgeCauseKind),
          metadata::table_key(table.bucket, table.id)};
}

Task<> change_purge_cause(metadata::Client& client, metadata::GetEntry entry, metadata::EntryChange::Action action,
                          std::string value) {
  metadata::ChangeEntries command{.scope = entry.scope};
  command.changes.push_back({.action = action, .kind = entry.kind, .key = entry.key, .value = std::move(value)});
  const auto changed = co_await client.execute(std::move(command));
  if (changed.code() != Errc::insufficient_storage) CO_TRY(changed);
  co_return Unit{};
}

}  // namespace

Task<> store_purge_cause(metadata::Client& client, const metadata::Table& table, const metadata::Cause& cause) {
  return change_purge_cause(client, purge_cause_entry(table), metadata::EntryChange::Action::put,
                            metadata::encode_value(cause));
}

Task<metadata::Cause> read_purge_cause(metadata::Client& client, const metadata::Table& table) {
  const metadata::GetEntry query = purge_cause_entry(table);
  CO_TRY_LET(const auto entry, co_await client.read(query));
  if (!entry) co_return maintenance_cause();
  co_return metadata::decode_value<metadata::Cause>(entry->value);
}

Task<> remove_purge_cause(metadata::Client& client, const metadata::Table& table) {
  return change_purge_cause(client, purge_cause_entry(table), metadata::EntryChange::Action::remove, {});
}

}  // namespace firn::iceberg
