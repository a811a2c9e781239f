#include <fmt/chrono.h>
#include <fmt/format.h>

#include <boost/json/serialize.hpp>
#include <ctime>
#include <filesystem>
#include <future>
#include <map>
#include <mutex>
#include <string>
#include <utility>
#include <vector>

#include "bundle_file.h"
#include "command.h"
#include "firn/base/terminal_text.h"
#include "firn/base/try.h"
#include "help.h"
#include "json_fields.h"
#include "peers.h"
#include "progress.h"
#include "request.h"
#include "text.h"

namespace firn::cli {
namespace {

using boost::json::object;

/// An allow-list of the requests that are the same on all nodes. No route of users, keys or policies belongs here.
constexpr const char* kClusterRoutes[]{
    "usage", "sites", "tiers", "tables", "catalogs", "event-targets", "replication-targets", "kms"};
constexpr const char* kNodeRoutes[]{"jobs", "status", "diagnostics"};
/// The list of tables is a summary. Its `next` shows that it was cut.
constexpr std::size_t kTablesMax = 10'000;

constexpr Option kSupportBundleOptions[]{
    {"FILE", Option::Kind::path, "", "The new zip file. Default: firn-support-DATE-TIME.zip in this directory."}};

/// Removes what must not leave the site: the paths of URLs, and the ids of blocked access keys.
void redact(boost::json::value& value) {
  if (value.is_string()) value = redact_urls(value.as_string());
  if (value.is_array()) {
    for (auto& item : value.as_array()) redact(item);
  }
  if (!value.is_object()) return;
  for (auto& member : value.as_object()) {
    if (member.key() == "blocked_keys" && member.value().is_array()) member.value() = member.value().as_array().size();
    redact(member.value());
  }
}

std::string json_file(const object& content) {
  return escape_terminal_controls(boost::json::serialize(content)) + "\n";
}

Result<object> list_tables(const AdminClient& server) {
  boost::json::array tables, errors;
  std::string next;
  do {
    TRY_LET(const object page, server.call("GET", "tables", {{"after", next}}));
    for (const auto& row : array_at(page, "tables")) tables.push_back(row);
    if (page.contains("error")) errors.push_back(page.at("error"));
    next = text_at(page, "next");
  } while (!next.empty() && tables.size() < kTablesMax);
  return object{{"tables", std::move(tables)}, {"errors", std::move(errors)}, {"next", next}};
}

/// Gathers the files of a bundle. Threads: any.
class Collector {
 public:
  Collector(Progress& progress, std::size_t total) : progress_(progress), total_(total) {}

  void collect(const AdminClient& server, const std::string& folder, const std::string& route) {
    add(folder, route, route == "tables" ? list_tables(server) : server.call("GET", route, {}));
  }

  /// Every response passes through here, and so through `redact`.
  void add(const std::string& folder, const std::string& route, Result<object> response) {
    const std::scoped_lock lock(mutex_);
    progress_.update({.title = "Collecting", .done = ++done_, .total = total_, .unit = "parts", .steady = false});
    if (!response && response.error().message.find("firn raise-level") != std::string::npos) {
      response = object{{"unavailable", response.error().message}};  // The store cannot have such data yet.
    }
    if (!response) {
      missing_[folder + route] = redact_urls(response.error().message);
      return;
    }
    boost::json::value content = *std::move(response);
    redact(content);
    const object& safe = content.as_object();
    if (route != "diagnostics") {
      files_[folder + route + ".json"] = json_file(safe);
      return;
    }
    files_[folder + "system.json"] = json_file(object_at(safe, "system"));
    files_[folder + "settings.json"] = json_file(object_at(safe, "settings"));
    files_[folder + "metrics.txt"] = std::string(safe.at("metrics").as_string());
    std::string& log = files_[folder + "log.txt"];
    for (const auto& line : array_at(safe, "log")) log += printable(line.as_string()) + "\n";
  }

  /// After all requests have ended.
  Result<object> write(const std::string& path, const std::string& endpoint) {
    boost::json::array names, missing;
    for (const auto& [name, content] : files_) names.emplace_back(name);
    for (const auto& [part, why] : missing_) missing.push_back(object{{"part", part}, {"error", why}});
    object manifest{{"firn_version", version()},
                    {"endpoint", endpoint},
                    {"created", fmt::format("{:%Y-%m-%dT%H:%M:%SZ}", fmt::gmtime(std::time(nullptr)))},
                    {"files", std::move(names)},
                    {"missing", std::move(missing)}};
    files_["manifest.json"] = json_file(manifest);
    TRY_LET(manifest["bytes"], write_private_zip(path, files_));
    manifest["file"] = path;
    return manifest;
  }

