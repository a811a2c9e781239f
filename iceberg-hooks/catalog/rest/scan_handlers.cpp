// Scan planning, and the reports of scans that clients have planned themselves.
#include <fmt/format.h>

#include <boost/json/serialize.hpp>
#include <chrono>
#include <functional>
#include <utility>
#include <vector>

#include "firn/base/random_bytes.h"
#include "firn/base/try.h"
#include "firn/iceberg/scan_log.h"
#include "firn/iceberg/scan_planner.h"
#include "locations.h"
#include "offload.h"
#include "rest/errors.h"
#include "rest/handlers.h"
#include "rest/scan_plans.h"
#include "sightings.h"

namespace firn::iceberg::rest {
namespace {

/// A client waits for its plan, so the budget of maintenance jobs does not apply.
class Unpaced final : public JobControl {
 public:
  Task<> checkpoint() override { co_return Unit{}; }
  void charge(std::chrono::nanoseconds /*cpu*/) override {}
  void set_progress(std::uint64_t /*done*/, std::uint64_t /*total*/, std::string_view /*unit*/) override {}
};

Task<> check_read(const Call& call, std::string location, std::string_view key) {
  const KeyUse use{.action = "s3:GetObject", .key = key, .table = key.starts_with(location) ? &call.name : nullptr};
  co_return co_await call.caller.may(use);
}

Task<ScanPage> plan_page(Call& call, const Loaded& loaded, const ScanRequest& request) {
  CO_TRY_LET(const ScanPlans::Turn turn, co_await call.plans.take_turn());
  CO_TRY_LET(const std::string location, key_prefix(call.caller.warehouse.name, loaded.document->location()));
  Unpaced control;
  const FileReading reading{call.runtime, call.store, control, call.caller.warehouse, call.caller.token()};
  const MayReadFile may_read = std::bind_front(check_read, std::cref(call), location);
  co_return co_await plan_scan_page(reading, *loaded.document->table, request, may_read);
}

/// A page, and the plan tasks that a response names with it.
struct PlanPart {
  ScanPage page;
  json::array plan_tasks;
};

/// If the request does not fit one page, one task continues it.
Task<PlanPart> plan_chained(Call& call, const Loaded& loaded, const ScanRequest& request) {
  PlanPart part;
  CO_TRY_LET(part.page, co_await plan_page(call, loaded, request));
  if (part.page.next) part.plan_tasks.emplace_back(request.plan_task(*part.page.next, request.end));
  co_return part;
}

/// The positions of one page.
struct PageRange {
  ScanPosition start;
  std::optional<ScanPosition> end;
};

/// Plans the pages from the request's start on, and returns the ranges of those that have files. At a limit, the last
/// range is the rest of the scan.
Task<std::vector<PageRange>> find_pages(Call& call, const Loaded& loaded, ScanRequest request) {
  constexpr std::size_t kPlanTaskBytesMax = 8 << 20;  // Each task repeats the filter.
  constexpr std::chrono::seconds kSearchTimeMax{15};  // Clients and load balancers wait 30 s or more for a response.
  const auto deadline = std::chrono::steady_clock::now() + kSearchTimeMax;
  const std::size_t pages_max = kPlanTaskBytesMax / request.plan_task(request.start, request.start).size();
  std::vector<PageRange> ranges;
  while (ranges.size() + 1 < pages_max && std::chrono::steady_clock::now() < deadline) {
    CO_TRY_LET(const ScanPage page, co_await plan_page(call, loaded, request));
    if (!page.tasks.empty()) ranges.push_back({request.start, page.next});
    if (!page.next) co_return ranges;
    request.start = *page.next;
  }
  ranges.push_back({request.start, std::nullopt});
  co_return ranges;
}

/// The first page, and a task for each further one. Some clients fetch only the tasks of the first response.
Task<PlanPart> plan_first(Call& call, const Loaded& loaded, const ScanRequest& request) {
  // Release 0.4.0 would continue past the end of a task, and the client would get files twice.
  constexpr std::uint32_t kLevelOfListedPlanTasks = 5;
  CO_TRY_LET(PlanPart first, co_await plan_chained(call, loaded, request));
  if (!first.page.next || call.client.applied_feature_level() < kLevelOfListedPlanTasks) co_return first;
  // The first page is dropped and planned again, so that a request holds no page while it waits for its turns.
  ScanRequest rest = request;
  rest.start = *std::exchange(first, {}).page.next;
  CO_TRY_LET(const std::vector<PageRange> ranges, co_await find_pages(call, loaded, std::move(rest)));
  CO_TRY_LET(first.page, co_await plan_page(call, loaded, request));
  for (const PageRange& range : ranges) first.plan_tasks.emplace_back(request.plan_task(range.start, range.end));
  co_return first;
}

Response page_response(Call& call, json::object members, PlanPart part) {
  const ScanPage& page = part.page;
  if (!part.plan_tasks.empty()) members["plan-tasks"] = std::move(part.plan_tasks);
  Response response = json_response(members);
  response.body.pop_back();
  if (!members.empty()) response.body += ',';
  if (!page.delete_files.empty()) response.body += fmt::format(R"("delete-files":[{}],)", page.delete_files);
  response.body.append(R"("file-scan-tasks":[)").append(page.tasks).append("]}");
  response.reservation = call.plans.reserve_unsent(response.body.size());
  response.headers.emplace_back("Cache-Control", "no-store");
  return response;
}

Task<json::object> completed_plan(Call& call, const Loaded& loaded) {
  json::object members{{"status", "completed"}};
  if (delegation_of(call) != Delegation::credentials) co_return members;
  CO_TRY_LET(const json::object access, co_await storage_access(call, loaded, Delegation::credentials));
  if (const json::value* credentials = access.if_contains("storage-credentials")) {
    members["storage-credentials"] = *credentials;
  }
  co_return members;
}

Task<ScanRequest> resume_scan(Call& call, const Loaded& loaded, std::string_view task) {
  const auto resume = [&] { return ScanRequest::resume(task, *loaded.document->table); };
  co_return co_await offload<ScanRequest>(call.runtime, task.size() + loaded.document->text.size(), resume);
}

/// Only a caller that can commit to the table holds it.
Task<> observe_writer(Call& call, const Loaded& loaded, Sighting sighting) {
  if (sighting.kind != Sighting::Kind::read) {
    CO_TRY_LET(const bool writes, co_await call.is_allowed("s3tables:UpdateTableMetadataLocation", call.name));
    if (!writes) co_return Unit{};
  }
  co_await call.catalog.observe(call.caller, loaded, sighting);
  co_return Unit{};
}

Task<Response> report_commit(Call& call) {
  const std::optional<Sighting> attempt = sighting_of_report(call.body);
  if (!attempt || !check_shape(call.body, "report", {{"snapshot-id", Shape::int64}})) co_return no_content();
  // Java's client can report the first commit of a staged table before the request that creates it.
  const auto loaded = co_await call.catalog.load(call.caller, call.kind, call.name);
  if (loaded && !loaded->document->table->history().find_snapshot(number(call.body, "snapshot-id"))) {
    CO_TRY(co_await observe_writer(call, *loaded, *attempt));
  }
  co_return no_content();
}

/// A plan is found only through its table.
std::string plan_key(const Loaded& loaded, std::string_view id) {
  return fmt::format("{} {}", to_string(loaded.id), id);
}

}  // namespace

Task<Response> plan_scan(Call& call) {
  CO_TRY_LET(const Loaded loaded, co_await call.catalog.load(call.caller, call.kind, call.name));
  const auto parse = [&] { return ScanRequest::parse(call.body, *loaded.document->table); };
  const std::size_t json_bytes = call.request.body.size() + loaded.document->text.size();
  CO_TRY_LET(const ScanRequest request, co_await offload<ScanRequest>(call.runtime, json_bytes, parse));
  CO_TRY(co_await observe_writer(call, loaded, sighting_of_scan(call.body, *loaded.document->table)));
  CO_TRY_LET(json::object members, co_await completed_plan(call, loaded));
  CO_TRY_LET(PlanPart first, co_await plan_first(call, loaded, request));
  call.catalog.scans().record(call.caller.warehouse.id, loaded.id, *loaded.document->table, request.filter,
                              first.page.data_bytes);
  const std::string id = to_string(random_uuid());
  call.plans.remember(plan_key(loaded, id), request.plan_task(request.start));
  members["plan-id"] = id;
  co_return page_response(call, std::move(members), std::move(first));
}

Task<Response> fetch_plan(Call& call) {
  CO_TRY_LET(const Loaded loaded, co_await call.catalog.load(call.caller, call.kind, call.name));
  const std::optional<std::string> task = call.plans.find(plan_key(loaded, call.request.segments.back()));
  if (task && task->empty()) co_return json_response({{"status", "cancelled"}});
  const std::string text = task.value_or("");
  const auto request = co_await resume_scan(call, loaded, text);
  if (!request)
    co_return not_found_response("NoSuchPlanIdException", "This node does not know the plan. Plan the scan again");
  CO_TRY_LET(json::object members, co_await completed_plan(call, loaded));
  CO_TRY_LET(PlanPart first, co_await plan_first(call, loaded, *request));
  co_return page_response(call, std::move(members), std::move(first));
}

// Succeeds for any id, because another node may have planned it.
Task<Response> cancel_plan(Call& call) {
  CO_TRY_LET(const Loaded loaded, co_await call.catalog.load(call.caller, call.kind, call.name));
  const std::string key = plan_key(loaded, call.request.segments.back());
  if (call.plans.find(key)) call.plans.remember(key, "");
  co_return no_content();
}

Task<Response> fetch_scan_tasks(Call& call) {
  CO_TRY_LET(const Loaded loaded, co_await call.catalog.load(call.caller, call.kind, call.name));
  const auto request = co_await resume_scan(call, loaded, text(call.body, "plan-task"));
  if (!request) {
    co_return not_found_response("NoSuchPlanTaskException", "The plan task is not valid. " + request.error().message);
  }
  CO_TRY_LET(PlanPart part, co_await plan_chained(call, loaded, *request));
  co_return page_response(call, json::object(), std::move(part));
}

Task<Response> report_metrics(Call& call) {
  if (text(call.body, "report-type") == "commit-report") co_return co_await report_commit(call);
  const json::value* expression = find_member(call.body, "filter");
  if (text(call.body, "report-type") != "scan-report" || expression == nullptr) co_return co_await table_exists(call);
  CO_TRY_LET(const Loaded loaded, co_await call.catalog.load(call.caller, call.kind, call.name));
  CO_TRY(co_await observe_writer(call, loaded, sighting_of_scan(call.body, *loaded.document->table)));
  const auto read = [&]() -> Result<> {
    TRY_LET(const ScanReport report, ScanReport::parse(call.body, *loaded.document->table));
    call.catalog.scans().record(call.caller.warehouse.id, loaded.id, *loaded.document->table, report.filter,
                                report.bytes);
    return Unit{};
  };
  // Only callers that can scan the table influence its order.
  CO_TRY_LET(const bool reads, co_await call.is_allowed("s3tables:GetTableData", call.name));
  if (reads) CO_TRY(co_await offload<Unit>(call.runtime, call.request.body.size(), read));
  co_return no_content();
}

}  // namespace firn::iceberg::rest
