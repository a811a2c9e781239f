#include "apply/table_queue.h"

#include "apply/entries.h"
#include "firn/metadata/table_queue.h"
#include "typed/define.h"

namespace firn::metadata {
namespace {

Result<> enqueue(Context& context, BucketId scope, const std::string& table) {
  const std::string marker = entry_suffix(kTableQueuedKind, table);
  TRY_LET(const auto queued, kEntryRows.get<Entry>(context.state, scope, marker));
  if (queued) return {};
  const std::string key = timed_key(context.now_ms, table);
  Entry entry{.revision = revision_of(context), .modified_ms = context.now_ms};
  kEntryRows.put(context.state, scope, entry_suffix(kTableQueueKind, key), entry);
  entry.value = key;
  kEntryRows.put(context.state, scope, marker, entry);
  return {};
}

Result<Revision> queue_tables(Context& context, const QueueTables& command) {
  TRY(expect_scope(context.state, command.scope));
  TRY(check_limit(command.tables.size(), kPageRowsMax, "tables in one command"));
  for (const std::string& table : command.tables) {
    TRY(check_limit(table.size(), kTableKeyBytesMax, "bytes in a table's name"));
    TRY(enqueue(context, command.scope, table));
  }
  return revision_of(context);
}

}  // namespace

extern const CommandType kQueueTables = command_type<queue_tables>(2, never_grows);

Result<> queue_table(Context& context, const Table& table) {
  if (table.kind != TableKind::table) return {};
  return enqueue(context, group_scope(group_of(table.bucket)), table_key(table.bucket, table.id));
}

}  // namespace firn::metadata
