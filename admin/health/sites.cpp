// The check of sites and their replicas.
#include <fmt/format.h>

#include <boost/json/array.hpp>
#include <boost/json/object.hpp>
#include <string>

#include "firn/base/try.h"
#include "firn/replication/site_admin.h"
#include "health/checks.h"

namespace firn::server::health {
namespace {

std::string text_field(const boost::json::value& row, std::string_view name) {
  return std::string(row.at(name).as_string());
}

void check_replica(const std::string& bucket, const boost::json::value& replica, Findings& findings) {
  const std::string site = text_field(replica, "site"), state = text_field(replica, "state");
  const std::string subject = site + "/" + bucket;
  const std::string name = fmt::format("The replica of bucket {} at site {}", bucket, site);
  const auto* const lag_seconds = replica.at("lag_seconds").if_uint64();
  const auto* const holes = replica.at("holes").if_uint64();
  if (state == "stalled" || state == "diverged" || state == "conflict") {
    findings.add("replica_stopped", subject,
                 fmt::format("{} has stopped ({}): {}", name, state, text_field(replica, "problem")));
  } else if (state == "syncing" && holes != nullptr && *holes > 0) {
    findings.add("replica_lagging", subject, name + " lacks versions that it skipped, and is fetching them");
  } else if (state == "behind" && lag_seconds != nullptr && *lag_seconds > kLagSecondsMax) {
    findings.add("replica_lagging", subject, fmt::format("{} is {} minutes behind", name, *lag_seconds / 60));
  }
}

/// The end of the message for an unreachable site.
std::string describe_backlog(const boost::json::object& status, const std::string& site) {
  std::uint64_t changes = 0, syncs = 0;
  for (const auto& bucket : status.at("buckets").as_array()) {
    for (const auto& replica : bucket.at("replicas").as_array()) {
      const auto* const backlog = replica.as_object().if_contains("backlog");
      if (backlog == nullptr || text_field(replica, "site") != site) continue;
      changes += backlog->at("changes").to_number<std::uint64_t>();
      if (backlog->at("sync_pending").as_bool()) ++syncs;
    }
  }
  if (changes == 0 && syncs == 0) return "";
  return fmt::format(". It has not confirmed {}{}", count_of(changes, "change"),
                     syncs == 0 ? "" : " and the sync of " + count_of(syncs, "bucket"));
}

}  // namespace

Task<> check_sites(const Context& context, Findings& findings) {
  CO_TRY_LET(const boost::json::object status, co_await replication::site_status_json(context.mounted.sites));
  for (const auto& site : status.at("sites").as_array()) {
    const std::string name = text_field(site, "name"), problem = text_field(site, "problem");
    if (site.at("reachable").as_bool()) continue;
    const std::string known = fmt::format("site {} is unreachable: ", name);
    const std::string cause = problem.substr(problem.starts_with(known) ? known.size() : 0);
    findings.add("site_unreachable", name,
                 fmt::format("A call to site {}{} failed: {}{}", name, context.on_node(), cause,
                             describe_backlog(status, name)));
  }
  for (const auto& bucket : status.at("buckets").as_array()) {
    // A writer's holes never end. The operator accepts them by ending the pause of the promotion.
    const auto holes = bucket.at("holes").to_number<std::uint64_t>();
    if (holes > 0 && bucket.at("maintenance_paused").as_bool()) {
      findings.add("versions_missing", text_field(bucket, "name"),
                   fmt::format("Site {} was promoted without {} of bucket {}", text_field(bucket, "writer"),
                               count_of(holes, "version"), text_field(bucket, "name")));
    }
    for (const auto& replica : bucket.at("replicas").as_array()) {
      check_replica(text_field(bucket, "name"), replica, findings);
    }
  }
  for (const auto& identities : status.at("identities").as_array()) {
    if (text_field(identities, "state") != "conflict") continue;
    const std::string site = text_field(identities, "site");
    findings.add("replica_stopped", site,
                 fmt::format("Site {} copies no users, keys or policies, because it has its own", site));
  }
  co_return Unit{};
}

}  // namespace firn::server::health
