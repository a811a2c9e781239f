// Any scan request or scan report. A request that is accepted can be evaluated, and its plan task resumes it.
#include "firn/iceberg/scan_request.h"

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "firn/base/assert.h"
#include "firn/iceberg/pruning.h"
#include "firn/iceberg/scan_log.h"
#include "firn/iceberg/value_text.h"

namespace {

using namespace firn::iceberg;

constexpr std::string_view kTable = R"json({
  "format-version": 2, "table-uuid": "9c12d441-03fe-4693-9a96-a0705ddf69c1", "location": "s3://lake/t",
  "last-sequence-number": 1, "last-updated-ms": 1, "last-column-id": 5, "current-schema-id": 0,
  "schemas": [{"type": "struct", "schema-id": 0, "fields": [
    {"id": 1, "name": "a", "required": true, "type": "long"}, {"id": 2, "name": "b", "required": false, "type": "string"},
    {"id": 3, "name": "c", "required": false, "type": "timestamptz"},
    {"id": 4, "name": "d", "required": false, "type": "decimal(38, 2)"},
    {"id": 5, "name": "e", "required": false, "type": "float"}]}],
  "default-spec-id": 0, "last-partition-id": 1003, "partition-specs": [{"spec-id": 0, "fields": [
    {"source-id": 4, "field-id": 1000, "name": "p", "transform": "bucket[4]"},
    {"source-id": 2, "field-id": 1001, "name": "q", "transform": "truncate[2]"},
    {"source-id": 3, "field-id": 1002, "name": "r", "transform": "month"},
    {"source-id": 1, "field-id": 1003, "name": "s", "transform": "truncate[10]"}]}],
  "default-sort-order-id": 0, "sort-orders": [{"order-id": 0, "fields": []}], "current-snapshot-id": 1,
  "snapshots": [{"snapshot-id": 1, "sequence-number": 1, "timestamp-ms": 1, "manifest-list": "s3://lake/t/1",
                 "summary": {"operation": "append"}}]})json";

void check_values(std::string_view text) {
  for (const char* name : {"long", "decimal(38, 9)", "date", "time", "timestamptz_ns", "uuid", "binary"}) {
    const ValueType type = ValueType::parse(name);
    if (const auto value = parse_value(type, text)) FIRN_ASSERT(!format_value(type, *value).empty() || text.empty());
    if (const auto bound = decode_bound(type, text)) value_to_json(type, *bound);
  }
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  static const TableMetadata table = TableMetadata::parse(kTable).value();
  static const Spec spec = partition_specs(table).at(0);
  const std::string_view text(reinterpret_cast<const char*>(data), size);
  check_values(text);
  (void)ScanRequest::resume(text, table);
  const auto body = parse_json_object(text);
  if (!body) return 0;
  ScanLog log;
  if (const auto report = ScanReport::parse(*body, table)) log.record({}, {}, table, report->filter, report->bytes);
  const auto request = ScanRequest::parse(*body, table);
  if (!request) return 0;
  DataFile file{.partition = {std::int64_t{1}, std::string("ab"), std::int64_t{-1}, std::monostate()}};
  file.lower_bounds = file.upper_bounds = {{{1, "12345678"}, {2, "ab"}, {3, "1234"}, {4, "\xff"}, {5, "1234"}}};
  const Filter projected = project(request->filter, spec);
  (void)(may_match(request->filter, file) && may_match(projected, file.partition));
  const auto resumed = ScanRequest::resume(request->plan_task({0, 2, 3}), table);
  FIRN_ASSERT(resumed && resumed->filter_json == request->filter_json && resumed->start.entry == 3);
  return 0;
}
