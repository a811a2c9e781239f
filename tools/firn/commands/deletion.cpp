// `firn deletion resume`. The preview is put together from the dry runs of the jobs that the pause stops.
#include <fmt/format.h>

#include <string>
#include <utility>

#include "commands/table.h"
#include "firn/base/try.h"
#include "json_fields.h"
#include "request.h"
#include "text.h"

namespace firn::cli {
namespace {

constexpr Option kDeletionOptions[]{{"--dry-run", Option::Kind::flag, "", "Show what is due, and change nothing."}};

/// Collects the deletions that are due. A part that cannot be read is listed in `errors`.
class DeletionPreview {
 public:
  explicit DeletionPreview(const AdminClient& server) : server_(server) {}

  void add_to(boost::json::object& result) {
    for (const auto& bucket : array_at(result, "lifecycle_buckets")) add_bucket(std::string(bucket.as_string()));
    add_tables();
    add_tiers();
    if (const std::uint64_t logs = number_in(result, "old_change_logs"); logs > 0) {
      add("change_log", "", logs, "logs with a backlog older than --change-log-age");
    }
    result.erase("lifecycle_buckets");
    result.erase("old_change_logs");
    result["due"] = std::move(due_);
    result["tiers_to_recover"] = std::move(tiers_);
    result["errors"] = std::move(errors_);
  }

 private:
  boost::json::object or_empty(const std::string& subject, Result<boost::json::object> response) {
    if (response) return *std::move(response);
    errors_.emplace_back(subject + ": " + response.error().message);
    return {};
  }

  void add(std::string_view job, const std::string& subject, std::uint64_t count, const std::string& detail) {
    due_.push_back(boost::json::object{{"job", job}, {"subject", subject}, {"count", count}, {"detail", detail}});
  }

  void add_bucket(const std::string& bucket) {
    const auto check = or_empty("bucket " + bucket, server_.call("GET", "lifecycle/" + bucket, {}));
    for (const auto& rule : array_at(check, "rules")) {
      for (const auto& each : array_at(rule.as_object(), "actions")) {
        const std::string action = text_at(each.as_object(), "action");
        const std::uint64_t count = number_in(each.as_object(), "due_now");
        if (count == 0 || action == "transition") continue;
        add("lifecycle", bucket, count, fmt::format("{} by rule {}", action, text_at(rule.as_object(), "id")));
      }
    }
    if (flag_in(check, "sample")) errors_.emplace_back("bucket " + bucket + ": only its first keys were examined");
  }

  void add_tables() {
    std::string after;
    do {
      const auto page = or_empty("tables", server_.call("GET", "tables", {{"after", after}}));
      if (page.contains("error")) errors_.emplace_back(text_at(page, "error"));
      for (const auto& row : array_at(page, "tables")) add_table(row.as_object());
      after = text_at(page, "next");
    } while (!after.empty());
  }

  void add_table(const boost::json::object& row) {
    const std::string table(row.at("table").as_string());
    const auto jobs = object_at(row, "deletions_due");
    for (const auto& member : jobs) {
      const std::string job(member.key());
      AdminClient::Parameters parameters{{"dry_run", "true"}};
      if (!member.value().is_null()) parameters.emplace_back("older_than", fmt::format("{}s", number_in(jobs, job)));
      const auto run = or_empty("table " + table, await_table_job(server_, table, job, std::move(parameters)));
      if (text_at(run, "outcome") == "failed") {
        errors_.emplace_back("table " + table + ": " + text_at(run, "reason"));
        continue;
      }
      const auto counts = object_at(run, "counts");
      std::uint64_t count = number_in(counts, "snapshots_removed") + number_in(counts, "rows_removed");
      if (count == 0) count = number_in(counts, "files_trashed") + number_in(counts, "files_deleted");
      if (count > 0) add(job, table, count, text_at(run, "reason"));
    }
  }

