#include <fmt/format.h>

#include <algorithm>
#include <string>
#include <utility>

#include "command.h"
#include "firn/base/try.h"
#include "json_fields.h"
#include "remote_credentials.h"
#include "request.h"
#include "target_requests.h"
#include "text.h"

namespace firn::cli {
namespace {

using Kind = Option::Kind;
using boost::json::object;

/// For each bucket. --json has all of them.
constexpr std::size_t kFailuresShown = 5;

constexpr Option kReplicationTargetName{"NAME", Kind::text, "", "The target's name, which is part of its ARN.", true};

constexpr Option kReplicationTargetAddOptions[]{
    kReplicationTargetName,
    {"--url", Kind::text, "URL", "The S3 endpoint of the other store.", true},
    {"--bucket", Kind::text, "BUCKET", "An existing bucket of that store, with versioning enabled.", true},
    {"--region", Kind::text, "REGION", "The bucket's region. The default is us-east-1."},
    {"--bandwidth", Kind::bytes, "BYTES", "Send at most so many bytes a second from each node."},
    {"--credentials-file", Kind::existing_file, "FILE", "Read the variables from this file's NAME=VALUE lines."},
    remote_ca_option("--target-ca-file", "Trust only these PEM certificates for the target."),
    kRoleOption,
    kProxyOption,
    kVirtualHostOption,
    {"--allow-onward-replication", Kind::flag, "", "Accept a bucket whose own replication rules do not lead back."},
    {"--replace", Kind::flag, "", "Replace the settings of an existing target. Its backlog is kept."},
};
constexpr Option kReplicationTargetResyncOptions[]{kReplicationTargetName,
                                                   {"--bucket", Kind::text, "BUCKET", "Only this source bucket."}};
constexpr Option kReplicationTargetNameOptions[]{kReplicationTargetName};

constexpr TargetRoutes kReplicationTargetRoutes{"replication-targets"};

Result<object> replication_target_settings(const Arguments& arguments, const Environment& environment) {
  TRY_LET(object body, remote_store_body(arguments, environment, "the other store's credentials"));
  body["bucket"] = arguments.text("--bucket");
  body["bandwidth"] = arguments.number("--bandwidth");
  body["allow_onward_replication"] = arguments.flag("--allow-onward-replication");
  return body;
}

Report render_replication_target_add(const object& result, const Arguments&) {
  std::string text;
  if (text_at(result, "url").starts_with("http://")) text += "Warning: objects travel to this target without TLS.\n";
  if (const std::string warning = text_at(result, "warning"); !warning.empty()) text += "Warning: " + warning + "\n";
  return {text + fmt::format("Added replication target {}. Use this ARN as the destination bucket of a rule:\n{}\n",
                             text_at(result, "name"), text_at(result, "arn"))};
}

std::string lag_of(const object& bucket) {
  if (flag_in(bucket, "scanning")) {
    return "scanning, " + format_count(number_in(bucket, "scanned_objects"), "object") + " done";
  }
  const auto changes = number_in(bucket, "lag_changes");
  if (changes == 0) return "none";
  return format_count(changes, "change") + ", " + format_duration(number_in(bucket, "lag_seconds"));
}

std::string problems_of(const std::string& target, const object& bucket) {
  const std::string subject = target + ", bucket " + text_at(bucket, "bucket");
  std::string text;
  if (const std::string error = text_at(bucket, "last_error"); !error.empty()) {
    text += fmt::format("{}: stalled: {}\n", subject, error);
  }
  const auto failures = array_at(bucket, "failures");
  for (std::size_t i = 0; i < std::min(failures.size(), kFailuresShown); ++i) {
    const object& failure = failures[i].as_object();
    text += fmt::format("{}: {} (version {}) failed: {}\n", subject, text_at(failure, "key"),
                        text_at(failure, "version_id"), text_at(failure, "error"));
  }
  return text;
}

Report render_replication_target_list(const object& result, const Arguments&) {
  const auto targets = array_at(result, "targets");
  if (targets.empty()) return {"No replication target is configured.\n"};
  Table table({"NAME", "ARN", "URL"});
  Table streams({"BUCKET", "TARGET", "LAG", "FAILED"}, {3});
  std::string problems;
  bool used = false;
  for (const auto& each : targets) {
    const object& target = each.as_object();
    const std::string name = text_at(target, "name");
    table.add({name, text_at(target, "arn"), text_at(target, "url")});
    if (flag_in(target, "missing")) problems += name + ": the target was removed; add it again\n";
    for (const auto& row : array_at(target, "buckets")) {
      const object& bucket = row.as_object();
      streams.add(
          {text_at(bucket, "bucket"), name, lag_of(bucket), std::to_string(array_at(bucket, "failures").size())});
      problems += problems_of(name, bucket);
      used = true;
    }
  }
  return {table.text() + (used ? "\n" + streams.text() : "") + problems};
}

Result<object> request_replication_target_resync(const Arguments& arguments, const Environment& environment) {
  TRY_LET(const std::string path, kReplicationTargetRoutes.path(arguments));
  AdminClient::Parameters parameters;
  if (!arguments.text("--bucket").empty()) parameters.emplace_back("bucket", arguments.text("--bucket"));
  return call(arguments, environment, "POST", path + "/resync", std::move(parameters));
}

Report render_replication_target_resync(const object& result, const Arguments&) {
  return {fmt::format("Started a scan of {}. `firn replication-target list` shows the progress.\n",
                      format_count(array_at(result, "buckets").size(), "bucket"))};
}

Report render_replication_target_remove(const object& result, const Arguments&) {
  return {"Removed replication target " + text_at(result, "name") + ".\n"};
}

}  // namespace

extern const Command kReplicationTargetAdd{
    .name = "replication-target add",
    .summary = "Add a bucket of an S3 store that replication rules can copy to.",
    .options = kReplicationTargetAddOptions,
    .request = request_target_add<kReplicationTargetRoutes, replication_target_settings>,
    .render = render_replication_target_add,
    .details =
        "Set FIRN_REMOTE_ACCESS_KEY and FIRN_REMOTE_SECRET_KEY to the store's credentials, or enter them on the "
        "terminal. The server writes, reads and deletes a probe object first."};

extern const Command kReplicationTargetList{
    .name = "replication-target list",
    .summary = "List the replication targets with their ARNs, and each bucket's lag and failures.",
    .request = request_target_list<kReplicationTargetRoutes>,
    .render = render_replication_target_list};

extern const Command kReplicationTargetResync{
    .name = "replication-target resync",
    .summary = "Copy the current objects that a target lacks.",
    .options = kReplicationTargetResyncOptions,
    .request = request_replication_target_resync,
    .render = render_replication_target_resync,
    .details = "The scan covers all objects that match the rules, also those that are older than the rules."};

extern const Command kReplicationTargetRemove{.name = "replication-target remove",
                                              .summary = "Remove a replication target that no bucket uses.",
                                              .options = kReplicationTargetNameOptions,
                                              .request = request_target_remove<kReplicationTargetRoutes>,
                                              .render = render_replication_target_remove,
                                              .details = "Its credentials are deleted. The replicas stay."};

}  // namespace firn::cli
