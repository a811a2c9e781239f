#pragma once

#include <boost/json/value.hpp>
#include <cstddef>
#include <cstdint>
#include <vector>

#include "firn/base/result.h"
#include "firn/iceberg/schema_columns.h"
#include "firn/iceberg/transform.h"

namespace firn::iceberg {

/// Limits the predicates and operators of a filter, and its literals.
inline constexpr std::size_t kFilterNodesMax = 1000, kFilterLiteralsMax = 20'000;

/// A row filter without NOT, bound to columns.
struct Filter {
  enum class Operation : std::uint8_t {
    all,  ///< The conjunction of `children`. True if there are none.
    any,  ///< Likewise false.
    is_null,
    not_null,
    is_nan,
    not_nan,
    less,
    greater_or_equal,
    greater,
    less_or_equal,
    in,  ///< Also equality.
    not_in,
    starts_with,
    not_starts_with,
  };
  Operation operation = Operation::all;
  std::vector<Filter> children = {};

  /// A field id, or after a projection the position of a partition field.
  std::int32_t column = 0;
  ValueType type = {};  ///< The column's type.
  ValueTransform transform = {};
  std::vector<Value> literals = {};  ///< In the transform's result type. Sorted, and without NaN.

  bool is_predicate() const { return operation != Operation::all && operation != Operation::any; }
  bool is_true() const { return operation == Operation::all && children.empty(); }
};

struct FilterOptions {
  bool case_sensitive = true;
  /// For a scan report, whose literals are masked: they are ignored, and an unknown column or operator is no error.
  bool only_shape = false;
};

/// Reads an expression of the REST specification. A part that is valid but cannot be evaluated, such as a function,
/// becomes true, so the result may match more rows than the expression. Errc::invalid_argument; its message never
/// quotes a literal.
Result<Filter> parse_filter(const boost::json::value& expression, const SchemaColumns& columns, FilterOptions options);

}  // namespace firn::iceberg
