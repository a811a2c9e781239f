#pragma once

#include <boost/asio/awaitable.hpp>
#include <boost/json/object.hpp>

#include "firn/metadata/client.h"

namespace firn::server {

/// Adds the object bytes of each coding other than the current one to `growth`, as far as they can be counted: those of
/// the narrow coding, and `earlier_codings`. Clears `zones_suffice` if such data cannot survive a zone failure.
boost::asio::awaitable<void> add_other_codings(metadata::Client& metadata, metadata::MapRecord map,
                                               boost::json::object& growth);

}  // namespace firn::server
