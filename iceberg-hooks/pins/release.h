#pragma once

#include "warehouse_files.h"

namespace firn::iceberg {

/// Whether the table was registered and its files are not all guarded yet.
inline bool awaits_pinning(const metadata::Table& table) {
  return table.state == metadata::TableState::live && !table.fully_pinned;
}

/// Brings one table's pins in line with its metadata.
///
/// A live table gets its missing pins, if it was registered, and loses the pins of files that it no longer reaches.
/// Nothing is released unless every manifest list and manifest was read. A staged or dropped table loses all pins and
/// its row; a requested purge comes first. Any step may be repeated, also by two nodes at once.
///
/// Errors for which `is_damage` holds will recur until the table changes.
Task<> release_table(PinContext& context, BucketId bucket, metadata::TableId id);

}  // namespace firn::iceberg
