#pragma once

#include <string>
#include <vector>

#include "apply/entries.h"
#include "query/catalog.h"

/// Functions shared by the catalog's commands.
namespace firn::metadata {

// namespaces.cpp
/// The stored outcome if the command is a repeat. Otherwise stores the outcome, which is discarded if the command
/// fails. Also checks that the bucket exists.
Result<std::optional<std::string>> begin_once(Context& context, BucketId bucket, const Idempotency& idempotency);

/// Runs `Change`, a `Result<> (Context&, const Command&)`, unless the command's idempotency key is already stored.
template <class Command, Result<> (*Change)(Context&, const Command&)>
Result<CatalogChange> once(Context& context, const Command& command) {
  TRY_LET(auto replayed, begin_once(context, command.bucket, command.idempotency));
  if (replayed) return CatalogChange{.replayed = std::move(replayed)};
  TRY(Change(context, command));
  return CatalogChange{.revision = revision_of(context)};
}

/// Errc::invalid_argument.
Error invalid_name();

// tables.cpp
/// Errc::invalid_argument.
Result<> check_pointer(const TablePointer& pointer);
/// Gives the table a name that is free, in a namespace that exists. Errc::already_exists, no_such_namespace.
Result<> claim_name(Context& context, Table& table, const TableName& name);
/// Replaces the pointer, and updates the index of locations. Errc::location_conflict.
Result<> move_pointer(Context& context, Table& table, const TablePointer& pointer);
/// Frees the name and the location of a live table.
void unlist_table(Context& context, const Table& table);
/// In a replicated bucket, notes that the table's trash is abandoned.
Result<> note_dropped(Context& context, const Table& table);

// pins.cpp
/// A row in state `staged`, not yet stored.
Table new_table(const Context& context, BucketId bucket, const TableId& id);
/// Writes the row, and lists or unlists it as pending.
void store_table(Context& context, const Table& table);
/// Erases the row unless the table has pins. Whether it did.
Result<bool> forget_table(Context& context, const Table& table);
void unsettle(const Context& context, Table& table);
/// Errc::missing_table_file unless `skip_missing`.
Result<> add_pins(Context& context, const Table& table, const std::vector<PinnedFile>& files, bool skip_missing);
/// The object need not exist.
Result<> add_pin(Context& context, const Table& table, const std::string& key);
Result<> remove_pins(Context& context, const Table& table, const std::vector<std::string>& keys);

}  // namespace firn::metadata
