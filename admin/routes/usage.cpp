#include <boost/json/array.hpp>
#include <boost/json/object.hpp>

#include "firn/iceberg/table_commands.h"
#include "firn/identity/directory.h"
#include "firn/maintenance/backup_holds.h"
#include "firn/objects/store.h"
#include "route_rights.h"
#include "space/bucket_space.h"
#include "space/usage_groups.h"

namespace firn::server {
namespace {

boost::json::object usage_json(std::string_view field, const std::string& name, const metadata::BucketUsage& used) {
  return {{field, name},
          {"objects", used.objects},
          {"bytes", used.bytes},
          {"uploads", used.uploads},
          {"noncurrent_versions", used.noncurrent_versions},
          {"noncurrent_bytes", used.noncurrent_bytes},
          {"delete_markers", used.delete_markers},
          {"tiered_versions", used.tiered_versions},
          {"tiered_bytes", used.tiered_bytes}};
}

Task<std::vector<LabelledUsage>> visible_usage(const RouteRequest& request, objects::Store& store) {
  const std::string bucket = request.http.parameter("bucket");
  const gateway::Resource named{.bucket = bucket};
  if (!bucket.empty()) CO_TRY(co_await request.http.access->check(request.action, named));
  CO_TRY_LET(const std::vector<LabelledUsage> all, co_await read_labelled_usage(store, bucket));
  if (!bucket.empty() && all.empty()) co_return Errc::no_such_bucket;
  RowRights rights(request);
  std::vector<LabelledUsage> visible;
  for (const LabelledUsage& each : all) {
    CO_TRY_LET(const bool is_shown, co_await rights.allows({.scope = each.bucket.name}));
    if (is_shown) visible.push_back(each);
  }
  co_return visible;
}

Task<boost::json::array> usage_groups_json(const std::vector<LabelledUsage>& buckets, std::string_view by,
                                           identity::Directory& directory) {
  constexpr std::string_view kTag = "tag:";
  const std::string_view tag = by.starts_with(kTag) ? by.substr(kTag.size()) : "";
  if (tag.empty() && by != "account") co_return client_error(Errc::invalid_argument, "by must be account or tag:KEY.");
  CO_TRY_LET(const identity::SnapshotPtr identities, co_await directory.current());
  boost::json::array rows;
  for (const auto& [value, totals] : group_usage(buckets, tag)) {
    const identity::Account* const account = tag.empty() ? identities->account(value) : nullptr;
    boost::json::object row = usage_json("name", account != nullptr ? account->name : value, totals.used);
    row["buckets"] = totals.buckets;
    rows.push_back(std::move(row));
  }
  co_return rows;
}

}  // namespace

Task<boost::json::object> get_usage(const RouteRequest& request, objects::Store& store, iceberg::TableCommands& tables,
                                    identity::Directory& directory) {
  CO_TRY_LET(const std::vector<LabelledUsage> buckets, co_await visible_usage(request, store));
  // The split reads the rows of all tables and incomplete uploads.
  const bool splits = request.http.parameter("space") == "true";
  std::map<std::string, iceberg::TableSpace> sums;
  if (splits) {
    CO_TRY_LET(sums, co_await tables.sum_spaces());
  }
  boost::json::array rows;
  std::uint64_t objects = 0, bytes = 0;
  for (const LabelledUsage& each : buckets) {
    objects += each.used.objects;
    bytes += each.used.bytes;
    boost::json::object& row = rows.emplace_back(usage_json("bucket", each.bucket.name, each.used)).get_object();
    row["account"] = each.labels.account;
    if (!splits) continue;
    CO_TRY_LET(const BucketSpace space, co_await split_bucket(store.metadata(), each.bucket, each.used, sums));
    boost::json::object& parts = row["space"].emplace_object();
    for (std::size_t i = 0; i < space.size(); ++i) parts[kSpaceParts[i].field] = space[i];
  }
  boost::json::object usage{{"buckets", std::move(rows)}, {"objects", objects}, {"bytes", bytes}};
  if (splits && request.http.parameter("bucket").empty()) {
    // These bytes belong to no bucket any more, so they need the right for all.
    const gateway::Resource all;
    if (const Result<> allowed = co_await request.http.access->check(request.action, all)) {
      CO_TRY_LET(usage["backup_held_bytes"],
                 co_await objects::count_held_bytes(store.metadata(), system_clock_source().now_unix_ms()));
    }
  }
  if (const std::string by = request.http.parameter("by"); !by.empty()) {
    CO_TRY_LET(usage["groups"], co_await usage_groups_json(buckets, by, directory));
  }
  co_return usage;
}

}  // namespace firn::server
