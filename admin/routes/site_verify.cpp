#include <boost/json/array.hpp>
#include <boost/json/object.hpp>
#include <string>
#include <string_view>
#include <utility>

#include "firn/replication/verification.h"
#include "route.h"

namespace firn::server {
namespace {

using replication::Difference;

std::string_view kind_name(Difference::Kind kind) {
  if (kind == Difference::Kind::version) return "version";
  return kind == Difference::Kind::setting ? "setting" : "history";
}

boost::json::object plan_json(const replication::VerificationPlan& plan) {
  boost::json::array replicas;
  for (const auto& each : plan.replicas) {
    replicas.push_back(boost::json::object{
        {"bucket", each.bucket}, {"writer", each.writer}, {"site", each.site}, {"cursor", each.cursor}});
  }
  return {{"replicas", std::move(replicas)},
          {"problems", boost::json::array(plan.problems.begin(), plan.problems.end())}};
}

boost::json::object step_json(const replication::VerificationStep& step) {
  boost::json::array differences, holes;
  for (const Difference& each : step.differences) {
    boost::json::object row{{"kind", kind_name(each.kind)}, {"key", each.key}, {"problem", each.problem}};
    if (each.version) row["version"] = to_string(*each.version);
    differences.push_back(std::move(row));
  }
  for (const metadata::Hole& hole : step.holes) {
    holes.push_back(boost::json::object{{"key", hole.key}, {"version", to_string(hole.version)}});
  }
  return {{"versions", step.versions},
          {"settings", step.settings},
          {"hashed_bytes", step.hashed_bytes},
          {"unhashed_versions", step.unhashed_versions},
          {"differences", std::move(differences)},
          {"holes", std::move(holes)},
          {"cursor", step.cursor}};
}

}  // namespace

/// Without a body it lists the replicas, each with a cursor. With a cursor as the body it compares one page.
Task<boost::json::object> verify_site(const RouteRequest& request, const replication::Services& services) {
  const gateway::AdminRequest& http = request.http;
  if (http.body.empty()) {
    const std::string bucket = http.parameter("bucket"), site = http.parameter("site");
    CO_TRY_LET(const auto plan, co_await replication::plan_verification(services, bucket, site));
    co_return plan_json(plan);
  }
  const bool deep = http.parameter("deep") == "true";
  CO_TRY_LET(const auto step, co_await replication::verify_step(services, http.body, deep));
  co_return step_json(step);
}

}  // namespace firn::server
