#include "table_scope.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/algorithm/string/case_conv.hpp>
#include <boost/algorithm/string/predicate.hpp>
#include <chrono>
#include <utility>

#include "firn/iceberg/s3_path.h"
#include "firn/iceberg/trash_layout.h"
#include "firn/metadata/catalog.h"
#include "firn/objects/store.h"

namespace firn::iceberg {

bool is_gc_enabled(const TableMetadata& table) {
  // Java reads every value but "true" as false.
  return boost::iequals(table.property("gc.enabled").value_or("true"), "true");
}

}  // namespace firn::iceberg

namespace firn::iceberg::cleanup {

Error refusal(std::string reason) { return client_error(Errc::unprocessable, std::move(reason)); }

Result<std::string> uuid_of(const TableMetadata& table) {
  if (table.uuid().empty()) return refusal("The table has no UUID.");
  return boost::to_lower_copy(std::string(table.uuid()));
}

Task<TableScope> scope_of(const TableJob& job, const TableMetadata& table, bool needs_pins) {
  if (table.property("nessie.catalog.content-id")) {
    co_return refusal(
        "Nessie keeps this table's history and branches, so only Nessie's garbage collector may remove files.");
  }
  if (!is_gc_enabled(table)) co_return refusal("The table property gc.enabled is false.");
  if (!job.table.in_built_in_catalog() && table.property("nessie.commit.id")) {
    co_return refusal("Nessie shows only one snapshot of the table. Use Nessie's own garbage collection.");
  }
  TableScope scope;
  CO_TRY_LET(scope.uuid, uuid_of(table));
  const auto location = key_in(job.bucket.name, table.location());
  if (!location) co_return refusal(fmt::format("The table's location is outside the bucket {}.", job.bucket.name));
  if (!location->empty()) scope.prefix = std::string(*location) + '/';
  if (scope.prefix.starts_with(kTrashRoot)) co_return refusal("The table's location is in the trash.");
  scope.extra_prefix = key_in(job.bucket.name, job.extra_location).value_or("");
  if (const auto id = job.table.id()) {
    const metadata::GetTableById query{job.bucket.id, *id};
    CO_TRY_LET(const metadata::Table row, co_await job.store.metadata().read(query));
    scope.is_pinned = row.fully_pinned;
    if (needs_pins && !row.fully_pinned) co_return refusal("The table's files are not all pinned yet.");
    scope.guarded = !row.guard_off;
  }
  co_return scope;
}

Result<JobReport> conclude(JobReport report, const Result<>& result) {
  if (result) return report;
  if (result.code() != Errc::unprocessable) return result.error();
  const std::string done = report.changed ? report.reason + " Stopped. " : "Nothing was removed. ";
  report.reason = done + result.error().message;
  return report;
}

void retry_later(JobReport& report, UnixMs now) {
  const UnixMs tomorrow = now + std::chrono::milliseconds(std::chrono::hours(24)).count();
  report.due_again = std::min(report.due_again.value_or(tomorrow), tomorrow);
}

Task<> for_each_page(objects::Store& store, metadata::ListQuery query, std::function<Task<>(metadata::ListPage)> page) {
  for (bool more = true; more;) {
    CO_TRY_LET(metadata::ListPage listed, co_await store.list(query));
    more = listed.truncated;
    query.start_after = listed.next;
    CO_TRY(co_await page(std::move(listed)));
  }
  co_return Unit{};
}

}  // namespace firn::iceberg::cleanup
