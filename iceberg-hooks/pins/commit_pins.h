#pragma once

#include "firn/iceberg/pins.h"
#include "warehouse_files.h"

namespace firn::iceberg {

/// Implements Pins::prepare. Reads the new snapshots' manifest lists, their parents' lists, and the manifests that only
/// the new lists name. The files of a parent are pinned already, and stay so while the table's version is unchanged.
Task<> prepare_commit(const WarehouseFiles& files, const Pins::Commit& commit, metadata::TableChange& change);

/// Implements Pins::check_registration.
Task<> check_registered(WarehouseFiles files, const TableMetadata& table);

}  // namespace firn::iceberg
