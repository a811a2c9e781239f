// `firn deletion resume`.
#include <algorithm>
#include <boost/json/array.hpp>
#include <boost/json/object.hpp>

#include "firn/admin/deletion_watch.h"
#include "firn/base/time_formats.h"
#include "firn/config/config.h"
#include "firn/iceberg/table_commands.h"
#include "firn/lifecycle/rules.h"
#include "firn/metadata/changes.h"
#include "firn/node/cluster.h"
#include "firn/replication/failover.h"
#include "route.h"

namespace firn::server {
namespace {

boost::json::array pauses_json(DeletionWatch& watch) {
  boost::json::array pauses;
  for (const jobs::Pause& pause : watch.brake().pauses()) {
    pauses.push_back(boost::json::object{{"reason", to_string(pause.reason)},
                                         {"since", rfc3339(pause.since_ms)},
                                         {"subject", pause.subject},
                                         {"message", watch.describe(pause) + "."}});
  }
  return pauses;
}

Task<boost::json::array> buckets_with_rules(metadata::Client& client) {
  boost::json::array names;
  for (std::string after;;) {
    CO_TRY_LET(const auto buckets, co_await client.list_buckets(after, std::string(), metadata::kPageRowsMax));
    if (buckets.empty()) co_return names;
    for (const metadata::Bucket& bucket : buckets) {
      const auto rules = co_await lifecycle::read_rules(client, bucket.id);
      if (!rules && rules.code() != Errc::no_such_bucket) co_return rules.error();
      if (rules && *rules) names.emplace_back(bucket.name);
    }
    after = buckets.back().name;
  }
}

Task<std::uint64_t> count_old_logs(metadata::Client& client, UnixMs oldest_allowed_ms) {
  std::uint64_t count = 0;
  for (metadata::GroupId group; group.value < client.groups(); ++group.value) {
    metadata::ListChangeLogs query{.scope = metadata::group_scope(group)};
    for (bool more = true; more;) {
      CO_TRY_LET(const auto page, co_await client.read(query));
      more = page.truncated;
      for (const metadata::ChangeLogStatus& status : page.rows) {
        query.after_bucket = status.bucket;
        if (status.oldest_ms != 0 && status.oldest_ms < oldest_allowed_ms) ++count;
      }
    }
  }
  co_return count;
}

void add_system_times(const iceberg::TableCommands::SystemTimes& times, boost::json::object& result) {
  result["misdated_tables"] = boost::json::array(times.misdated.begin(), times.misdated.end());
  result["table_errors"] = boost::json::array(times.errors.begin(), times.errors.end());
}

}  // namespace

Task<boost::json::object> get_deletion(DeletionWatch& watch, metadata::Client& client, const config::Config& config,
                                       iceberg::TableCommands& tables) {
  CO_TRY(co_await watch.refresh());
  const UnixMs age_max_ms = std::chrono::milliseconds(config.change_log_age_max).count();
  boost::json::object result;
  result["pauses"] = pauses_json(watch);
  CO_TRY_LET(boost::json::array buckets, co_await buckets_with_rules(client));
  result["lifecycle_buckets"] = std::move(buckets);
  CO_TRY_LET(const std::uint64_t logs,
             co_await count_old_logs(client, system_clock_source().now_unix_ms() - age_max_ms));
  result["old_change_logs"] = logs;
  CO_TRY_LET(const auto times, co_await tables.check_system_times(false));
  add_system_times(times, result);
  result["clock_set_back_seconds"] = watch.brake().clock_set_back() / std::chrono::seconds(1);
  co_return result;
}

Task<boost::json::object> resume_deletion(DeletionWatch& watch, const replication::Services& sites,
                                          iceberg::TableCommands& tables, Cluster* cluster) {
  boost::json::object result;
  // A damaged record must not prevent its replacement.
  const Result<> refreshed = co_await watch.refresh();
  result["resumed"] = pauses_json(watch);
  const bool is_paused = !refreshed || watch.brake().is_paused();
  const auto pauses = watch.brake().pauses();
  if (!refreshed || std::ranges::count(pauses, jobs::PauseReason::promotion, &jobs::Pause::reason) > 0) {
    CO_TRY(co_await replication::resume_maintenance(sites, std::string()));
  }
  // The request also confirms the clock.
  const bool was_set_back = watch.brake().clock_agrees() && watch.brake().clock_gap().count() < 0;
  if (is_paused || was_set_back) CO_TRY(co_await watch.resume());
  const bool clocks_agree = cluster == nullptr || cluster->heartbeats().clocks().apart() <= ClockComparison::kApartMax;
  CO_TRY_LET(auto times, co_await tables.check_system_times(clocks_agree));
  if (!clocks_agree) {
    for (const std::string& table : times.misdated) {
      times.errors.push_back("The times of table " + table + " are not repaired, because the nodes' clocks differ.");
    }
    times.misdated.clear();
  }
  add_system_times(times, result);
  co_return result;
}

}  // namespace firn::server
