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
Result<> remove_pins(Context& context, const Table& table, const std::vector<std::string>& keys);

}  // namespace firn::metadata
