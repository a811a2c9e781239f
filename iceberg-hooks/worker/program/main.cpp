#include <arrow/config.h>
#include <fmt/format.h>
#include <parquet/properties.h>

#include "firn/iceberg/row_map.h"
#include "host.h"

int main() {
  fmt::print("firn-table-worker {} ({})\n", FIRN_VERSION, parquet::default_writer_properties()->created_by());
  return 0;
}
