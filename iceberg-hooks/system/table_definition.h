#pragma once

#include <boost/json/object.hpp>
#include <span>
#include <string>
#include <string_view>

#include "firn/iceberg/system_tables.h"
#include "firn/metadata/encryption.h"

namespace firn::iceberg::system {

/// Rows are encoded by position, so a new column goes to the end.
struct Column {
  std::string_view name;
  /// A primitive type, "map" from text to text, or "list" of structs with `members`.
  std::string_view type = "string";
  bool required = false;
  std::span<const Column> members = {};
};

struct TableDefinition {
  SystemTableName name;
  std::string reserved_name;  ///< For gateway::reserve_system_table.
  std::span<const Column> columns;
  std::string_view time_column;  ///< The table is partitioned by its day.
  metadata::Encryption encryption = {};

  /// The start of the keys of all tables that Firn has created with this name. `token` is the warehouse's.
  std::string key_prefix(std::string_view token) const;
};

/// A CreateTableRequest, with a new location.
boost::json::object creation_request(const TableDefinition& table, std::string_view token);

}  // namespace firn::iceberg::system
