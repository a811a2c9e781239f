#include "expiry_records.h"

#include <fmt/format.h>

#include <boost/json/serialize.hpp>
#include <utility>

#include "firn/base/random_bytes.h"
#include "firn/iceberg/charged.h"
#include "firn/iceberg/json_shape.h"
#include "firn/iceberg/own_objects.h"
#include "firn/iceberg/table_files.h"
#include "firn/objects/store.h"
#include "trash_layout.h"

namespace firn::iceberg::cleanup {
namespace {

std::string pending_prefix(const TableScope& scope) { return trash_prefix(scope.uuid) + std::string(kPendingFolder); }

/// A copy of a table at another location has the same UUID, and must not take the original's records.
std::string record_suffix(const TableScope& scope) {
  return fmt::format(".{}.json", long_key_name(scope.prefix).substr(0, 16));
}

std::string serialize_record(const TableMetadata& table, const SnapshotIds& expiring) {
  json::object record;
  for (const auto& member : table.json()) {
    const std::string_view name = member.key();
    if (name == "snapshots" || name == "statistics" || name == "partition-statistics") {
      json::array& selected = record[name].emplace_array();
      for (const json::value& item : member.value().as_array()) {
        if (expiring.contains(number(item.as_object(), "snapshot-id"))) selected.push_back(item);
      }
    } else if (name != "refs" && name != "current-snapshot-id" && !name.ends_with("-log")) {
      record[name] = member.value();
    }
  }
  return json::serialize(record);
}

Task<> load_page(const TableJob& job, const TableScope& scope, std::vector<ExpiryRecord>& records,
                 metadata::ListPage page) {
  for (const metadata::ListEntry& entry : page.entries) {
    const auto time = parse_stamp(std::string_view(entry.key).substr(entry.key.rfind('/') + 1));
    if (!time || !entry.key.ends_with(record_suffix(scope))) continue;
    CO_TRY(co_await job.control.checkpoint());
    CO_TRY_LET(Roots roots, co_await read_roots(job, entry.key));
    records.push_back({entry.key, *time, entry.modified_ms, std::move(roots)});
  }
  co_return Unit{};
}

}  // namespace

Task<std::vector<ExpiryRecord>> load_records(const TableJob& job, const TableScope& scope) {
  std::vector<ExpiryRecord> records;
  const metadata::ListQuery query{.bucket = job.bucket.id, .prefix = pending_prefix(scope)};
  const auto page = std::bind_front(load_page, std::cref(job), std::cref(scope), std::ref(records));
  CO_TRY(co_await for_each_page(job.store, query, page));
  co_return records;
}

Task<std::string> store_record(const TableJob& job, const TableScope& scope, const TableMetadata& table,
                               const SnapshotIds& expiring) {
  const std::function<Result<std::string>()> serialize = [&] { return serialize_record(table, expiring); };
  CO_TRY_LET(std::string bytes, co_await run_charged(job, serialize));
  std::string key = fmt::format("{}{}-{}{}", pending_prefix(scope), format_stamp(job.clock.now_unix_ms()),
                                to_string(random_uuid()), record_suffix(scope));
  const std::string path = fmt::format("s3://{}/{}", job.bucket.name, key);
  const metadata::Encryption of_bucket;
  CO_TRY(co_await write_file(job, path, std::move(bytes), of_bucket));
  co_return key;
}

Task<> delete_record(const TableJob& job, std::string key) {
  if (key.empty()) co_return Unit{};
  std::vector<std::string> keys(1, key);
  CO_TRY(co_await delete_own_objects(job.store, job.bucket.id, std::move(keys)));
  co_return Unit{};
}

}  // namespace firn::iceberg::cleanup
