#include "query/table_locations.h"

#include "firn/metadata/table_locations.h"
#include "typed/define.h"

namespace firn::metadata {

Result<bool> query::overlaps(const Reader& state, BucketId bucket, std::string_view location) {
  for (std::size_t length = 0; length < location.size(); length = location.find('/', length) + 1) {
    TRY_LET(const auto owner, kLocationRows.get<TableId>(state, bucket, location.substr(0, length)));
    if (owner) return true;
  }
  return kLocationRows.any(state, bucket, location);
}

namespace {

Result<bool> overlaps_table_location(const Reader& state, const OverlapsTableLocation& asked) {
  if (!asked.location.empty() && asked.location.back() != '/') {
    return error(Errc::invalid_argument, "a location does not end in a slash");
  }
  TRY(expect_scope(state, asked.bucket));
  return query::overlaps(state, asked.bucket, asked.location);
}

}  // namespace

extern const QueryType kOverlapsTableLocation = query_type<overlaps_table_location>(2, Snapshot::yes);

}  // namespace firn::metadata
