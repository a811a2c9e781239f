#include <algorithm>
#include <array>

#include "command.h"
#include "commands/table.h"
#include "firn/base/try.h"
#include "json_fields.h"
#include "request.h"
#include "text.h"

namespace firn::cli {
namespace {

constexpr Option kUsageOptions[]{
    {"BUCKET", Option::Kind::text, "", "Show only this bucket. WAREHOUSE/NAMESPACE shows the space of its tables."},
    {"--by", Option::Kind::text, "account|tag:KEY", "Sum the buckets by their account, or by the value of a tag."}};

Result<boost::json::object> request_namespace_usage(const Arguments& arguments, const Environment& environment) {
  if (!arguments.text("--by").empty()) return usage("--by sums buckets, and not a namespace");
  const std::string& target = arguments.text("BUCKET");
  const std::string start = target.ends_with('/') || target.ends_with('.') ? target : target + '.';
  boost::json::array tables;
  for (std::string after;;) {
    TRY_LET(const boost::json::object page,
            call(arguments, environment, "GET", "tables",
                 {{"warehouse", target.substr(0, target.find('/'))}, {"after", after}}));
    for (const boost::json::value& row : array_at(page, "tables")) {
      const std::string name(row.at("table").as_string());
      if ((name + '.').starts_with(start))
        tables.push_back({{"table", name}, {"space", object_at(row.as_object(), "space")}});
    }
    after = text_at(page, "next");
    if (after.empty()) break;
  }
  if (tables.empty())
    return client_error(Errc::no_such_table, "There is no table that you may see in " + printable(target) + ".");
  return boost::json::object{{"tables", std::move(tables)}};
}

Result<boost::json::object> request_usage(const Arguments& arguments, const Environment& environment) {
  if (arguments.text("BUCKET").find('/') != std::string::npos) return request_namespace_usage(arguments, environment);
  AdminClient::Parameters parameters;
  add_parameter(parameters, arguments, "--by");
  if (parameters.empty()) parameters.emplace_back("space", "true");
  if (const auto& bucket = arguments.text("BUCKET"); !bucket.empty()) parameters.emplace_back("bucket", bucket);
  return call(arguments, environment, "GET", "usage", std::move(parameters));
}

/// A second table with the buckets that have noncurrent versions, delete markers or tiered versions. Empty if none has.
std::string versions_table(const boost::json::array& buckets) {
  Table table({"BUCKET", "NONCURRENT", "NONCURRENT SIZE", "DELETE MARKERS", "TIERED", "TIERED SIZE"}, {1, 2, 3, 4, 5});
  bool any = false;
  for (const auto& bucket : buckets) {
    const auto& row = bucket.as_object();
    const auto noncurrent = number_in(row, "noncurrent_versions"), markers = number_in(row, "delete_markers"),
               tiered = number_in(row, "tiered_versions");
    if (noncurrent == 0 && markers == 0 && tiered == 0) continue;
    any = true;
    table.add({text_at(row, "bucket"), std::to_string(noncurrent), format_bytes(number_in(row, "noncurrent_bytes")),
               std::to_string(markers), std::to_string(tiered), format_bytes(number_in(row, "tiered_bytes"))});
  }
  return any ? "\n" + table.text() : std::string();
}

/// A third table, with the buckets that have anything but plain objects. Empty if none has.
std::string space_table(const boost::json::array& buckets) {
  Table table(
      {"BUCKET", "LIVE DATA", "HISTORY", "METADATA FILES", "TRASH", "OTHER OBJECTS", "OLD VERSIONS", "OPEN UPLOADS"},
      {1, 2, 3, 4, 5, 6, 7});
  bool any = false;
  for (const auto& bucket : buckets) {
    const auto space = object_at(bucket.as_object(), "space");
    const auto is_listed = [&](const auto& part) {
      return part.first != "other_bytes" && number_in(space, part.first) > 0;
    };
    if (std::ranges::none_of(kSpaceLabels, is_listed)) continue;
    any = true;
    std::vector<std::string> cells{text_at(bucket.as_object(), "bucket")};
    for (const auto& [field, label] : kSpaceLabels) cells.push_back(format_bytes(number_in(space, field)));
    table.add(std::move(cells));
  }
  return any ? "\n" + table.text() : std::string();
}

std::string namespace_table(const boost::json::array& tables) {
  Table table({"TABLE", "LIVE DATA", "HISTORY", "METADATA FILES", "TRASH"}, {1, 2, 3, 4});
  std::array<std::uint64_t, 4> sums{};
  for (const auto& row : tables) {
    const auto space = object_at(row.as_object(), "space");
    std::vector<std::string> cells{text_at(row.as_object(), "table")};
    for (std::size_t i = 0; i < sums.size(); ++i) {
      sums[i] += number_in(space, kSpaceLabels[i].first);
      cells.push_back(space.empty() ? "?" : format_bytes(number_in(space, kSpaceLabels[i].first)));
    }
    table.add(std::move(cells));
  }
  table.add(
      {"total measured", format_bytes(sums[0]), format_bytes(sums[1]), format_bytes(sums[2]), format_bytes(sums[3])});
  return table.text() + "\nAs automatic maintenance last measured them. `firn table show` measures one table now.\n";
}

std::string groups_table(const boost::json::array& groups) {
  Table table({"NAME", "BUCKETS", "OBJECTS", "SIZE", "NONCURRENT SIZE", "TIERED SIZE"}, {1, 2, 3, 4, 5});
  for (const auto& group : groups) {
    const auto& row = group.as_object();
    const std::string name = text_at(row, "name");
    table.add({name.empty() ? "(no tag)" : name, std::to_string(number_in(row, "buckets")),
               std::to_string(number_in(row, "objects")), format_bytes(number_in(row, "bytes")),
               format_bytes(number_in(row, "noncurrent_bytes")), format_bytes(number_in(row, "tiered_bytes"))});
  }
  return table.text();
}

Report render_usage(const boost::json::object& usage, const Arguments&) {
  if (usage.contains("tables")) return {namespace_table(array_at(usage, "tables"))};
  if (usage.contains("groups")) return {groups_table(array_at(usage, "groups"))};
  Table table({"BUCKET", "OBJECTS", "SIZE", "BYTES", "UPLOADS"}, {1, 2, 3, 4});
  const auto buckets = array_at(usage, "buckets");
  const auto add = [&table](const std::string& name, const boost::json::object& row, const std::string& uploads) {
    const auto bytes = number_in(row, "bytes");
    table.add({name, std::to_string(number_in(row, "objects")), format_bytes(bytes), std::to_string(bytes), uploads});
  };
  for (const auto& bucket : buckets) {
    const auto& row = bucket.as_object();
    add(text_at(row, "bucket"), row, std::to_string(number_in(row, "uploads")));
  }
  if (buckets.size() != 1) add("total", usage, "");
  std::string text = table.text() + versions_table(buckets) + space_table(buckets);
  if (const std::uint64_t held = number_in(usage, "backup_held_bytes"); held > 0) {
    text += "\n" + format_bytes(held) + " of deleted data stay on the drives until the next metadata backup.\n";
  }
  return {text};
}

}  // namespace

extern const Command kUsage{.name = "usage",
                            .summary = "Show objects, bytes and incomplete uploads per bucket.",
                            .options = kUsageOptions,
                            .request = request_usage,
                            .render = render_usage};

}  // namespace firn::cli
