#pragma once

#include <optional>
#include <vector>

#include "avro/binary.h"
#include "firn/iceberg/manifest.h"
#include "manifest/columns.h"

namespace firn::iceberg {

/// A partition tuple is a record of primitive values.
template <>
struct Value<std::vector<PartitionValue>> {
  static void read(avro::Decoder& in, const avro::Type& type, Projection, std::vector<PartitionValue>& tuple);
  static void write(avro::Encoder& out, const avro::Type& type, const std::vector<PartitionValue>& tuple);
};

/// Collects the range of each partition field over the entries of a manifest.
class PartitionSummary {
 public:
  /// `type` is the tuple's record, and must outlive this.
  explicit PartitionSummary(const avro::Type& type) : type_(type), ranges_(type.fields.size()) {}

  /// The tuple must have been written successfully as `type`.
  void add(const std::vector<PartitionValue>& tuple);
  /// Nothing if a field is a UUID. Engines disagree on their order, and they read a manifest that has no summaries.
  std::optional<std::vector<FieldSummary>> summaries() const;

 private:
  struct Range {
    bool contains_null = false, contains_nan = false;
    std::optional<PartitionValue> lower, upper;
  };

  const avro::Type& type_;
  std::vector<Range> ranges_;
};

}  // namespace firn::iceberg
