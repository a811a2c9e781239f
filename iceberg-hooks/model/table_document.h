#pragma once

#include <cstdint>
#include <optional>

#include "firn/iceberg/json_shape.h"

/// The JSON form of table metadata.
namespace firn::iceberg {

inline constexpr std::int64_t kFormatVersionMax = 3;
inline constexpr std::string_view kMainBranch = "main";

Result<> check_format_version(std::int64_t version);

/// Validates a document that any writer made, and fills in the members that older writers omit. Afterwards every
/// list and map that the specification names is present, except the encryption keys.
Result<> normalize_table(json::object& table);

/// Writes the members that follow from others: the current snapshot id, and those that depend on the format version.
void derive_members(json::object& table);

/// The snapshot that the branch or tag names.
std::optional<std::int64_t> ref_snapshot_id(const json::object& table, std::string_view ref);

/// Each validates one item of the document and drops its null members.
Result<> normalize_snapshot(json::object& snapshot);
Result<> normalize_ref(std::string_view name, json::object& ref);
Result<> normalize_statistics(json::object& file);
Result<> normalize_partition_statistics(json::object& file);
Result<> normalize_encryption_key(json::object& key);

}  // namespace firn::iceberg
