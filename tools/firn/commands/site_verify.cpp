#include <fmt/format.h>

#include <chrono>
#include <set>
#include <string>
#include <thread>
#include <utility>

#include "command.h"
#include "firn/base/retry.h"
#include "firn/base/try.h"
#include "json_fields.h"
#include "progress.h"
#include "request.h"
#include "text.h"

namespace firn::cli {
namespace {

using boost::json::object;

/// For each replica. Further differences are only counted.
constexpr std::size_t kListedMax = 10'000;
/// Longer lists are cut without --json.
constexpr std::size_t kDifferenceLinesMax = 100;
constexpr std::chrono::seconds kProgressInterval{2};
/// A long verification outlasts a short outage.
constexpr int kAttemptsMax = 3;
constexpr std::chrono::milliseconds kRetryPause{600};

constexpr Option kSiteVerifyOptions[]{
    {.name = "--deep", .help = "Also read and hash the bytes of every version at both sites."},
    {.name = "--bucket", .kind = Option::Kind::text, .placeholder = "NAME", .help = "Verify only this bucket."},
    {.name = "--site", .kind = Option::Kind::text, .placeholder = "NAME", .help = "Compare only with this site."},
};

std::string title_of(const object& replica) {
  return fmt::format("{} at {}", text_at(replica, "bucket"), text_at(replica, "site"));
}

std::string counts_of(const object& replica) {
  std::string text = format_count(number_in(replica, "versions"), "version") + ", " +
                     format_count(number_in(replica, "settings"), "setting");
  if (const auto bytes = number_in(replica, "hashed_bytes"); bytes > 0) text += ", " + format_bytes(bytes) + " hashed";
  return text;
}

Result<object> request_step(const AdminClient& server, const std::string& cursor, bool deep) {
  for (Retry retry(kAttemptsMax, {kRetryPause, kAttemptsMax * kRetryPause});;) {
    auto step = server.call("POST", "site/verify", {{"deep", deep ? "true" : "false"}}, cursor);
    if (step || !retry.again()) return step;
    std::this_thread::sleep_for(retry.random_pause());
  }
}

/// Runs all steps, and adds their results to `replica`. `error` is set unless the comparison reached its end.
void verify_replica(const AdminClient& server, const Arguments& arguments, Progress& progress, const std::string& title,
                    object& replica) {
  constexpr std::string_view kCounts[]{"versions", "settings", "hashed_bytes", "unhashed_versions"};
  for (const std::string_view name : kCounts) replica[name] = 0;
  replica["error"] = nullptr;
  boost::json::array differences, holes;
  std::set<std::string> known_holes;
  std::uint64_t count = 0;
  auto shown = std::chrono::steady_clock::now();
  for (std::string cursor = text_at(replica, "cursor"); !cursor.empty();) {
    const auto step = request_step(server, cursor, arguments.flag("--deep"));
    if (!step) {
      replica["error"] = step.error().message;
      break;
    }
    cursor = text_at(*step, "cursor");
    for (const std::string_view name : kCounts) replica[name] = number_in(replica, name) + number_in(*step, name);
    for (const auto& each : array_at(*step, "differences")) {
      if (++count <= kListedMax) differences.push_back(each);
    }
    for (const auto& hole : array_at(*step, "holes")) {
      const std::string name = text_at(hole.as_object(), "version") + " " + text_at(hole.as_object(), "key");
      if (known_holes.insert(name).second) holes.push_back(hole);
    }
    progress.update({title, number_in(replica, "versions"), 0, "versions", format_count(count, "difference")});
    if (std::chrono::steady_clock::now() - shown < kProgressInterval || arguments.flag("--json")) continue;
    shown = std::chrono::steady_clock::now();
    progress.log(
        fmt::format("{}: {} so far, {}", title_of(replica), counts_of(replica), format_count(count, "difference")));
  }
  replica.erase("cursor");
  replica["difference_count"] = count;
  replica["differences"] = std::move(differences);
  replica["holes"] = std::move(holes);
}

Result<object> request_site_verify(const Arguments& arguments, const Environment& environment) {
  TRY_LET(const AdminClient server, connect(arguments, environment));
  TRY_LET(object result, server.call("POST", "site/verify",
                                     {{"bucket", arguments.text("--bucket")}, {"site", arguments.text("--site")}}));
  std::uint64_t differences = 0;
  bool complete = array_at(result, "problems").empty();
  boost::json::array replicas = array_at(result, "replicas");
  Progress progress(server.terminal(), "Verifying", "The verification has stopped. It changed nothing.");
  for (std::size_t i = 0; i < replicas.size(); ++i) {
    object& replica = replicas[i].as_object();
    const std::string title = fmt::format("Verifying {} ({} of {})", title_of(replica), i + 1, replicas.size());
    verify_replica(server, arguments, progress, title, replica);
    differences += number_in(replica, "difference_count");
    complete = complete && replica["error"].is_null();
  }
  result["replicas"] = std::move(replicas);
  result["deep"] = arguments.flag("--deep");
  result["difference_count"] = differences;
  result["complete"] = complete;
  return result;
}

std::string subject_of(const object& row) {
  const std::string kind = text_at(row, "kind");
  if (kind == "history") return kind;
  if (kind == "setting") return "setting " + text_at(row, "key");
  return fmt::format("{} (version {})", text_at(row, "key"), text_at(row, "version"));
}

std::string replica_lines(const object& replica) {
  const auto count = number_in(replica, "difference_count");
  std::string text = fmt::format("{} (writer {}): {}, {}\n", title_of(replica), text_at(replica, "writer"),
                                 counts_of(replica), format_count(count, "difference"));
  const auto differences = array_at(replica, "differences");
  for (std::size_t i = 0; i < differences.size() && i < kDifferenceLinesMax; ++i) {
    const object& row = differences[i].as_object();
    text += fmt::format("  {}: {}\n", subject_of(row), text_at(row, "problem"));
  }
  if (count > kDifferenceLinesMax) text += fmt::format("  and {} more (see --json)\n", count - kDifferenceLinesMax);
  for (const auto& hole : array_at(replica, "holes")) {
    text +=
        fmt::format("  {}: a hole, skipped by an operator or while the site was full\n", subject_of(hole.as_object()));
  }
  if (const auto unhashed = number_in(replica, "unhashed_versions"); unhashed > 0) {
    text += fmt::format("  not hashed: {} written or removed during the check\n", format_count(unhashed, "version"));
  }
  if (const auto error = text_at(replica, "error"); !error.empty()) text += fmt::format("  incomplete: {}\n", error);
  return text;
}

Report render_site_verify(const object& result, const Arguments&) {
  std::string text;
  const auto replicas = array_at(result, "replicas");
  for (const auto& replica : replicas) text += replica_lines(replica.as_object());
  for (const auto& problem : array_at(result, "problems")) {
    text += fmt::format("Incomplete: {}\n", printable(std::string(problem.as_string())));
  }
  if (const auto count = number_in(result, "difference_count"); count > 0) {
    return {text + format_count(count, "difference") + " found.\n", ExitCode::damage_found};
  }
  if (!flag_in(result, "complete")) return {text + "The verification is incomplete.\n", ExitCode::failure};
  return {text + (replicas.empty() ? "No bucket is replicated.\n" : "No differences found.\n")};
}

}  // namespace

extern const Command kSiteVerify{
    .name = "site verify",
    .summary = "Compare the replicas with their writers, and name what differs.",
    .options = kSiteVerifyOptions,
    .request = request_site_verify,
    .render = render_site_verify,
    .details =
        "Compares all versions, bucket settings, tables and views. It changes nothing, is exact while clients write, "
        "and runs at any site. Changes that a replica has yet to receive are no differences. The exit code is 3 if "
        "anything differs, and 1 if a part could not be compared."};

}  // namespace firn::cli
