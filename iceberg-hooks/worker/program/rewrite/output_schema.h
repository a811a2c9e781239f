#pragma once

#include <parquet/schema.h>

#include <memory>

#include "field.h"

namespace firn::iceberg::worker::rewriting {

/// The Parquet schema that appendix A of the Iceberg specification prescribes, with field ids.
std::shared_ptr<parquet::schema::GroupNode> output_schema(const Field& root);

}  // namespace firn::iceberg::worker::rewriting
