#include "on_demand_jobs.h"
#include "route.h"

namespace firn::server {

Task<boost::json::object> get_job_run(const RouteRequest& request, OnDemandJobs& jobs) {
  std::optional<std::uint64_t> run;
  if (const auto text = request.http.parameter("run"); !text.empty()) {
    CO_TRY_LET(run, parse_number(text, "run"));
  }
  co_return jobs.state(request.path.name, run);
}

}  // namespace firn::server
