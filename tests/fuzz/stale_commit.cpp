// Any commit to a table whose head is a compaction. One that may be rebased moves only its own snapshots, and they
// follow the head.
#include "stale_commit.h"

#include <boost/json/parse.hpp>
#include <boost/json/value.hpp>
#include <boost/system/error_code.hpp>
#include <cstddef>
#include <cstdint>
#include <string_view>

#include "firn/base/assert.h"
#include "firn/iceberg/catalog.h"
#include "firn/iceberg/json_shape.h"
#include "firn/iceberg/table_metadata.h"
#include "sightings.h"

namespace {

constexpr std::string_view kCompactedTable = R"({
  "format-version": 3, "table-uuid": "9c12d441-03fe-4693-9a96-a0705ddf69c1", "location": "s3://lake/t",
  "last-sequence-number": 2, "last-updated-ms": 2, "last-column-id": 1, "next-row-id": 5, "current-schema-id": 0,
  "schemas": [{"type": "struct", "schema-id": 0, "fields": [{"id": 1, "name": "a", "required": false, "type": "int"}]}],
  "default-spec-id": 0, "partition-specs": [{"spec-id": 0, "fields": []}], "last-partition-id": 999,
  "default-sort-order-id": 0, "sort-orders": [{"order-id": 0, "fields": []}], "current-snapshot-id": 2,
  "snapshots": [
    {"snapshot-id": 1, "sequence-number": 1, "timestamp-ms": 1, "manifest-list": "s3://lake/t/1",
     "summary": {"operation": "append", "total-records": "5"}},
    {"snapshot-id": 2, "parent-snapshot-id": 1, "sequence-number": 2, "timestamp-ms": 2, "manifest-list": "s3://lake/t/2",
     "summary": {"operation": "replace", "firn.job": "compact", "total-records": "4"}}]})";

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace firn::iceberg;
  static const TableMetadata table = TableMetadata::parse(kCompactedTable).value();
  boost::system::error_code failure;
  const json::value body = json::parse({reinterpret_cast<const char*>(data), size}, failure);
  const json::object* request = body.if_object();
  HoldRecord record;
  if (request) record.note(sighting_of_report(*request).value_or(sighting_of_scan(*request, table)));
  if (!request ||
      !check_shape(*request, "commit", {{"requirements", Shape::object_list}, {"updates", Shape::object_list}})) {
    return 0;
  }
  const TableCommit commit{.requirements = &items(*request, "requirements"), .updates = &items(*request, "updates")};
  if (const auto sighting = sighting_of_commit(commit)) record.note(*sighting);
  const auto stale = find_stale_commit(table, commit);
  if (!stale) return 0;
  SnapshotMover mover(table, *stale);
  for (std::size_t i = 0; i < stale->added.size(); ++i) mover.move_next("s3://lake/t/moved", 1);
  const auto after = table.apply(mover.moved_updates(*commit.updates).value(), "s3://lake/t/m", 3);
  if (!after || !stale->head) return 0;
  const auto snapshots = after->value().snapshots();
  FIRN_ASSERT(snapshots.size() == 2 + stale->added.size() &&
              after->value().current_snapshot_id() == snapshots.back().id);
  for (std::size_t i = 1; i < snapshots.size(); ++i) FIRN_ASSERT(snapshots[i].parent_id == snapshots[i - 1].id);
  return 0;
}
