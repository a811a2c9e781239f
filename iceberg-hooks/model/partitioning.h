#pragma once

#include <cstdint>

#include "firn/iceberg/json_shape.h"
#include "schema.h"

/// Partition specs and sort orders.
namespace firn::iceberg {

inline constexpr std::int64_t kFirstPartitionFieldId = 1000;

/// Check the members' types. A spec's fields may still lack their ids.
Result<> normalize_spec(json::object& spec);
Result<> normalize_sort_order(json::object& order);

/// Check a normalized spec or order against the schema that it is used with.
Result<> check_spec(const json::object& spec, const Schema& schema);
Result<> check_sort_order(const json::object& order, const Schema& schema);

/// Rejects transforms that the specification does not define. They are tolerated in existing metadata only.
Result<> check_transforms_known(const json::object& spec_or_order);

/// Add a checked spec or order to `table` unless an equivalent one is there. Return its id.
Result<std::int64_t> add_spec_to(json::object& table, json::object spec);
Result<std::int64_t> add_sort_order_to(json::object& table, json::object order);

/// Points the fields of a normalized spec or order at the columns' new ids.
Result<> map_source_ids(json::object& spec_or_order, const FieldIds& ids);

}  // namespace firn::iceberg
