#include <algorithm>
#include <boost/json/array.hpp>
#include <boost/json/object.hpp>
#include <optional>
#include <utility>
#include <vector>

#include "control/local_buckets.h"
#include "control/status.h"
#include "firn/replication/identities.h"
#include "firn/replication/site_admin.h"

namespace firn::replication {
namespace {

namespace json = boost::json;

template <class Number>
json::value or_null(const std::optional<Number>& number) {
  if (!number) return nullptr;
  return *number;
}

json::object to_json(const ReplicaStatus& replica) {
  json::object row{{"site", replica.site},
                   {"state", kStateNames.at(static_cast<std::size_t>(replica.state))},
                   {"lag_changes", or_null(replica.lag_changes)},
                   {"lag_bytes", or_null(replica.lag_bytes)},
                   {"lag_seconds", or_null(replica.lag_seconds)},
                   {"unknown_since_unix_ms", or_null(replica.unknown_since_ms)},
                   {"problem", replica.problem},
                   {"holes", or_null(replica.holes)},
                   {"resyncs", or_null(replica.resyncs)}};
  if (const auto& lag = replica.last_known_lag) {
    row["last_known_lag"] = json::object{{"changes", lag->changes}, {"bytes", lag->bytes}};
  }
  if (const auto& backlog = replica.backlog) {
    row["backlog"] = json::object{{"changes", backlog->changes},
                                  {"bytes", or_null(backlog->bytes)},
                                  {"seconds", or_null(backlog->seconds)},
                                  {"sync_pending", backlog->sync_pending}};
  }
  if (const auto& sync = replica.sync) {
    row["sync"] = json::object{{"versions", sync->versions},
                               {"bytes", sync->bytes},
                               {"total_versions", or_null(sync->total_versions)},
                               {"total_bytes", or_null(sync->total_bytes)}};
  }
  return row;
}

json::object to_json(const MemberStatus& site) {
  return {{"name", site.member.name},
          {"url", site.member.url},
          {"reachable", site.reachable},
          {"last_contact_unix_ms", or_null(site.last_contact_ms)},
          {"problem", site.problem},
          {"all_buckets", site.member.all_buckets},
          {"buckets", json::array(site.member.buckets.begin(), site.member.buckets.end())},
          {"bytes_per_second", site.member.bytes_per_second},
          {"forward", site.member.forwards}};
}

json::object to_json(const LocalBucket& bucket) {
  return {{"name", bucket.name}, {"reason", bucket.reason}, {"returned", bucket.returned}};
}

json::object to_json(const IdentityStatus& site) {
  return {{"site", site.site},
          {"state", site.state},
          {"lag_changes", or_null(site.lag_changes)},
          {"blocked_keys", json::array(site.blocked_keys.begin(), site.blocked_keys.end())}};
}

json::object to_json(const BucketStatus& bucket);

template <class Row>
json::array to_array(const std::vector<Row>& rows) {
  json::array array;
  for (const Row& row : rows) array.push_back(to_json(row));
  return array;
}

json::object to_json(const BucketStatus& bucket) {
  return {{"name", bucket.name},   {"writer", bucket.writer},
          {"term", bucket.term},   {"maintenance_paused", bucket.maintenance_paused},
          {"holes", bucket.holes}, {"replicas", to_array(bucket.replicas)}};
}

}  // namespace

Task<json::object> site_role_json(const Services& services) {
  using Role = metadata::Binding::Role;
  CO_TRY_LET(const auto membership, co_await read_membership(services.metadata));
  if (!membership) co_return json::object();
  CO_TRY_LET(const auto buckets, co_await list_bindings(services.metadata));
  const auto role_of = [](const metadata::BoundBucket& bucket) { return bucket.binding.role; };
  const auto written = std::ranges::count(buckets, Role::writer, role_of);
  const auto replicas = std::ranges::count(buckets, Role::replica, role_of);
  const Member* const home = membership->set.find(membership->set.home.site);
  const bool writes = written > 0 || (replicas == 0 && membership->set.home.site == membership->self);
  const char* const writing_role = replicas > 0 ? "mixed" : "writer";
  co_return json::object{{"name", membership->own().name},
                         {"role", writes ? writing_role : "replica"},
                         {"home", home == nullptr ? std::string() : home->name},
                         {"written_buckets", written},
                         {"replica_buckets", replicas}};
}

Task<json::object> site_status_json(const Services& services) {
  CO_TRY_LET(const auto membership, co_await read_membership(services.metadata));
  SiteStatus status{.now_ms = system_clock_source().now_unix_ms()};
  std::vector<IdentityStatus> identities;
  if (membership) {
    CO_TRY_LET(status, co_await read_status(services, *membership));
    std::vector<Uuid> reachable;
    for (const MemberStatus& site : status.sites) {
      if (site.reachable) reachable.push_back(site.member.id);
    }
    CO_TRY_LET(identities, co_await read_identity_status(services, *membership, std::move(reachable)));
  }
  co_return json::object{{"site", status.site},
                         {"home", status.home},
                         {"removed", status.removed},
                         {"now_unix_ms", status.now_ms},
                         {"sites", to_array(status.sites)},
                         {"buckets", to_array(status.buckets)},
                         {"identities", to_array(identities)},
                         {"not_replicated", to_array(status.not_replicated)}};
}

}  // namespace firn::replication
