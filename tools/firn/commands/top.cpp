#include <fmt/format.h>

#include <array>
#include <chrono>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "command.h"
#include "commands/table.h"
#include "firn/base/try.h"
#include "json_fields.h"
#include "request.h"
#include "text.h"
#include "watch.h"

namespace firn::cli {
namespace {

/// The nodes count only while somebody asks, so the first response covers no time.
constexpr std::chrono::milliseconds kTopDurationMin{2'000};
constexpr std::size_t kTopLinesMax = 20;

constexpr Option kTopOptions[]{
    {"--by", Option::Kind::choice, "user|key|bucket|operation", "Sum the rows by this alone."},
    kWatchOptions[0],
    kWatchOptions[1],
};

Result<boost::json::object> request_top(const Arguments& arguments, const Environment& environment) {
  TRY_LET(const AdminClient server, connect(arguments, environment));
  AdminClient::Parameters parameters;
  add_parameter(parameters, arguments, "--by");
  TRY_LET(boost::json::object first, server.call("GET", "top", parameters));
  const std::chrono::milliseconds covered(number_in(first, "duration_ms"));
  if (covered >= kTopDurationMin) return first;
  std::this_thread::sleep_for(kTopDurationMin - covered);
  return server.call("GET", "top", parameters);
}

void add_rate_cells(std::vector<std::string>& cells, const boost::json::object& row) {
  const auto rate = [&row](std::string_view name) {
    const boost::json::value* const value = find_member(row, name);
    return value != nullptr ? value->to_number<double>() : 0;
  };
  const auto count = [&](std::string_view name) {
    return fmt::format("{:.{}f}", rate(name), rate(name) < 100 ? 1 : 0);
  };
  const auto bytes = [&](std::string_view name) { return format_bytes(static_cast<std::uint64_t>(rate(name))); };
  cells.insert(cells.end(),
               {count("requests_per_second"), bytes("received_bytes_per_second"), bytes("sent_bytes_per_second"),
                count("delayed_per_second"), count("rejected_per_second")});
}

Report render_top(const boost::json::object& top, const Arguments&) {
  constexpr std::array<std::pair<std::string_view, std::string_view>, 4> kColumns{
      {{"user", "USER"}, {"access_key", "KEY"}, {"bucket", "BUCKET"}, {"operation", "OPERATION"}}};
  const boost::json::array& rows = rows_in(top, "rows");
  std::vector<std::string> head;
  for (const auto& [member, label] : kColumns) {
    if (rows.empty() || rows.front().as_object().contains(member)) head.emplace_back(label);
  }
  const std::size_t names = head.size();
  head.insert(head.end(), {"REQUESTS/S", "RECEIVED/S", "SENT/S", "DELAYED/S", "SLOWDOWN/S"});
  Table table(std::move(head), {names, names + 1, names + 2, names + 3, names + 4});
  for (std::size_t i = 0; i < rows.size() && i < kTopLinesMax; ++i) {
    const boost::json::object& row = rows[i].as_object();
    std::vector<std::string> cells;
    for (const auto& [member, label] : kColumns) {
      if (row.contains(member)) cells.push_back(text_in(row, member).empty() ? "-" : text_at(row, member));
    }
    add_rate_cells(cells, row);
    table.add(std::move(cells));
  }
  std::vector<std::string> total(names);
  total.front() = "total";
  add_rate_cells(total, object_at(top, "total"));
  table.add(std::move(total));
  std::string text = table.text();
  if (const auto silent = array_at(top, "silent_nodes"); !silent.empty()) {
    text += "\nThese nodes did not report: " + format_numbers(silent) + ".\n";
  }
  return {text};
}

}  // namespace

extern const Command kTop{.name = "top",
                          .summary = "Show who causes the load now, by key, bucket and operation.",
                          .options = kTopOptions,
                          .request = request_top,
                          .render = render_top,
                          .details = "Sums the last 2 to 10 seconds of all nodes, and shows the 20 busiest rows."};

}  // namespace firn::cli
