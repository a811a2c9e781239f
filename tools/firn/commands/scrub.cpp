#include "commands/scrub.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/json/array.hpp>
#include <future>
#include <map>
#include <mutex>
#include <utility>

#include "command.h"
#include "commands/status.h"
#include "firn/base/try.h"
#include "job_run.h"
#include "json_fields.h"
#include "progress.h"
#include "request.h"
#include "text.h"

namespace firn::cli {
namespace {

/// Orders scrub results by their count of unreadable objects. An unknown count ranks above zero: it may hide some.
std::pair<std::uint64_t, bool> unreadable_rank(const boost::json::object& scrub) {
  const auto* const count = scrub.if_contains("objects_unreadable");
  return {number_in(scrub, "objects_unreadable"), count == nullptr || count->is_null()};
}

constexpr Option kScrubOptions[]{
    {"--rate", Option::Kind::bytes, "BYTES", "Read limit per drive and second, such as 50MiB. Default: unlimited."},
    kAttach,
};

/// Adds up the progress of the nodes. Threads: any.
class ScrubProgress {
 public:
  explicit ScrubProgress(const Terminal& terminal) : progress_(terminal, "Scrubbing", continues_on_server("scrub")) {}

  Result<boost::json::object> run(const AdminClient& server, std::uint64_t node, const JobRequest& job) {
    auto result = run_job(server, job, [this, node](const auto& progress) { update(node, activity_of({}, progress)); });
    std::uint64_t bytes = 0;
    for (const auto& drive : array_at(result.value_or({}), "drives")) bytes += number_in(drive.as_object(), "bytes");
    update(node, {.done = bytes, .total = bytes});
    return result;
  }

 private:
  void update(std::uint64_t node, Activity activity) {
    const std::scoped_lock lock(mutex_);
    nodes_[node] = std::move(activity);
    Activity sum{.title = "Scrubbing"};
    for (const auto& [number, each] : nodes_) {
      sum.done += each.done;
      sum.total += each.total;
    }
    if (sum.total > 0) sum.unit = "bytes";
    progress_.update(std::move(sum));
  }

  Progress progress_;
  std::mutex mutex_;
  std::map<std::uint64_t, Activity> nodes_;
};

Result<boost::json::object> request_scrub(const Arguments& arguments, const Environment& environment) {
  if (arguments.flag("--attach") && arguments.number("--rate") != 0) return usage("--attach cannot change the rate");
  TRY_LET(const AdminClient endpoint, connect(arguments, environment));
  const AdminClient server = endpoint.pinned();
  const auto status = server.call("GET", "status", {});
  if (!status) return status.error();
  const JobRequest job{
      "scrub", {{"bytes-per-second", std::to_string(arguments.number("--rate"))}}, arguments.flag("--attach")};
  ScrubProgress progress(server.terminal());
  auto nodes = nodes_to_scrub(*status);
  if (nodes.empty()) return progress.run(server, 0, job);
  scrub_each(nodes, [&](const NodeScrub& node) {
    return progress.run(node.address.empty() ? server : server.at_node(node.node, node.address), node.node, job);
  });
  return merge_scrubs(nodes);
}

std::string scrubbed_drives_table(const boost::json::object& scrub) {
  Table table({"DRIVE", "RECORDS", "READ", "DAMAGED", ""}, {0, 1, 2, 3});
  for (const auto& drive : array_at(scrub, "drives")) {
    const auto& row = drive.as_object();
    const std::string node = row.contains("node") ? fmt::format("node {} ", number_in(row, "node")) : "";
    table.add({std::to_string(number_in(row, "drive")), std::to_string(number_in(row, "records")),
               format_bytes(number_in(row, "bytes")), std::to_string(number_in(row, "damaged")),
               node + text_at(row, "error")});
  }
  return table.text();
}

Report render_scrub(const boost::json::object& scrub, const Arguments&) {
  std::string text = scrubbed_drives_table(scrub);
  for (const auto& each : array_at(scrub, "unchecked_nodes")) {
    const auto& node = each.as_object();
    text += fmt::format("NODE {} WAS NOT SCRUBBED: {}\n", number_in(node, "node"), text_at(node, "why"));
  }
  const auto damaged = number_in(scrub, "damaged");
  const bool complete = read_all(scrub);
  const std::string unreadable = unreadable_summary(scrub);
  if (damaged == 0) {
    text += complete && unreadable.empty() ? "No damage found.\n" : "No damage found in the records that were read.\n";
  } else {
    text += format_count(damaged, "damaged record") + " found.";
    text += unreadable.empty() ? " Run 'firn status' to follow the repair.\n" : "\n";
  }
  if (!unreadable.empty()) text += "Objects: " + unreadable + ".\n";
  if (damaged > 0) return {text, ExitCode::damage_found};
  return {text, complete ? ExitCode::success : ExitCode::failure};
}

}  // namespace

std::vector<NodeScrub> nodes_to_scrub(const boost::json::object& status) {
  std::vector<NodeScrub> nodes;
  for (const auto& each : array_at(status, "nodes")) {
    const auto& node = each.as_object();
    if (number_in(node, "drives") == 0) continue;
    const bool here = text_at(node, "state") == "here";
    nodes.push_back({number_in(node, "node"), here ? std::string() : text_at(node, "address"), {}});
  }
  return nodes;
}

void scrub_each(std::vector<NodeScrub>& nodes,
                const std::function<Result<boost::json::object>(const NodeScrub&)>& scrub) {
  std::vector<std::future<void>> scrubs;
  for (auto& node : nodes) {
    scrubs.push_back(std::async(std::launch::async, [&node, &scrub] { node.answer = scrub(node); }));
  }
  for (auto& each : scrubs) each.get();
}

boost::json::object merge_scrubs(const std::vector<NodeScrub>& nodes) {
  std::uint64_t damaged = 0;
  boost::json::array drives, unchecked;
  const boost::json::object* worst = nullptr;  // Each node counts for the whole cluster; the last to finish knows most.
  for (const auto& node : nodes) {
    if (!node.answer) {
      unchecked.push_back(boost::json::object{{"node", node.node}, {"why", node.answer.error().message}});
      continue;
    }
    damaged += number_in(*node.answer, "damaged");
    if (worst == nullptr || unreadable_rank(*node.answer) > unreadable_rank(*worst)) worst = &*node.answer;
    for (auto& drive : array_at(*node.answer, "drives")) {
      drive.as_object()["node"] = node.node;
      drives.push_back(std::move(drive));
    }
  }
  boost::json::object merged{
      {"damaged", damaged}, {"drives", std::move(drives)}, {"unchecked_nodes", std::move(unchecked)}};
  for (const char* const field : {"objects_unreadable", "objects_lost", "more_are_unreadable"}) {
    if (worst != nullptr && worst->contains(field)) merged[field] = worst->at(field);
  }
  return merged;
}

bool read_all(const boost::json::object& scrub) {
  const auto failed = [](const boost::json::value& drive) { return drive.as_object().contains("error"); };
  return array_at(scrub, "unchecked_nodes").empty() && std::ranges::none_of(array_at(scrub, "drives"), failed);
}

extern const Command kScrub{
    .name = "scrub",
    .summary = "Check every record on every drive against its checksums.",
    .options = kScrubOptions,
    .request = request_scrub,
    .render = render_scrub,
    .details =
        "All nodes scrub their drives in parallel. Damaged records are queued for repair. The scrub continues on "
        "the server if this command is interrupted."};

}  // namespace firn::cli
