// firn erasure plan and firn erasure set.
#include <fmt/format.h>

#include "command.h"
#include "json_fields.h"
#include "request.h"
#include "text.h"

namespace firn::cli {
namespace {

constexpr Option kErasurePlanOptions[]{
    {.name = "K+M", .kind = Option::Kind::text, .help = "Compare only this coding with the current one."}};

constexpr Option kErasureSetOptions[]{
    {.name = "K+M", .kind = Option::Kind::text, .help = "Data and parity shards, such as 8+3.", .required = true},
    {.name = "--force", .help = "Accept the drawbacks that 'firn erasure plan K+M' lists."}};

Result<boost::json::object> request_erasure_plan(const Arguments& arguments, const Environment& environment) {
  AdminClient::Parameters parameters;
  if (!arguments.text("K+M").empty()) parameters.emplace_back("coding", arguments.text("K+M"));
  return call(arguments, environment, "GET", "erasure", std::move(parameters));
}

std::string verdict_on_coding(const boost::json::object& coding, const std::string& current) {
  if (text_at(coding, "erasure") == current) return "current";
  if (!text_at(coding, "obstacle").empty()) return "not possible";
  return array_at(coding, "drawbacks").empty() ? "possible" : "needs --force";
}

std::string reasons_against_coding(const boost::json::object& coding) {
  const std::string name = text_at(coding, "erasure"), obstacle = text_at(coding, "obstacle");
  if (!obstacle.empty()) return fmt::format("The cluster cannot use {}: {}.\n", name, obstacle);
  std::string text;
  for (const auto& drawback : array_at(coding, "drawbacks")) {
    text += fmt::format("With {}, {}.\n", name, std::string_view(drawback.as_string()));
  }
  return text;
}

Report render_erasure_plan(const boost::json::object& plan, const Arguments& arguments) {
  Table table({"CODING", "USABLE", "DRIVES", "NODES", "ZONES", "NODE DOWN", "64 KiB TAKES", "CHANGE"}, {1, 2, 3, 4, 6});
  std::string reasons;
  for (const auto& each : array_at(plan, "codings")) {
    const boost::json::object& coding = each.as_object();
    const auto count = [&coding](const char* name) { return std::to_string(number_in(coding, name)); };
    const std::uint64_t usable = number_in(coding, "usable_bytes");
    const std::string in_outage = text_at(coding, "with_a_node_down");
    table.add({text_at(coding, "erasure"), usable == 0 ? "-" : format_bytes(usable), count("drive_failures"),
               count("node_failures"), number_in(plan, "zones") == 0 ? "-" : count("zone_failures"),
               in_outage.empty() ? "no writes" : in_outage, format_bytes(number_in(coding, "small_object_bytes")),
               verdict_on_coding(coding, text_at(plan, "erasure"))});
    if (!arguments.text("K+M").empty()) reasons += reasons_against_coding(coding);
  }
  return {
      fmt::format("{}\nDRIVES, NODES and ZONES count the failures that an object survives. NODE DOWN is the coding "
                  "during an outage.\n"
                  "Whatever the coding, the metadata tolerates the loss of {} or {}.\n{}",
                  table.text(), format_count(number_in(plan, "metadata_drive_failures"), "drive"),
                  format_count(number_in(plan, "metadata_node_failures"), "node"), reasons)};
}

Result<boost::json::object> request_erasure_set(const Arguments& arguments, const Environment& environment) {
  AdminClient::Parameters parameters;
  parameters.emplace_back("coding", arguments.text("K+M"));
  if (arguments.flag("--force")) parameters.emplace_back("force", "1");
  return call(arguments, environment, "POST", "erasure", std::move(parameters));
}

Report render_erasure_set(const boost::json::object& result, const Arguments&) {
  const std::string coding = text_at(result, "erasure"), previous = text_at(result, "previous");
  if (coding == previous) return {fmt::format("New objects are already written as {}.\n", coding)};
  std::string text = fmt::format(
      "New objects are written as {} instead of {}. Existing objects keep their coding.\n"
      "Do not change --erasure or the chart's erasure: they name the first coding, {}, also on new nodes.\n",
      coding, previous, text_at(result, "first"));
  if (const auto nodes = number_in(result, "nodes_needed"); nodes > number_in(result, "nodes_needed_before")) {
    text += fmt::format("From now on, the cluster cannot shrink below {} nodes.\n", nodes);
  }
  return {text};
}

}  // namespace

extern const Command kErasurePlan{.name = "erasure plan",
                                  .summary = "Compare the erasure codings that fit the cluster.",
                                  .options = kErasurePlanOptions,
                                  .request = request_erasure_plan,
                                  .render = render_erasure_plan};

extern const Command kErasureSet{
    .name = "erasure set",
    .summary = "Change the erasure coding of new objects.",
    .options = kErasureSetOptions,
    .request = request_erasure_set,
    .render = render_erasure_set,
    .details =
        "Existing objects keep their coding. The cluster must always keep enough nodes for each coding that it "
        "has had."};

}  // namespace firn::cli
