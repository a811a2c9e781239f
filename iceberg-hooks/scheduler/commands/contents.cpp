// A table's metadata and the statistics of its files, for tables of any catalog.
#include <algorithm>
#include <boost/json/array.hpp>
#include <cstddef>
#include <functional>
#include <set>
#include <vector>

#include "contents/file_statistics.h"
#include "firn/base/try.h"
#include "firn/iceberg/charged.h"
#include "firn/iceberg/json_shape.h"
#include "firn/iceberg/table_commands.h"
#include "run_control.h"
#include "tables.h"

namespace firn::iceberg {
namespace {

/// About 1.5 MiB of JSON.
constexpr std::size_t kSnapshotsListedMax = 2000;

struct ContentsQuery {
  bool files = false;
  PartitionQuery partitions;
};

Result<PartitionOrder> parse_order(std::string_view text) {
  if (text == "value") return PartitionOrder::value;
  if (text == "data_files") return PartitionOrder::data_files;
  if (text == "data_bytes") return PartitionOrder::data_bytes;
  return invalid("order must be value, data_files or data_bytes.");
}

Result<ContentsQuery> parse_query(const TableCommands::Settings& options) {
  ContentsQuery query;
  for (const auto& [name, text] : options) {
    if (name == "part") {
      if (text != "metadata" && text != "files") return invalid("part must be metadata or files.");
      query.files = text == "files";
    } else if (name == "order") {
      TRY_LET(query.partitions.order, parse_order(text));
    } else if (name == "filter") {
      query.partitions.filter = text;
    } else {
      return invalid("There is no option {}.", name);
    }
  }
  return query;
}

/// The newest snapshots, and those that a branch or tag names. Oldest first.
json::array recent_snapshots(const TableMetadata& table) {
  std::set<std::int64_t> referenced;
  for (const auto& ref : child(table.json(), "refs")) referenced.insert(number(ref.value().as_object(), "snapshot-id"));
  std::vector<const json::object*> all;
  for (const HistoryItem& snapshot : table.history().snapshots) all.push_back(&snapshot.as_object());
  std::ranges::stable_sort(all, {}, [](const json::object* snapshot) { return number(*snapshot, "timestamp-ms"); });
  json::array listed;
  for (std::size_t i = 0; i < all.size(); ++i) {
    const bool is_recent = all.size() - i <= kSnapshotsListedMax;
    if (is_recent || referenced.contains(number(*all[i], "snapshot-id"))) listed.push_back(*all[i]);
  }
  return listed;
}

json::object describe_metadata(const TableVersion& version) {
  const json::object& document = version.metadata->json();
  json::object shown;
  for (const char* name : {"format-version", "table-uuid", "location", "last-updated-ms", "schemas",
                           "current-schema-id", "partition-specs", "default-spec-id", "sort-orders",
                           "default-sort-order-id", "properties", "current-snapshot-id", "refs"}) {
    if (const json::value* member = find_member(document, name)) shown[name] = *member;
  }
  shown["snapshots"] = recent_snapshots(*version.metadata);
  json::object out{{"metadata_location", version.metadata_location},
                   {"snapshots", version.metadata->history().snapshots.size()}};
  out["metadata"] = std::move(shown);
  return out;
}

Task<json::object> describe(const TableJob& job, const TableVersion& version, const ContentsQuery& query) {
  if (query.files) co_return co_await file_statistics(job, *version.metadata, query.partitions);
  const std::function<Result<json::object>()> work = [&] { return describe_metadata(version); };
  co_return co_await run_charged(job, work);
}

}  // namespace

Task<json::object> TableCommands::contents(std::string table, Settings options) {
  CO_TRY_LET(const ContentsQuery query, parse_query(options));
  CO_TRY_LET(const FoundTable found, co_await find_table(context_, table));
  const std::optional<metadata::EntryFence> no_fence;
  auto opened = co_await open_table(context_, found.key, no_fence);
  // Another catalog rejects Firn's credentials. A 403 would blame the caller's rights.
  if (opened.code() == Errc::access_denied) co_return client_error(Errc::unprocessable, reason_of(opened.error()));
  CO_TRY_LET(const OpenTable open, std::move(opened));
  RunControl control(context_, nullptr);
  const TableJob job = reading_job(context_, open, control);
  CO_TRY_LET(json::object out, co_await describe(job, open.version, query));
  out["table"] = found.name;
  out["built_in"] = found.row.has_value();
  co_return out;
}

}  // namespace firn::iceberg
