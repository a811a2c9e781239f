#pragma once

#include "firn/iceberg/table_commands.h"
#include "health/findings.h"

namespace firn::server::health {

/// The problems with a table's metadata and its snapshots.
void check_table_growth(const iceberg::TableCommands::Trouble& trouble, Findings& findings);

}  // namespace firn::server::health
