#include <fmt/format.h>

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "command.h"
#include "firn/base/time_formats.h"
#include "json_fields.h"
#include "request.h"
#include "text.h"
#include "watch.h"

namespace firn::cli {
namespace {

using boost::json::object;

/// A site with a short bucket list can leave thousands out. --json has them all.
constexpr std::size_t kLocalRowsMax = 20;

bool is_known(const object& row, std::string_view name) {
  const auto* value = row.if_contains(name);
  return value != nullptr && !value->is_null();
}

std::string format_time(std::uint64_t unix_ms) { return readable_utc(static_cast<UnixMs>(unix_ms)); }

std::string sites_text(const object& status, std::string& notes) {
  Table table({"SITE", "URL", "TAKES", "CONTACT"});
  for (const auto& each : array_at(status, "sites")) {
    const object& site = each.as_object();
    const std::string name = text_at(site, "name");
    std::string contact = name == text_at(status, "site") ? "this site" : "ok";
    if (!flag_in(site, "reachable")) {
      contact = is_known(site, "last_contact_unix_ms")
                    ? "none since " + format_time(number_in(site, "last_contact_unix_ms"))
                    : "never";
    }
    table.add({name == text_at(status, "home") ? name + " (home)" : name, text_at(site, "url"),
               flag_in(site, "all_buckets") ? "all buckets" : format_count(array_at(site, "buckets").size(), "bucket"),
               contact});
    if (flag_in(site, "forward"))
      notes += fmt::format("Site {} forwards requests for its replicas to their writers.\n", name);
    if (const std::string problem = text_at(site, "problem"); !problem.empty()) {
      notes += fmt::format("Site {}: {}\n", name, problem);
    }
  }
  return table.text();
}

/// `prefix` begins the names of the fields.
std::string amount_text(const object& row, const std::string& prefix) {
  std::string text = format_count(number_in(row, prefix + "changes"), "change");
  if (is_known(row, prefix + "bytes")) text += ", " + format_bytes(number_in(row, prefix + "bytes"));
  if (is_known(row, prefix + "seconds")) text += ", " + format_duration(number_in(row, prefix + "seconds"));
  return text;
}

std::string backlog_text(const object& backlog) {
  const std::string amount = number_in(backlog, "changes") == 0 ? "0 changes" : amount_text(backlog, "");
  return (flag_in(backlog, "sync_pending") ? "a pending sync and " : "at most ") + amount;
}

std::string lag_text(const object& replica) {
  const std::string state = text_at(replica, "state");
  if (state == "in_sync") return "none";
  if (state != "unknown") return is_known(replica, "lag_changes") ? amount_text(replica, "lag_") : "-";
  std::string text = "unknown";
  if (is_known(replica, "unknown_since_unix_ms")) {
    text += " since " + format_time(number_in(replica, "unknown_since_unix_ms"));
  }
  if (is_known(replica, "backlog")) return text + ", " + backlog_text(object_at(replica, "backlog"));
  if (!is_known(replica, "last_known_lag")) return text;
  return text + ", at least " + format_count(number_in(object_at(replica, "last_known_lag"), "changes"), "change");
}

std::string state_text(const object& replica) {
  const std::string state = text_at(replica, "state");
  if (state == "in_sync") return "in sync";
  const object sync = object_at(replica, "sync");
  if (!is_known(sync, "total_versions")) return state;
  return fmt::format("{}: {} of {}, {} of {}", state, number_in(sync, "versions"),
                     format_count(number_in(sync, "total_versions"), "version"), format_bytes(number_in(sync, "bytes")),
                     format_bytes(number_in(sync, "total_bytes")));
}

std::string replica_notes(const std::string& bucket, const object& replica) {
  const std::string subject = fmt::format("Bucket {} at {}: ", bucket, text_at(replica, "site"));
  std::string notes;
  // The note on the site already explains a missing contact.
  if (const std::string problem = text_at(replica, "problem");
      !problem.empty() && text_at(replica, "state") != "unknown") {
    notes += subject + problem + "\n";
  }
  if (const std::uint64_t holes = number_in(replica, "holes"); holes > 0) {
    notes += subject + format_count(holes, "version") + " skipped; firn site verify lists them\n";
  }
  if (const std::uint64_t resyncs = number_in(replica, "resyncs"); resyncs > 0) {
    notes += subject + format_count(resyncs, "resync") + " so far\n";
  }
  return notes;
}

std::string buckets_text(const object& status, std::string& notes) {
  const auto buckets = array_at(status, "buckets");
  if (buckets.empty()) return "No bucket is replicated.\n";
  Table table({"BUCKET", "WRITER", "REPLICA", "STATE", "LAG"});
  for (const auto& each : buckets) {
    const object& bucket = each.as_object();
    const std::string name = text_at(bucket, "name");
    for (const auto& row : array_at(bucket, "replicas")) {
      const object& replica = row.as_object();
      table.add({name, text_at(bucket, "writer"), text_at(replica, "site"), state_text(replica), lag_text(replica)});
      notes += replica_notes(name, replica);
    }
    if (flag_in(bucket, "maintenance_paused")) {
      notes += fmt::format("Bucket {}: table cleanup is paused after a promotion; run firn site resume at {}\n", name,
                           text_at(bucket, "writer"));
    }
  }
  return table.text();
}

std::string local_text(const object& status) {
  const auto buckets = array_at(status, "not_replicated");
  if (buckets.empty()) return {};
  Table table({"NOT REPLICATED", "REASON"});
  std::size_t ordinary = 0;
  for (const auto& each : buckets) {
    const object& bucket = each.as_object();
    if (flag_in(bucket, "returned") || ++ordinary <= kLocalRowsMax)
      table.add({text_at(bucket, "name"), text_at(bucket, "reason")});
  }
  const std::string more =
      ordinary > kLocalRowsMax ? fmt::format("and {} more; see --json\n", ordinary - kLocalRowsMax) : "";
  return "\n" + table.text() + more;
}

std::string identities_text(const object& status, std::string& notes) {
  const auto sites = array_at(status, "identities");
  if (sites.empty()) return {};
  Table table({"USERS AND KEYS AT", "STATE", "LAG"});
  for (const auto& each : sites) {
    const object& row = each.as_object();
    const std::string site = text_at(row, "site");
    table.add({site, state_text(row), lag_text(row)});
    if (text_at(row, "state") == "conflict") {
      notes +=
          fmt::format("Site {} keeps users, keys or policies of its own; delete them there to get the home's\n", site);
    }
    for (const auto& key : array_at(row, "blocked_keys")) {
      notes += fmt::format("Site {} blocks the access key {}\n", site, printable(key.as_string()));
    }
  }
  return "\n" + table.text();
}

Result<object> request_site_status(const Arguments& arguments, const Environment& environment) {
  return call(arguments, environment, "GET", "sites");
}

Report render_site_status(const object& status, const Arguments&) {
  if (array_at(status, "sites").empty()) return {"This site replicates with no other. See: firn site add --help\n"};
  std::string notes;
  std::string text = sites_text(status, notes);
  text += "\n" + buckets_text(status, notes) + local_text(status);
  text += identities_text(status, notes);
  return {notes.empty() ? text : text + "\n" + notes};
}

}  // namespace

extern const Command kSiteStatus{
    .name = "site status",
    .summary = "Show the sites, and the state and lag of each replica.",
    .options = kWatchOptions,
    .request = request_site_status,
    .render = render_site_status,
    .details =
        "Asks all sites now. A replica is in sync only if it has every change that its writer had at the start of the "
        "command. Without contact the lag is unknown."};

}  // namespace firn::cli
