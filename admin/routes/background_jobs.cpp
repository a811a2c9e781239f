#include <boost/json/array.hpp>
#include <boost/json/object.hpp>

#include "firn/jobs/runner.h"
#include "firn/node/cluster.h"
#include "routes/peers.h"

namespace firn::server {
namespace {

boost::json::value time_or_null(const std::optional<UnixMs>& time) {
  if (!time) return nullptr;
  return *time;
}

boost::json::object job_json(const jobs::Status& job) {
  boost::json::object json{{"name", job.name},
                           {"scope", to_string(job.scope)},
                           {"group", nullptr},
                           {"state", to_string(job.state)},
                           {"attempt", job.attempt},
                           {"progress", {{"done", job.progress.done}, {"total", job.progress.total}}},
                           {"runs", job.runs},
                           {"failures", job.failures},
                           {"last_run", nullptr},
                           {"last_success_unix_ms", time_or_null(job.last_success_ms)},
                           {"next_run_unix_ms", time_or_null(job.next_run_ms)}};
  if (job.group) json["group"] = job.group->value;
  if (job.last) {
    json["last_run"] = boost::json::object{{"result", to_string(job.last->result)},
                                           {"reason", job.last->reason},
                                           {"finished_unix_ms", job.last->finished_ms},
                                           {"duration_ms", job.last->duration.count()}};
  }
  return json;
}

}  // namespace

Task<boost::json::object> list_background_jobs(const jobs::Runner& runner, Cluster* cluster) {
  boost::json::array rows;
  for (const auto& job : runner.snapshot()) {
    auto row = job_json(job);
    if (cluster != nullptr) row["node"] = cluster->own().value;
    rows.push_back(std::move(row));
  }
  boost::json::object result{{"jobs", std::move(rows)}, {"now_unix_ms", system_clock_source().now_unix_ms()}};
  if (cluster != nullptr) result["peers"] = peers_of(*cluster);
  co_return result;
}

}  // namespace firn::server
