#include "expiry_records.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/json/serialize.hpp>
#include <utility>

#include "firn/base/random_bytes.h"
#include "firn/iceberg/charged.h"
#include "firn/iceberg/expired_history.h"
#include "firn/iceberg/json_shape.h"
#include "firn/iceberg/own_objects.h"
#include "firn/iceberg/table_files.h"
#include "firn/iceberg/trash_layout.h"
#include "firn/objects/store.h"

namespace firn::iceberg::cleanup {
namespace {

/// A copy of a table at another location has the same UUID, and must not take the original's records.
std::string record_suffix(const TableScope& scope) {
  return fmt::format(".{}.json", long_key_name(scope.prefix).substr(0, 16));
}

Task<> add_records(const TableScope& scope, std::vector<ExpiryRecord>& records, metadata::ListPage page) {
  for (const metadata::ListEntry& entry : page.entries) {
    const std::string_view name = std::string_view(entry.key).substr(entry.key.rfind('/') + 1);
    const auto time = parse_stamp(name);
    if (!time || !name.ends_with(record_suffix(scope))) continue;
    records.push_back({entry.key, *time, entry.modified_ms, parse_stamp(name.substr(name.rfind('-') + 1)), {}});
  }
  co_return Unit{};
}

}  // namespace

UnixMs ExpiryRecord::due_time(const TableScope& scope, std::chrono::milliseconds reader_grace, bool in_batches) const {
  constexpr UnixMs kBatchMs = 3'600'000;
  UnixMs due = scope.guarded ? 0 : time + kWriterGracePeriod.count();
  if (!current_until) return due;
  due = std::max(due, *current_until + reader_grace.count());
  if (due <= time) return 0;
  return in_batches ? (due / kBatchMs + 1) * kBatchMs : due;
}

Task<std::vector<ExpiryRecord>> list_records(const TableJob& job, const TableScope& scope, std::string_view folder) {
  std::vector<ExpiryRecord> records;
  const metadata::ListQuery query{.bucket = job.bucket.id, .prefix = trash_prefix(scope.uuid) + std::string(folder)};
  CO_TRY(co_await for_each_page(job.store, query, std::bind_front(add_records, std::cref(scope), std::ref(records))));
  co_return records;
}

Task<> load_roots(const TableJob& job, ExpiryRecord& record) {
  if (record.roots) co_return Unit{};
  CO_TRY(co_await job.control.checkpoint());
  CO_TRY_LET(record.roots, co_await read_roots(job, record.key));
  co_return Unit{};
}

Task<std::string> store_record(const TableJob& job, const TableScope& scope, const TableMetadata& table,
                               const ExpiryPlan& plan) {
  const std::function<Result<std::string>()> serialize = [&] {
    return json::serialize(expired_history(table, plan.snapshots, plan.refs));
  };
  CO_TRY_LET(std::string bytes, co_await run_charged(job, serialize));
  std::string key =
      fmt::format("{}{}{}-{}{}{}", trash_prefix(scope.uuid), kPendingFolder, format_stamp(job.clock.now_unix_ms()),
                  to_string(random_uuid()), plan.current_until ? '-' + format_stamp(*plan.current_until) : "",
                  record_suffix(scope));
  const std::string path = fmt::format("s3://{}/{}", job.bucket.name, key);
  const metadata::Encryption of_bucket;
  CO_TRY(co_await write_file(job, path, std::move(bytes), of_bucket));
  co_return key;
}

Task<> retire_record(const TableJob& job, std::string_view uuid, std::string key) {
  if (key.empty() || !job.table.in_built_in_catalog()) co_return co_await delete_record(job, std::move(key));
  metadata::RenameObject rename{.bucket = job.bucket.id, .source_key = key};
  rename.key = fmt::format("{}{}{}", trash_prefix(uuid), kUndoFolder, key.substr(key.rfind('/') + 1));
  rename.cause = maintenance_cause();
  const auto renamed = co_await job.store.rename(std::move(rename));
  // Expiry must work on full drives, even if it cannot be undone then.
  if (renamed.code() == Errc::insufficient_storage) co_return co_await delete_record(job, std::move(key));
  if (!renamed && renamed.code() != Errc::no_such_key) co_return renamed.error();
  co_return Unit{};
}

Task<> delete_record(const TableJob& job, std::string key) {
  if (key.empty()) co_return Unit{};
  std::vector<std::string> keys(1, key);
  CO_TRY(co_await delete_own_objects(job.store, job.bucket.id, std::move(keys)));
  co_return Unit{};
}

}  // namespace firn::iceberg::cleanup
