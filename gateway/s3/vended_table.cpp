#include "s3/vended_table.h"

#include <optional>

#include "firn/base/try.h"
#include "firn/gateway/table_files.h"
#include "firn/metadata/catalog.h"
#include "firn/metadata/former_names.h"
#include "firn/metadata/table_locations.h"

namespace firn::gateway {

Task<VendedTable> find_scope_table(metadata::Client& client, BucketId bucket, const identity::TableScope& scope) {
  using Table = identity::Target::Table;
  Result<metadata::Table> row;
  std::optional<metadata::TableId> id = scope.id;
  if (!id) {
    metadata::GetTable query{.bucket = bucket};
    query.name.levels.assign(scope.path.begin(), scope.path.end() - 1);
    query.name.name = scope.path.back();
    row = co_await client.read(query);
    // After the row, because a table's id is recorded before it gives up its name.
    CO_TRY_LET(id, co_await metadata::find_former_holder(client, bucket, query.name, scope.uuid));
  }
  if (id) {
    const metadata::GetTableById query{bucket, *id};
    row = co_await client.read(query);
  }
  if (!row && row.code() != Errc::no_such_table && row.code() != Errc::no_such_namespace) co_return row.error();
  const bool is_same = row && row->state == metadata::TableState::live && (id || row->pointer.uuid == scope.uuid);
  VendedTable live{Table::live, is_same ? table_arn(scope.bucket, row->name) : std::string()};
  if (is_same && row->pointer.location == scope.prefix) co_return live;
  const metadata::OverlapsTableLocation overlap{bucket, scope.prefix};
  CO_TRY_LET(const bool is_taken, co_await client.read(overlap));
  if (is_taken) co_return VendedTable{Table::replaced};
  // A table may write to its former location until its clients load it again.
  if (is_same) co_return live;
  if (id) co_return VendedTable{Table::dropped};
  // It is still staged. Another table may have left files in the location that it has reserved.
  if (scope.is_shared) co_return live;
  CO_TRY_LET(const bool was_taken, co_await metadata::was_table_location(client, bucket, scope.prefix));
  co_return was_taken ? VendedTable{Table::replaced} : live;
}

}  // namespace firn::gateway
