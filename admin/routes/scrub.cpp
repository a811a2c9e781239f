#include <algorithm>
#include <boost/json/array.hpp>

#include "firn/base/gather.h"
#include "firn/base/sleep.h"
#include "firn/node/services.h"
#include "on_demand_jobs.h"
#include "route.h"
#include "status/repair.h"

namespace firn::server {
namespace {

/// Repair records reported damage in the background. The count includes a scrub's findings only after that.
Task<metadata::UnreadableCount> count_after_reports(const NodeServices& node, objects::Repair& repair) {
  constexpr std::chrono::seconds kTimeout{10};
  constexpr std::chrono::milliseconds kPollInterval{20};
  const auto deadline = std::chrono::steady_clock::now() + kTimeout;
  while (repair.progress().reports_pending > 0) {
    if (node.state.closing() || std::chrono::steady_clock::now() > deadline) co_return Errc::request_timeout;
    co_await async_sleep(kPollInterval);
  }
  co_return co_await metadata::count_unreadable(node.runtime, node.metadata_node);
}

/// Holds no drive between calls, so that a drive can be replaced during a scrub.
std::uint64_t scrubbed_bytes(const NodeServices& node) {
  std::uint64_t bytes = 0;
  for (const auto& [index, drive] : node.drives.local()) bytes += drive->stats().scrubbed_bytes;
  return bytes;
}

/// An estimate: the drives also count the background scrub, and clients add and delete records meanwhile.
boost::asio::awaitable<void> report_progress(OnDemandJobs& jobs, const NodeServices& node) {
  std::uint64_t total = 0;
  const Drives drives = node.drives.local();
  for (const auto& [index, drive] : drives) {
    if (const auto usage = co_await drive->usage()) total += usage->live_bytes;
  }
  jobs.report("scrub", [&node, total, before = scrubbed_bytes(node)] {
    const std::uint64_t done = std::max(scrubbed_bytes(node), before) - before;
    return OnDemandJobs::Progress{"records", done, std::max(done, total), "bytes"};
  });
}

Task<boost::json::object> scrub(OnDemandJobs& jobs, const NodeServices& node, objects::Repair& repair,
                                std::uint64_t bytes_per_second) {
  co_await report_progress(jobs, node);
  std::vector<Task<volume::ScrubReport>> tasks;
  std::vector<DriveIndex> scrubbed;
  const Drives drives = node.drives.local();
  for (const auto& [index, drive] : drives) {
    tasks.push_back(drive->scrub(bytes_per_second));
    scrubbed.push_back(index);
  }
  const auto reports = co_await gather(node.runtime, std::move(tasks));
  boost::json::array rows;
  std::uint64_t damaged = 0;
  for (std::size_t i = 0; i < reports.size(); ++i) {
    boost::json::object row{{"drive", drive_number(scrubbed[i])}};
    if (reports[i]) {
      row["records"] = reports[i]->records;
      row["bytes"] = reports[i]->bytes;
      row["damaged"] = reports[i]->damaged;
      damaged += reports[i]->damaged;
    } else {
      row["error"] = std::string(to_string(reports[i].error().code));
    }
    rows.push_back(std::move(row));
  }
  boost::json::object result{{"damaged", damaged}, {"drives", std::move(rows)}};
  repair.poke();
  const auto unreadable = co_await count_after_reports(node, repair);
  add_unreadable(result, unreadable);
  co_return result;
}

}  // namespace

Task<boost::json::object> start_scrub(const RouteRequest& request, OnDemandJobs& jobs, const NodeServices& node,
                                      objects::Repair& repair) {
  CO_TRY_LET(const auto rate, parse_number(request.http.parameter("bytes-per-second", "0"), "bytes-per-second"));
  co_return jobs.start("scrub", scrub(jobs, node, repair, rate));
}

}  // namespace firn::server
