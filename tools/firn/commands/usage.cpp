#include "command.h"
#include "commands/table.h"
#include "json_fields.h"
#include "request.h"
#include "text.h"

namespace firn::cli {
namespace {

constexpr Option kUsageOptions[]{{"BUCKET", Option::Kind::text, "", "Show only this bucket."}};

Result<boost::json::object> request_usage(const Arguments& arguments, const Environment& environment) {
  AdminClient::Parameters parameters;
  parameters.emplace_back("space", "true");
  if (const auto& bucket = arguments.text("BUCKET"); !bucket.empty()) parameters.emplace_back("bucket", bucket);
  return call(arguments, environment, "GET", "usage", std::move(parameters));
}

/// A second table with the buckets that have noncurrent versions, delete markers or tiered versions. Empty if none has.
std::string versions_table(const boost::json::array& buckets) {
  Table table({"BUCKET", "NONCURRENT", "NONCURRENT SIZE", "DELETE MARKERS", "TIERED", "TIERED SIZE"}, {1, 2, 3, 4, 5});
  bool any = false;
  for (const auto& bucket : buckets) {
    const auto& row = bucket.as_object();
    const auto noncurrent = number_at(row, "noncurrent_versions"), markers = number_at(row, "delete_markers"),
               tiered = number_at(row, "tiered_versions");
    if (noncurrent == 0 && markers == 0 && tiered == 0) continue;
    any = true;
    table.add({text_at(row, "bucket"), std::to_string(noncurrent), format_bytes(number_at(row, "noncurrent_bytes")),
               std::to_string(markers), std::to_string(tiered), format_bytes(number_at(row, "tiered_bytes"))});
  }
  return any ? "\n" + table.text() : std::string();
}

/// A third table, with the buckets that have tables or the bytes of incomplete uploads. Empty if none has.
std::string space_table(const boost::json::array& buckets) {
  Table table(
      {"BUCKET", "LIVE DATA", "HISTORY", "METADATA FILES", "TRASH", "OTHER OBJECTS", "OLD VERSIONS", "OPEN UPLOADS"},
      {1, 2, 3, 4, 5, 6, 7});
  bool any = false;
  for (const auto& bucket : buckets) {
    const auto space = object_at(bucket.as_object(), "space");
    if (number_at(space, "metadata_bytes") == 0 && number_at(space, "upload_bytes") == 0) continue;
    any = true;
    std::vector<std::string> cells{text_at(bucket.as_object(), "bucket")};
    for (const auto& [field, label] : kSpaceLabels) cells.push_back(format_bytes(number_at(space, field)));
    table.add(std::move(cells));
  }
  return any ? "\n" + table.text() : std::string();
}

Report render_usage(const boost::json::object& usage, const Arguments&) {
  Table table({"BUCKET", "OBJECTS", "SIZE", "BYTES", "UPLOADS"}, {1, 2, 3, 4});
  const auto buckets = array_at(usage, "buckets");
  const auto add = [&table](const std::string& name, const boost::json::object& row, const std::string& uploads) {
    const auto bytes = number_at(row, "bytes");
    table.add({name, std::to_string(number_at(row, "objects")), format_bytes(bytes), std::to_string(bytes), uploads});
  };
  for (const auto& bucket : buckets) {
    const auto& row = bucket.as_object();
    add(text_at(row, "bucket"), row, std::to_string(number_at(row, "uploads")));
  }
  if (buckets.size() != 1) add("total", usage, "");
  return {table.text() + versions_table(buckets) + space_table(buckets)};
}

}  // namespace

extern const Command kUsage{.name = "usage",
                            .summary = "Show objects, bytes and incomplete uploads per bucket.",
                            .options = kUsageOptions,
                            .request = request_usage,
                            .render = render_usage};

}  // namespace firn::cli