 private:
  Progress& progress_;
  const std::size_t total_;
  std::mutex mutex_;
  std::size_t done_ = 0;
  std::map<std::string, std::string> files_, missing_;
};

/// A standalone server has no number, and counts as node 1.
std::string own_folder(const object& jobs) {
  const auto rows = array_at(jobs, "jobs");
  const std::uint64_t node = rows.empty() ? 0 : number_in(rows.front().as_object(), "node");
  return jobs.empty() ? "endpoint/" : fmt::format("node-{}/", node == 0 ? 1 : node);
}

Result<object> request_support_bundle(const Arguments& arguments, const Environment& environment) {
  std::string path = arguments.text("FILE");
  if (path.empty()) path = fmt::format("firn-support-{:%Y%m%d-%H%M%S}.zip", fmt::gmtime(std::time(nullptr)));
  if (std::error_code unknown; std::filesystem::exists(path, unknown)) return usage(path + " already exists");
  TRY_LET(const AdminClient endpoint, connect(arguments, environment));
  const AdminClient server = endpoint.pinned();
  Progress progress(server.terminal(), "Collecting", "The bundle is incomplete or was not written.");
  // This names the other nodes without needing a metadata leader. A server that rejects it may still give the rest.
  const auto jobs = server.call("GET", "jobs", {});
  const bool is_rejected = jobs.code() == Errc::invalid_request || jobs.code() == Errc::slow_down ||
                           (!jobs && has_s3_code(jobs.error(), "AccessDenied"));
  if (!jobs && !is_rejected) return jobs.error();
  std::vector<std::pair<std::string, AdminClient>> nodes;
  nodes.emplace_back(own_folder(jobs.value_or({})), server);
  for (const auto& each : array_at(jobs.value_or({}), "peers")) {
    const object& peer = each.as_object();
    nodes.emplace_back(fmt::format("node-{}/", number_in(peer, "node")), at_peer(server, peer));
  }

  // All at once, so that the timeouts of frozen nodes do not add up.
  Collector collector(progress, std::size(kClusterRoutes) + nodes.size() * std::size(kNodeRoutes));
  std::vector<std::future<void>> pending;
  const auto begin = [&](const AdminClient& client, const std::string& folder, const std::string& route) {
    pending.push_back(std::async(std::launch::async, &Collector::collect, &collector, client, folder, route));
  };
  for (const char* route : kClusterRoutes) begin(endpoint, "cluster/", route);
  for (const auto& [folder, client] : nodes) {
    for (const char* route : kNodeRoutes) begin(client, folder, route);
  }
  for (auto& each : pending) each.get();
  return collector.write(path, server.url());
}

Report render_support_bundle(const object& result, const Arguments&) {
  std::string text =
      fmt::format("Wrote {} ({}, {}).\n", text_at(result, "file"),
                  format_count(array_at(result, "files").size(), "file"), format_bytes(number_in(result, "bytes")));
  text += "It has no credentials. It names hosts, paths, buckets and tables, and its logs may name objects.\n";
  const auto missing = array_at(result, "missing");
  if (missing.empty()) return {text};
  // A node that is down fails all its parts with one message.
  std::map<std::string, std::string> parts_by_error;
  for (const auto& each : missing) {
    std::string& parts = parts_by_error[text_at(each.as_object(), "error")];
    parts += (parts.empty() ? "" : ", ") + text_at(each.as_object(), "part");
  }
  for (const auto& [why, parts] : parts_by_error) text += fmt::format("Could not collect {}: {}\n", parts, why);
  return {text, ExitCode::failure};
}

}  // namespace

extern const Command kSupportBundle{
    .name = "support-bundle",
    .summary = "Collect status, settings, metrics and logs of all nodes in a zip file.",
    .options = kSupportBundleOptions,
    .request = request_support_bundle,
    .render = render_support_bundle,
    .details =
        "The file has no credentials, no users or policies, and no object data. Only its owner can read it. If a part "
        "cannot be collected, the file is still written, its manifest lists the part, and the exit code is 1."};

}  // namespace firn::cli
