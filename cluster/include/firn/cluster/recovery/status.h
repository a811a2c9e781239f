#pragma once

#include <boost/json/object.hpp>

#include "firn/metadata/client.h"

namespace firn::server {

/// Adds the `reconciliation` field to an otherwise complete status. It is null if the metadata cannot be read.
boost::asio::awaitable<void> add_reconciliation(boost::json::object& status, metadata::Client& metadata,
                                                metadata::MapRecord map);

}  // namespace firn::server
