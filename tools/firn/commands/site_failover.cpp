// The commands that change the writer of replicated buckets.
#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "commands/table.h"
#include "json_fields.h"
#include "progress.h"
#include "request.h"
#include "text.h"

namespace firn::cli {
namespace {

using namespace std::chrono_literals;
using Json = boost::json::object;
using PollClock = std::chrono::steady_clock;
using enum Option::Kind;

/// Enough for the sync of a bucket that was just created. A longer sync needs the operator's attention.
constexpr auto kSyncWaitMax = 30s;
/// Without progress. The wait outlasts an election or a restart at either site.
constexpr auto kStallMax = 60s;
constexpr std::size_t kRowsMax = 20;

constexpr Option kFailoverBucket{"--bucket", text, "BUCKET", "Only this bucket. Default: all replicated buckets."};

std::string format_names(const boost::json::array& names) {
  std::string out;
  for (std::size_t i = 0; i < std::min(names.size(), kRowsMax); ++i) {
    out += (i == 0 ? "" : ", ") + printable(names[i].as_string());
  }
  return names.size() > kRowsMax ? fmt::format("{} and {} more", out, names.size() - kRowsMax) : out;
}

std::string describe_step(const Json& step) {
  const std::string state = text_at(step, "state"), site = text_at(step, "site");
  if (state == "syncing") return fmt::format("{} is still syncing {}", site, format_names(array_at(step, "syncing")));
  const std::string lag = fmt::format("{} and {} behind", format_count(number_in(step, "lag_changes"), "change"),
                                      format_bytes(number_in(step, "lag_bytes")));
  if (state == "catching_up") return fmt::format("Waiting for {} to catch up: {}. Writes continue", site, lag);
  return fmt::format("Writes are paused: {} has {} of {}, and is {}", site, number_in(step, "writable"),
                     format_count(number_in(step, "buckets"), "bucket"), lag);
}

Error unfinished(const std::string& why, bool handed_over) {
  const char* const remedy = handed_over ? "Some buckets have no writer until the target has their last changes. "
                                           "Repeat the command, or take them back with `firn site promote --force`."
                                         : "Check `firn site status`, and repeat the command.";
  return followed_by(client_error(Errc::io_error, why), remedy);
}

/// The switchover may be complete. A load balancer that follows the writer then leads to a site with other keys.
Error unknown_outcome(const Error& failure) {
  return followed_by(client_error(Errc::io_error, failure.message),
                     "The outcome is unknown. Check `firn site status` at this site's own address, and repeat the "
                     "command there if the writer has not changed.");
}

constexpr Option kSwitchoverOptions[]{
    {"NAME", text, "", "The site that becomes the writer.", true},
    kFailoverBucket,
    {"--now", flag, "", "Pause writes at once, however far the site is behind."},
};

Result<Json> switch_over(const Arguments& arguments, const Environment& environment) {
  const auto server = connect(arguments, environment);
  if (!server) return server.error();
  AdminClient::Parameters parameters{{"site", arguments.text("NAME")}, {"bucket", arguments.text("--bucket")}};
  if (arguments.flag("--now")) parameters.emplace_back("now", "true");
  Progress progress(server->terminal(), "Switching over",
                    "The switchover does not continue by itself, and writes may be paused. Repeat the command.");
  Outage outage(*server);
  std::string line, state;
  bool handed_over = false;
  auto changed = PollClock::now(), next_report = changed + 1s;
  for (auto pause = 20ms;; pause = std::min(pause * 3 / 2, 250ms)) {
    auto step = server->call("POST", "site/switchover", parameters);
    if (!step && state.empty()) return step;
    if (!step && has_s3_code(step.error(), "SiteConflict")) return unfinished(step.error().message, handed_over);
    if (outage.gives_up(step)) return unknown_outcome(step.error());
    if (step) state = text_at(*step, "state");
    if (state == "done") return step;
    handed_over = handed_over || state == "handed_over";
    const std::string current = step ? describe_step(*step) : step.error().message;
    if (std::exchange(line, current) != current) changed = PollClock::now();
    // One large object can keep the lag constant for long, and writes continue meanwhile.
    const bool may_wait = step && state == "catching_up";
    if (!may_wait && PollClock::now() - changed > (step && state == "syncing" ? kSyncWaitMax : kStallMax)) {
      return unfinished(line, handed_over);
    }
    progress.update({.title = "Switching over", .detail = line});
    if (PollClock::now() >= next_report) {
      progress.log(line);
      next_report = PollClock::now() + 5s;
    }
    std::this_thread::sleep_for(pause);
  }
}

Report render_switchover(const Json& result, const Arguments&) {
  std::string out = fmt::format("{} is now the writer of {}. Point clients at it.\n", text_at(result, "site"),
                                format_count(number_in(result, "buckets"), "bucket"));
  if (const std::uint64_t others = number_in(result, "other_writers"); others != 0) {
    out += fmt::format("Not moved, because a third site is the writer: {}\n", format_count(others, "bucket"));
  }
  return {out};
}

constexpr Option kPromoteOptions[]{
    {"--force", flag, "", "Promote. Without it, the command only shows what may be lost."},
    kFailoverBucket,
};

Result<Json> promote(const Arguments& arguments, const Environment& environment) {
  AdminClient::Parameters parameters{{"bucket", arguments.text("--bucket")}};
  if (arguments.flag("--force")) parameters.emplace_back("force", "true");
  return call(arguments, environment, "POST", "site/promote", std::move(parameters));
}

std::string format_time_field(const Json& row, std::string_view field, const Json& result) {
  const std::uint64_t time_ms = number_in(row, field);
  return time_ms == 0 ? "unknown" : format_relative(time_ms, number_in(result, "now_unix_ms"));
}

/// The buckets that miss the most come first.
std::string format_losses(const Json& result) {
  std::vector<Json> rows;
  for (const auto& row : array_at(result, "buckets")) rows.push_back(row.as_object());
  std::ranges::stable_sort(rows, std::greater(), [](const Json& row) { return number_in(row, "missing_changes"); });
  Table table({"BUCKET", "PREVIOUS WRITER", "LAST APPLIED CHANGE", "LAST KNOWN LAG"});
  for (std::size_t i = 0; i < std::min(rows.size(), kRowsMax); ++i) {
    const Json& row = rows[i];
    std::string lag = "none";
    if (const std::uint64_t changes = number_in(row, "missing_changes"); changes != 0) {
      lag = fmt::format("{}, {} behind {}", format_count(changes, "change"),
                        format_bytes(number_in(row, "missing_bytes")), text_at(row, "ahead_site"));
    }
    if (const std::uint64_t holes = number_in(row, "holes"); holes != 0) {
      lag += "; " + format_count(holes, "skipped version");
    }
    table.add({text_at(row, "name"), text_at(row, "previous_writer"),
               format_time_field(row, "last_change_unix_ms", result), lag});
  }
  return table.text() + (rows.size() > kRowsMax ? fmt::format("{} more: see --json\n", rows.size() - kRowsMax) : "");
}

std::string format_previous_writer(const Json& site, const Json& result) {
  const std::string name = text_at(site, "name");
  if (flag_in(site, "informed")) return name + " is fenced: it accepts no more writes.\n";
  if (flag_in(site, "reachable") && !flag_in(result, "promoted")) {
    return fmt::format("{} is reachable. `firn site switchover {}` loses nothing.\n", name, text_at(result, "site"));
  }
  return fmt::format(
      "{0} is unreachable. Last contact: {1}. Writes that it acknowledged since then may be missing.\n"
      "If {0} is running, both sites accept writes until they reach each other. Keep clients away from it.\n",
      name, format_time_field(site, "last_contact_unix_ms", result));
}

Report render_promotion(const Json& result, const Arguments&) {
  const std::size_t count = array_at(result, "buckets").size();
  const bool promoted = flag_in(result, "promoted");
  const std::string site = text_at(result, "site");
  std::string out;
  if (count == 0) {
    out = fmt::format("No replica to promote. {} already writes {}.\n", site,
                      format_count(number_in(result, "already_writable"), "bucket"));
  } else {
    out = fmt::format("{} {} the writer of {}.\n\n{}\n", site, promoted ? "is now" : "would become",
                      format_count(count, "bucket"), format_losses(result));
  }
  for (const auto& peer : array_at(result, "sites")) {
    if (flag_in(peer.as_object(), "previous_writer")) out += format_previous_writer(peer.as_object(), result);
  }
  if (const auto syncing = array_at(result, "syncing"); !syncing.empty()) {
    out += fmt::format("NOT PROMOTED, because the first sync has not finished: {}\n", format_names(syncing));
  }
  if (!promoted) return {out + "Nothing was changed. Add --force to promote.\n", ExitCode::failure};
  if (count == 0) return {out};
  return {out +
          "When a previous writer returns, it keeps its unreplicated writes in buckets named BUCKET-returned-N.\n"
          "Deletion by age is paused. Check the tables, then run `firn site resume`.\n"};
}

constexpr Option kResumeOptions[]{kFailoverBucket};

Result<Json> resume(const Arguments& arguments, const Environment& environment) {
  return call(arguments, environment, "POST", "site/resume", {{"bucket", arguments.text("--bucket")}});
}

Report render_resume(const Json& result, const Arguments&) {
  const auto resumed = array_at(result, "resumed");
  if (resumed.empty()) return {"Table maintenance was not paused.\n"};
  return {fmt::format("Table maintenance resumed in {}.\n", format_names(resumed))};
}

}  // namespace

extern const Command kSiteSwitchover{
    .name = "site switchover",
    .summary = "Make another site the writer, without losing a write.",
    .options = kSwitchoverOptions,
    .request = switch_over,
    .render = render_switchover,
    .details =
        "Run it at the writer or at the new writer. It waits until the lag is small, pauses writes, and returns when "
        "the site is writable. Repeat it after an interruption. Open multipart uploads must be started again."};

extern const Command kSitePromote{
    .name = "site promote",
    .summary = "Make this replica the writer after its writer was lost.",
    .options = kPromoteOptions,
    .request = promote,
    .render = render_promotion,
    .details =
        "First catches up from the most advanced site in reach, for at most 20 seconds. Writes that no such site has "
        "are missing afterwards. If the previous writer is reachable, use firn site switchover."};

extern const Command kSiteResume{.name = "site resume",
                                 .summary = "Resume the table maintenance that a promotion or a site removal paused.",
                                 .options = kResumeOptions,
                                 .request = resume,
                                 .render = render_resume};

}  // namespace firn::cli
