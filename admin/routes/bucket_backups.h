#pragma once

#include <boost/json/array.hpp>

#include "firn/bucket_backup/backups.h"

namespace firn::server {

/// The state of each backup, without its credentials.
Task<boost::json::array> describe_bucket_backups(bucket_backup::Backups& backups);

}  // namespace firn::server
