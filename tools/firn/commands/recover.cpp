// firn recover: surveys the nodes, prints one plan, and carries it out.
#include <fmt/format.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <filesystem>
#include <thread>
#include <utility>

#include "access.h"
#include "backup_source.h"
#include "command.h"
#include "firn/base/clock.h"
#include "firn/base/try.h"
#include "firn/metadata/node.h"
#include "firn/node/drives/drives.h"
#include "firn/node/offline/access.h"
#include "firn/node/offline/recovery.h"
#include "firn/placement/map_change.h"
#include "json_fields.h"
#include "recovery/plan.h"
#include "recovery/steps.h"
#include "remote_credentials.h"
#include "request.h"
#include "text.h"

namespace firn::cli {

extern const Command kVerify;

namespace {

constexpr Option kRecoverOptions[]{
    {.name = "--accept-loss",
     .kind = Option::Kind::text,
     .placeholder = "PLAN",
     .help = "Carry out the plan with this id, or continue it."},
    {.name = "--backup",
     .kind = Option::Kind::path,
     .placeholder = "FILE",
     .help = "Restore this backup, or the newest in a directory or s3://BUCKET/PREFIX, even if nodes have metadata."},
    {.name = "--undo", .help = "Take back a restore that is not finished, and return to the metadata from before it."},
    {.name = "--finish", .help = "Recover the tiers, resume deletion, and remove the metadata that was set aside."},
    kStoreUrl,
    kStoreRegion,
    kStoreCredentials,
    kStoreAuthorities,
    kRoleOption,
    kProxyOption,
    kVirtualHostOption,
};

/// The drives of the node on this machine, and the backup that is restored on them.
class LocalRestore {
 public:
  LocalRestore(const Arguments& arguments, const Environment& environment)
      : arguments_(arguments), environment_(environment) {}

  Result<> find_drives() {
    TRY_LET(config::Config settings, server_config(access_flags(arguments_), environment_));
    if (settings.drives.empty()) TRY(server::settle_own_node(settings));
    drives_ = settings.drives;
    is_cluster_ = settings.cluster.has_value();
    const auto drive = server::RecoveryFiles(drives_).roomiest_drive();
    if (!drive) {
      return usage("a backup is restored on the node where this command runs, with firnd's settings or --drives, but " +
                   drive.error().message + ". If they are new, run it on a node that has kept a drive");
    }
    staging_ = drive->string();
    struct stat status{};
    if (stat((*drive / "firn.drive").c_str(), &status) == 0 && geteuid() == 0 && status.st_uid != 0) {
      return usage("run this command as the user of firnd, which cannot read files that root wrote");
    }
    return {};
  }
  bool has_metadata() const { return std::ranges::any_of(drives_, server::holds_metadata); }
  bool is_cluster() const { return is_cluster_; }
  server::RecoveryFiles files() const { return server::RecoveryFiles(drives_); }

  /// Downloads and checks the backup.
  Result<SurveyedBackup> fetch() {
    TRY(find_drives());
    std::string location = arguments_.text("--backup");
    if (location.empty()) {
      TRY_LET(const config::Backup settings, backup_settings(access_flags(arguments_), environment_));
      location = settings.target;
    }
    if (location.empty())
      return usage("no node has metadata, and firnd has no --backup-target: name a backup with --backup");
    // A container's own file system may be read-only.
    const Environment with_staging = [this](const char* name) {
      return std::string_view(name) == "TMPDIR" ? staging_.c_str() : environment_(name);
    };
    TRY_LET(chosen_, source_.fetch(location, drives_, arguments_, with_staging));
    const auto summary = metadata::Node::inspect_backup(chosen_.path);
    if (summary.code() == Errc::not_found) return usage("there is no backup at " + chosen_.name);
    if (!summary) {
      const Error invalid = usage(chosen_.name + " is not a valid backup: " + summary.error().detail);
      return chosen_.previous.empty() ? invalid : followed_by(invalid, "The backup before it is " + chosen_.previous);
    }
    TRY_LET(const std::optional<Uuid> cluster, server::cluster_of_drives(drives_));
    if (cluster != summary->map.cluster) return usage(chosen_.name + " is the backup of another store");
    const std::string coding = summary->map.sets.empty() ? "" : config::to_string(server::shape_of(summary->map));
    return SurveyedBackup{chosen_.name, summary->log_entries, summary->time_ms, coding, is_held(*summary)};
  }