  void add_tiers() {
    for (const auto& each : array_at(or_empty("tiers", server_.call("GET", "tiers", {})), "tiers")) {
      const std::string name = text_at(each.as_object(), "name");
      const std::uint64_t count = number_in(each.as_object(), "pending_deletions");
      if (count > 0) add("tier", name, count, "unreferenced objects, each after --tier-delete-after");
      if (flag_in(each.as_object(), "needs_recovery")) tiers_.emplace_back(name);
    }
  }

  const AdminClient& server_;
  boost::json::array due_, tiers_, errors_;
};

Result<boost::json::object> request_deletion_resume(const Arguments& arguments, const Environment& environment) {
  TRY_LET(const AdminClient server, connect(arguments, environment));
  TRY_LET(boost::json::object result, server.call("GET", "deletion", {}));
  DeletionPreview(server).add_to(result);
  result["dry_run"] = arguments.flag("--dry-run");
  if (arguments.flag("--dry-run")) return result;
  TRY_LET(const boost::json::object resumed, server.call("POST", "deletion/resume", {}));
  for (const char* name : {"misdated_tables", "table_errors"}) result[name] = array_at(resumed, name);
  return result;
}

Report render_deletion_resume(const boost::json::object& result, const Arguments&) {
  const auto pauses = array_at(result, "pauses"), due = array_at(result, "due");
  std::string text = pauses.empty() ? "Deletion is not paused.\n" : "";
  for (const auto& each : pauses) {
    text += fmt::format("Since {}: {}\n", text_at(each.as_object(), "since"), text_at(each.as_object(), "message"));
  }
  Table table({"JOB", "SUBJECT", "COUNT", "DUE FOR DELETION"}, {2});
  for (const auto& each : due) {
    const auto& row = each.as_object();
    table.add({text_at(row, "job"), text_at(row, "subject"), std::to_string(number_in(row, "count")),
               text_at(row, "detail")});
  }
  const auto errors = array_at(result, "errors");
  if (!due.empty()) text += "\n" + table.text() + "\n";
  if (due.empty() && errors.empty()) text += "Nothing is due for deletion.\n";
  for (const auto& each : errors) text += "Not fully counted: " + printable(each.as_string()) + "\n";
  if (!pauses.empty()) {
    text += flag_in(result, "dry_run") ? "To resume, run: firn deletion resume\nIf you used firn recover, run this "
                                         "instead: firn recover --finish\n"
                                       : "Deletion has resumed.\n";
  }
  if (const std::uint64_t behind = number_in(result, "clock_set_back_seconds"); behind > 0) {
    text +=
        fmt::format("The server's clock is {} minutes before its last run. {}\n", behind / 60,
                    flag_in(result, "dry_run") ? "Check it: resuming confirms it." : "It counts as right from now on.");
  }
  for (const auto& name : array_at(result, "misdated_tables")) {
    text += fmt::format("Table {} {}\n", printable(name.as_string()),
                        flag_in(result, "dry_run")
                            ? "has times in the future. If the clock is right, run: firn deletion resume"
                            : "had times in the future. They are repaired.");
  }
  for (const auto& each : array_at(result, "table_errors")) text += printable(each.as_string()) + "\n";
  for (const auto& tier : array_at(result, "tiers_to_recover")) {
    text += fmt::format("Nothing is deleted in tier {0} until you run: firn tier recover {0}\n",
                        printable(tier.as_string()));
  }
  return {text};
}

}  // namespace

extern const Command kDeletionResume{
    .name = "deletion resume",
    .summary = "Show what is due for deletion, and end the pause.",
    .options = kDeletionOptions,
    .request = request_deletion_resume,
    .render = render_deletion_resume,
    .details =
        "Deletion by age and in tiers pauses after a metadata restore, a copy or rollback of the drives, a clock jump "
        "or a forced promotion. Run it with --dry-run first, and correct the clock, rules and policies. It also "
        "repairs future times in system tables."};

}  // namespace firn::cli
