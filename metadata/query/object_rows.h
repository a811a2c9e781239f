#pragma once

#include <string_view>

#include "firn/metadata/client.h"
#include "rows/key_values.h"

/// Shared by the queries of objects and of versions.
namespace firn::metadata::query {

/// Fills `found.inline_bodies`. False if a body has been removed since the record was read.
Result<bool> load_inline_bodies(const Reader& state, FoundObject& found);

/// The listing entry of a record. It reads only the record's fixed part, unless that says there is an owner.
Result<ListEntry> entry_of(std::string_view key, std::string_view value);

}  // namespace firn::metadata::query
