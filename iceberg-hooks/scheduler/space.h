#pragma once

#include <boost/json/object.hpp>

#include "firn/iceberg/table_job.h"
#include "firn/iceberg/table_space.h"

namespace firn::iceberg {

/// `files` is the result of `describe_table_files`. Errc::unprocessable if that could not read the manifests.
Task<TableSpace> measure_table(const TableJob& job, const boost::json::object& files);
boost::json::object to_json(const TableSpace& space);

}  // namespace firn::iceberg
