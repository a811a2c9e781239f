#include <fmt/format.h>

#include <algorithm>
#include <boost/json/serialize.hpp>
#include <chrono>
#include <cstdio>
#include <future>
#include <map>
#include <optional>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "command.h"
#include "firn/base/random_bytes.h"
#include "firn/base/terminal_text.h"
#include "firn/base/try.h"
#include "firn/config/quantities.h"
#include "firn/gateway/request_feed.h"
#include "json_fields.h"
#include "peers.h"
#include "request.h"
#include "text.h"

namespace firn::cli {
namespace {

constexpr Option kTraceOptions[]{
    {.name = "--errors", .help = "Show only responses with a status of 400 or more."},
    {"--slower-than", Option::Kind::text, "DURATION", "Show only requests that took this long, such as 250ms or 2s."},
    {.name = "--internal", .help = "Also show administration, probes, scrapes and calls between sites."},
    {.name = "--local", .help = "Trace only the node at the endpoint, not the whole cluster."},
    {"--count", Option::Kind::number, "N", "Stop after N requests.", false, 1}};

constexpr std::chrono::milliseconds kTracePause{200};

std::string trace_line(const boost::json::object& row) {
  const std::string node = row.contains("node") ? fmt::format(" node {}", number_in(row, "node")) : "";
  const std::string key = text_at(row, "access_key"), code = text_at(row, "error_code");
  return fmt::format("{}{} {} {:>9.1f} ms  {} {}  {} from {}  in {}, out {}{}", text_at(row, "time"), node,
                     number_in(row, "status"), static_cast<double>(number_in(row, "duration_us")) / 1000,
                     text_at(row, "operation"), text_at(row, "path"), key.empty() ? "anonymous" : key,
                     text_at(row, "source_address"), format_bytes(number_in(row, "received_bytes")),
                     format_bytes(number_in(row, "sent_bytes")), code.empty() ? "" : "  " + code);
}

/// Polls all nodes side by side, so that one that hangs delays no other.
class Tracer {
 public:
  Tracer(AdminClient server, const Arguments& arguments)
      : server_(std::move(server)),
        as_json_(arguments.flag("--json")),
        is_local_(arguments.flag("--local")),
        count_max_(arguments.number("--count") == 0 ? UINT64_MAX : arguments.number("--count")) {
    parameters_.emplace_back("watch", to_string(random_uuid()));
    if (arguments.flag("--errors")) parameters_.emplace_back("errors", "true");
    if (arguments.flag("--internal")) parameters_.emplace_back("internal", "true");
    if (const std::string& text = arguments.text("--slower-than"); !text.empty()) {
      parameters_.emplace_back("slower_than", text);
    }
  }

  Result<boost::json::object> run() {
    TRY_LET(const boost::json::object first, server_.call("GET", "trace", parameters_));
    nodes_.emplace(number_in(first, "node"), TracedNode{.client = server_, .has_begun = true});
    add_peers(first);
    for (; shown_ < count_max_; std::this_thread::sleep_for(kTracePause)) {
      std::vector<boost::json::object> rows;
      for (auto& [number, node] : nodes_) TRY(collect(number, node, rows));
      TRY(print(rows));
    }
    return boost::json::object{{"shown", shown_}, {"missed", missed_}};
  }

 private:
  struct TracedNode {
    AdminClient client;
    std::future<Result<boost::json::object>> poll = {};
    bool has_begun = false, is_failing = false;
  };

  void add_peers(const boost::json::object& page) {
    if (is_local_) return;
    for (const auto& each : array_at(page, "peers")) {
      const boost::json::object& peer = each.as_object();
      nodes_.emplace(number_in(peer, "node"), TracedNode{.client = at_peer(server_, peer)});
    }
  }

  /// Takes the node's response if it has come, and sends the next poll.
  Result<> collect(std::uint64_t number, TracedNode& node, std::vector<boost::json::object>& rows) {
    if (node.poll.valid()) {
      if (node.poll.wait_for(std::chrono::seconds(0)) != std::future_status::ready) return Unit{};
      const Result<boost::json::object> page = node.poll.get();
      if (page.code() == Errc::access_denied) return page.error();
      if (!page && !node.is_failing) warn(node, "is not traced until it responds: " + page.error().message);
      node.is_failing = !page;
      if (page) take_page(number, node, *page, rows);
    }
    node.poll = std::async(std::launch::async, [client = node.client, parameters = parameters_] {
      return client.call("GET", "trace", parameters);
    });
    return Unit{};
  }

  void take_page(std::uint64_t number, TracedNode& node, const boost::json::object& page,
                 std::vector<boost::json::object>& rows) {
    if (std::exchange(node.has_begun, true) && flag_in(page, "started")) warn(node, "is traced again after a gap");
    if (const std::uint64_t missed = number_in(page, "missed"); missed > 0) {
      missed_ += missed;
      warn(node, fmt::format("had {} too many to show", format_count(missed, "request")));
    }
    for (auto& each : array_at(page, "requests")) {
      boost::json::object& row = rows.emplace_back(std::move(each.as_object()));
      if (page.contains("node")) row["node"] = page.at("node");
    }
    if (number != 0) add_peers(page);
  }

  static void warn(const TracedNode& node, const std::string& text) {
    fmt::print(stderr, "firn: {} {}\n", node.client.url(), printable(text));
  }

  Result<> print(std::vector<boost::json::object>& rows) {
    std::ranges::stable_sort(rows, {}, [](const auto& row) { return std::string_view(row.at("time").as_string()); });
    std::string text;
    for (const boost::json::object& row : rows) {
      if (shown_ == count_max_) break;
      ++shown_;
      text += (as_json_ ? escape_terminal_controls(boost::json::serialize(row)) : trace_line(row)) + '\n';
    }
    if (std::fputs(text.c_str(), stdout) != EOF && std::fflush(stdout) == 0) return Unit{};
    return client_error(Errc::io_error, "cannot write to standard output");
  }

  const AdminClient server_;
  const bool as_json_, is_local_;
  const std::uint64_t count_max_;
  AdminClient::Parameters parameters_;
  std::map<std::uint64_t, TracedNode> nodes_;
  std::uint64_t shown_ = 0, missed_ = 0;
};

Result<boost::json::object> request_trace(const Arguments& arguments, const Environment& environment) {
  if (const std::string& text = arguments.text("--slower-than"); !text.empty() && !config::parse_go_duration(text)) {
    return usage("--slower-than must be a duration with a unit, such as 250ms or 2s");
  }
  TRY_LET(const AdminClient endpoint, connect(arguments, environment));
  return Tracer(endpoint.pinned(), arguments).run();
}

Report render_trace(const boost::json::object&, const Arguments&) { return {}; }

}  // namespace

extern const Command kTrace{.name = "trace",
                            .summary = "Show requests as they finish, until Ctrl-C.",
                            .options = kTraceOptions,
                            .request = request_trace,
                            .render = render_trace,
                            .details = "In a cluster, all nodes are traced. With --json, each request is one line."};

}  // namespace firn::cli
