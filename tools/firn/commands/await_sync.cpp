#include "commands/await_sync.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <thread>
#include <tuple>

#include "json_fields.h"
#include "progress.h"
#include "text.h"

namespace firn::cli {
namespace {

using namespace std::chrono_literals;
using boost::json::object;
using PollClock = std::chrono::steady_clock;

constexpr auto kSyncPollMin = 100ms;
/// Each status asks all sites.
constexpr auto kSyncPollMax = 2000ms;
/// One large object counts only when it is complete.
constexpr std::uint64_t kStallSecondsDefault = 300;

struct Sync {
  std::uint64_t pending = 0, versions = 0, bytes = 0, total_bytes = 0;
  std::string problem;
  bool needs_operator = false;
};

void add_replica(Sync& sync, const std::string& bucket, const object& replica) {
  const std::string state = text_at(replica, "state"), problem = text_at(replica, "problem");
  // Under writes, a replica that has finished its sync is usually a little behind.
  if (state == "in_sync" || state == "behind") return;
  ++sync.pending;
  const object counts = object_at(replica, "sync");
  sync.versions += number_in(counts, "versions");
  sync.bytes += number_in(counts, "bytes");
  sync.total_bytes += number_in(counts, "total_bytes");
  if (sync.needs_operator || (state == "syncing" && problem.empty())) return;
  sync.problem = fmt::format("bucket {}: {}", bucket, problem.empty() ? state : problem);
  sync.needs_operator = state == "conflict" || (state == "diverged" && counts.empty());
}

void add_identities(Sync& sync, const object& status, const std::string& site) {
  for (const auto& each : array_at(status, "identities")) {
    const std::string state = text_at(each.as_object(), "state");
    if (text_at(each.as_object(), "site") != site || (state != "syncing" && state != "conflict")) continue;
    ++sync.pending;
    if (state == "conflict") sync.needs_operator = true;
    if (state == "conflict" || sync.pending == 1) sync.problem = "identities: " + state;
  }
}

Sync summarize(const object& status, const std::string& site, const std::string& only_bucket) {
  Sync sync;
  for (const auto& each : array_at(status, "buckets")) {
    const std::string bucket = text_at(each.as_object(), "name");
    if (!only_bucket.empty() && bucket != only_bucket) continue;
    for (const auto& replica : array_at(each.as_object(), "replicas")) {
      if (text_at(replica.as_object(), "site") == site) add_replica(sync, bucket, replica.as_object());
    }
  }
  if (only_bucket.empty()) add_identities(sync, status, site);
  return sync;
}

bool has_site(const object& status, const std::string& site) {
  return std::ranges::any_of(array_at(status, "sites"),
                             [&site](const auto& each) { return text_at(each.as_object(), "name") == site; });
}

Error unfinished_sync(const std::string& why) {
  return client_error(Errc::io_error, why + ". Run 'firn site status' for details.");
}

}  // namespace

Result<> await_sync(const AdminClient& server, const Arguments& arguments, const std::string& site,
                    const std::string& bucket) {
  Progress progress(server.terminal(), "Syncing",
                    "The sync continues on the servers. To follow it, run: firn site status --watch");
  const std::uint64_t given = arguments.number("--stall-timeout");
  const std::uint64_t stall_seconds = given == 0 ? kStallSecondsDefault : given;
  Outage outage(server);
  Sync before;
  std::uint64_t total_bytes = 0;
  auto advanced = PollClock::now();
  for (auto pause = kSyncPollMin;; pause = std::min(pause * 3 / 2, kSyncPollMax)) {
    std::this_thread::sleep_for(pause);
    const auto status = server.call("GET", "sites", {});
    if (outage.gives_up(status)) return followed_by(status.error(), "The sync continues if the sites are running.");
    if (!status) continue;
    const std::string replica = site.empty() ? text_at(*status, "site") : site;
    if (!has_site(*status, replica)) return unfinished_sync("the sync did not finish: the site was removed");
    const Sync sync = summarize(*status, replica, bucket);
    if (sync.pending == 0) return {};
    if (sync.needs_operator) return unfinished_sync("the sync cannot finish: " + sync.problem);
    if (std::tie(sync.pending, sync.versions, sync.bytes) != std::tie(before.pending, before.versions, before.bytes)) {
      advanced = PollClock::now();
    }
    if (PollClock::now() - advanced > std::chrono::seconds(stall_seconds)) {
      return unfinished_sync("the sync has made no progress for " + format_duration(stall_seconds) +
                             (sync.problem.empty() ? "" : ": " + sync.problem));
    }
    // A bucket that has finished no longer reports its size.
    total_bytes = std::max(total_bytes, sync.total_bytes);
    const std::uint64_t left = sync.total_bytes - std::min(sync.bytes, sync.total_bytes);
    progress.update({"Syncing " + replica, total_bytes - left, total_bytes, "bytes",
                     sync.problem.empty() ? format_count(sync.pending, "bucket") + " to go" : sync.problem});
    before = sync;
  }
}

}  // namespace firn::cli