  Result<> stage(const std::string& plan) const { return files().stage(chosen_.path, plan); }

 private:
  /// A copy in another place may look like the newest backup, so only the schedule's own target counts.
  bool is_held(const metadata::Node::BackupSummary& summary) {
    const auto settings = backup_settings(access_flags(arguments_), environment_);
    if (summary.feature_level < backup::kLevelOfHolds || !settings || settings->target.empty()) return false;
    const auto target = find_location(settings->target, arguments_, environment_);
    return target && source_.is_held(chosen_.name, *target, summary.map.cluster);
  }

  const Arguments& arguments_;
  const Environment& environment_;
  std::vector<std::filesystem::path> drives_;
  std::string staging_;
  bool is_cluster_ = false;
  BackupSource source_;
  BackupSource::Chosen chosen_;
};

boost::json::array surveyed_rows(const Survey& survey) {
  boost::json::array rows;
  for (const SurveyedNode& node : survey) rows.push_back({{"node", node.number}, {"state", describe(node)}});
  return rows;
}

/// The plan that a node has begun or carried out; empty if there is none.
std::string plan_under_way(const Survey& survey) {
  const auto has_begun = [](const SurveyedNode& node) { return !node.plan.empty() && node.state != "failed"; };
  const auto found = std::ranges::find_if(survey, has_begun);
  return found == survey.end() ? "" : found->plan;
}

Result<> begin_plan(const AdminClient& server, const Survey& survey, const RecoveryPlan& plan, const std::string& id,
                    LocalRestore& local) {
  if (plan.kind == RecoveryPlan::Kind::rejoin) return {};
  const SurveyedNode& node = *std::ranges::find(survey, plan.node, &SurveyedNode::number);
  const bool restores = plan.kind == RecoveryPlan::Kind::restore;
  if (restores) {
    TRY(local.stage(id));
    if (!node.responds()) {
      return local.files().accept({.plan = id,
                                   .role = server::RecoveryMark::Role::restore,
                                   .accepted_ms = system_clock_source().now_unix_ms(),
                                   .is_undoable = local.has_metadata()});
    }
  }
  const char* const role = restores ? "restore" : plan.kind == RecoveryPlan::Kind::undo ? "undo" : "force";
  TRY(client_of(server, node).call("POST", "recovery", {{"plan", id}, {"role", role}}));
  return {};
}

/// A standalone server without metadata does not stay up, so its drives stand in for it.
Result<Survey> survey_or_read_drives(const AdminClient& server, LocalRestore& local, bool names_backup) {
  auto survey = survey_nodes(server);
  if (survey.code() == Errc::slow_down) {
    return followed_by(survey.error(), "A node without metadata accepts only its own root credential.");
  }
  if (survey.code() != Errc::drive_unreachable) return survey;
  if (!local.find_drives() || local.is_cluster()) {
    return followed_by(survey.error(),
                       "Start firnd on all surviving nodes. If one exits because its metadata is corrupt, rename "
                       "DRIVE/meta to DRIVE/meta.corrupt on each of its drives first.");
  }
  if (local.has_metadata() && !names_backup) {
    return followed_by(survey.error(),
                       "The drives have metadata, so start firnd. If it rejects them, run this command on another "
                       "node. Without one, name a backup with --backup.");
  }
  SurveyedNode stopped{.why_silent = "it is not running at " + server.url()};
  if (const auto mark = local.files().read_mark(); mark && mark->phase == server::RecoveryMark::Phase::failed) {
    stopped.why_silent += ". The last plan has failed: " + mark->failure;
  }
  return Survey{stopped};
}

/// A node that starts without metadata opens an empty one. That must not outdate a plan that was shown just before.
Result<Survey> survey_when_opened(const AdminClient& server, LocalRestore& local, bool names_backup) {
  constexpr int kAttemptsMax = 40;
  for (int attempt = 1;; ++attempt) {
    TRY_LET(Survey survey, survey_or_read_drives(server, local, names_backup));
    if (attempt == kAttemptsMax || std::ranges::none_of(survey, &SurveyedNode::is_opening)) return survey;
    std::this_thread::sleep_for(std::chrono::milliseconds(250));
  }
}

Result<boost::json::object> request_recovery(const Arguments& arguments, const Environment& environment) {
  TRY_LET(const AdminClient server, connect(arguments, environment));
  const std::string& accepted = arguments.text("--accept-loss");
  const bool names_backup = !arguments.text("--backup").empty();
  const bool undoes = arguments.flag("--undo");
  if (undoes && (names_backup || arguments.flag("--finish")))
    return usage("--undo takes neither --backup nor --finish");
  if (arguments.flag("--finish") && (names_backup || !accepted.empty()))
    return usage("--finish takes no plan or backup");
  if (arguments.flag("--finish")) return finish_recovery(server);
  LocalRestore local(arguments, environment);
  TRY_LET(const Survey survey, survey_when_opened(server, local, names_backup));
  const auto has_accepted = [&](const SurveyedNode& node) { return node.plan == accepted && node.state != "failed"; };
  if (!accepted.empty() && std::ranges::any_of(survey, has_accepted)) return follow_recovery(server, accepted, survey);

  const RecoveryPlan::Kind needed = (undoes ? choose_undo(survey) : choose_plan(survey, names_backup)).kind;
  if (undoes && needed == RecoveryPlan::Kind::none) {
    return client_error(Errc::invalid_request,
                        "no node that responds has metadata from before a restore. It is kept only on the node that "
                        "restored the backup, and only until `firn recover --finish`");
  }
  SurveyedBackup backup;
  if (needed == RecoveryPlan::Kind::force) backup = local.fetch().value_or(SurveyedBackup{});
  if (needed == RecoveryPlan::Kind::restore) {
    TRY_LET(backup, local.fetch());
  }
  const RecoveryPlan plan = undoes ? choose_undo(survey) : choose_plan(survey, names_backup, backup);
  const bool has_steps = plan.kind != RecoveryPlan::Kind::none && plan.kind != RecoveryPlan::Kind::wait;
  // A file may be replaced under its name, and the plan then loses something else.
  const std::string restored =
      plan.kind == RecoveryPlan::Kind::restore
          ? fmt::format("{} {}{}", backup.name, backup.log_entries, backup.is_held ? " held" : "")
          : (undoes ? plan_under_way(survey) : "");
  const std::string id = has_steps ? plan_id(plan, survey, restored) : "";
  boost::json::object result{{"nodes", surveyed_rows(survey)},
                             {"plan", id},
                             {"description", describe(plan, survey, backup)},
                             {"plan_under_way", plan_under_way(survey)},
                             {"can_undo", std::ranges::any_of(survey, &SurveyedNode::can_undo)}};
  if (accepted.empty()) return result;
  if (accepted != id) {
    return client_error(Errc::invalid_request,
                        "the plan " + accepted + " is not the current one. Run `firn recover` to see it");
  }
  TRY(begin_plan(server, survey, plan, id, local));
  if (survey.front().responds()) return follow_recovery(server, id, survey);
  return boost::json::object{{"awaits_start", id}};
}

Report render_survey(const boost::json::object& result, const Arguments& arguments) {
  std::string text;
  for (const auto& row : array_at(result, "nodes")) {
    const std::uint64_t number = number_in(row.as_object(), "node");
    text += fmt::format("{} {}.\n", number == 0 ? "The server" : fmt::format("Node {}", number),
                        text_at(row.as_object(), "state"));
  }
  text += fmt::format("\n{}\n", std::string_view(result.at("description").as_string()));
  if (const std::string plan = text_at(result, "plan"); !plan.empty()) {
    const bool names_backup = !arguments.text("--backup").empty();
    return {text +
            fmt::format("\nNothing was changed. To carry out this plan, repeat the command{} with --accept-loss {}\n",
                        names_backup ? " and its --backup" : "", plan)};
  }
  if (const std::string plan = text_at(result, "plan_under_way"); !plan.empty()) {
    text += fmt::format(
        "\nThe recovery {0} is not finished. If it was interrupted, run: firn recover --accept-loss {0}\n"
        "Otherwise end it with: firn recover --finish\n",
        plan);
  }
  if (flag_in(result, "can_undo")) text += "To take the restore back, run: firn recover --undo\n";
  return {text};
}

Report render_followed(const boost::json::object& result, const Arguments& arguments) {
  const std::string head = "The metadata is recovered.\n";
  if (!result.contains("verify")) {
    const boost::json::array drives = array_at(object_at(result, "reconciliation"), "waiting_for_drives");
    return {
        head +
            (drives.empty()
                 ? "Some shards are on no known drive. Start all remaining nodes, including any that joined recently.\n"
                   "If there are none, the leader continues after --rebuild-after, which is 10 minutes by default.\n"
                 : fmt::format("Shards are missing, and the drives {} are out. Start their nodes, on empty "
                               "drives if theirs are lost.\n",
                               format_numbers(drives))) +
            "Then repeat this command.\n",
        ExitCode::failure};
  }
  const Report verified = kVerify.render(object_at(result, "verify"), arguments);
  std::string critical;
  for (const auto& each : array_at(result, "problems")) {
    const boost::json::object& problem = each.as_object();
    if (text_at(problem, "severity") != "critical") continue;
    critical += fmt::format("\nCRITICAL: {}\n{}\n", text_at(problem, "message"), text_at(problem, "remedy"));
  }
  const bool fails = !critical.empty() && verified.exit_code == ExitCode::success;
  return {head + verified.text + critical +
              "\nNothing is deleted by age until you finish. Before that:\n"
              "- Repeat the revocations, legal holds and changes of rules that the recovery may have lost.\n"
              "- Bring back lost writes from each bucket's backup: firn backup restore BUCKET --overwrite\n"
              "- See what would be deleted: firn deletion resume --dry-run\n"
              "- Stop every copy of this store that uses the same tiers.\n"
              "Then run: firn recover --finish\n"
              "After that, delete the objects that `firn verify` lists as unreadable, or upload them again.\n",
          fails ? ExitCode::failure : verified.exit_code};
}

Report render_recovery(const boost::json::object& result, const Arguments& arguments) {
  if (result.contains("nodes")) return render_survey(result, arguments);
  if (result.contains("reconciliation")) return render_followed(result, arguments);
  if (result.contains("awaits_start")) {
    return {"Start firnd within an hour. It restores the backup. Then repeat this command.\n"};
  }
  if (!flag_in(result, "finished")) return {"No recovery is under way.\n"};
  const std::uint64_t removed = number_in(result, "metadata_files_removed");
  return {(removed == 0 ? "" : "Removed " + format_count(removed, "unreadable old metadata file") + " of tables.\n") +
          "The recovery is finished, and deletion has resumed.\n"};
}

}  // namespace

extern const Command kRecover{
    .name = "recover",
    .summary = "Bring back a store that has lost its quorum or its metadata.",
    .options = kRecoverOptions,
    .request = request_recovery,
    .render = render_recovery,
    .details =
        "Without options it changes nothing, and prints one plan with what that loses. Leave firnd running on all "
        "surviving nodes, and run this on one of them with firnd's settings. It can be repeated at any point."};

}  // namespace firn::cli
