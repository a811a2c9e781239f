#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "firn/iceberg/manifest.h"
#include "firn/iceberg/table_metadata.h"

namespace firn::iceberg {

/// Identifies a partition. Keys of one spec sort by their values.
using PartitionKey = std::pair<std::int32_t, std::vector<PartitionValue>>;

/// The names and types of a table's partition fields, in all of its specs.
///
/// Threads: immutable.
class PartitionFields {
 public:
  /// Field names and values. A null value has no text.
  using Texts = std::vector<std::pair<std::string, std::optional<std::string>>>;

  explicit PartitionFields(const TableMetadata& table);

  /// Also true for a spec that the table does not list.
  bool is_partitioned(std::int32_t spec_id) const;
  /// Equal partitions get equal keys, also with NaN values and after a decimal column was widened.
  PartitionKey key_of(std::int32_t spec_id, std::vector<PartitionValue> values) const;
  /// Times are in ISO 8601 and UTC, and bytes in hexadecimal.
  Texts texts(const PartitionKey& key) const;

 private:
  struct Field {
    std::string name;
    std::string type;  ///< An Iceberg type, or one of the transforms year, month and hour. Empty if unknown.
  };
  const Field* find(std::int32_t spec_id, std::size_t position) const;

  std::map<std::int64_t, std::vector<Field>> specs_;
};

}  // namespace firn::iceberg
