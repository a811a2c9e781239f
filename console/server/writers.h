#pragma once

#include <boost/json/object.hpp>
#include <string>

#include "firn/identity/directory.h"
#include "firn/metadata/client.h"

namespace firn::console {

/// The names of the sites that accept changes: `new_buckets`, `identities`, and `bucket` for the bucket of that name.
/// A name is empty if this site accepts them, or if the bucket does not exist.
Task<boost::json::object> find_writers(metadata::Client& metadata, identity::Directory& directory, std::string bucket);

}  // namespace firn::console
