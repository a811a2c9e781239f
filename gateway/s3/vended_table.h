#pragma once

#include <string>

#include "firn/base/result.h"
#include "firn/identity/decision.h"
#include "firn/identity/principal.h"
#include "firn/metadata/client.h"

namespace firn::gateway {

struct VendedTable {
  identity::Target::Table state = identity::Target::Table::replaced;
  std::string arn = {};  ///< Its present name, if it is live.
};

/// Returns the current state of the table for which credentials were vended.
Task<VendedTable> find_scope_table(metadata::Client& client, BucketId bucket, const identity::TableScope& scope);

}  // namespace firn::gateway
