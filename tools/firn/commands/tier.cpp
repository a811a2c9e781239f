#include "commands/tier.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <string>
#include <thread>
#include <utility>

#include "command.h"
#include "firn/base/try.h"
#include "json_fields.h"
#include "progress.h"
#include "remote_credentials.h"
#include "request.h"
#include "target_requests.h"
#include "text.h"

namespace firn::cli {
namespace {

using Kind = Option::Kind;
using boost::json::object;

constexpr std::chrono::milliseconds kRecoveryPollMin{20};
constexpr std::chrono::milliseconds kRecoveryPollMax{2'000};

constexpr Option kTierName{"NAME", Kind::text, "", "The tier's name, which is the storage class in lifecycle rules.",
                           true};

constexpr Option kTierAddOptions[]{
    kTierName,
    {"--url", Kind::text, "URL", "The S3 endpoint of the remote store.", true},
    {"--bucket", Kind::text, "BUCKET", "An existing bucket of the remote store.", true},
    {"--prefix", Kind::text, "PREFIX", "Keep the tier's objects below this prefix."},
    {"--region", Kind::text, "REGION", "The bucket's region. The default is us-east-1."},
    {"--storage-class", Kind::text, "CLASS", "The storage class at the remote store, such as GLACIER_IR."},
    {"--credentials-file", Kind::existing_file, "FILE", "Read the variables from this file's NAME=VALUE lines."},
    remote_ca_option("--tier-ca-file", "Trust only these PEM certificates for the remote store."),
    kRoleOption,
    kProxyOption,
    kVirtualHostOption,
    {"--timeout", Kind::number, "SECONDS", "How long a read may stall. The default is 10.", false, 1, 300},
    {"--replace", Kind::flag, "", "Replace the credentials and options of a tier. A new URL must have its objects."},
};
constexpr Option kTierNameOptions[]{kTierName};

constexpr TargetRoutes kTierRoutes{
    "tiers", "ABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-",
    "a tier's name has only upper-case letters, digits, hyphens and underscores, such as COLD"};

std::string location_of(const object& tier) {
  return fmt::format("{}/{}/{}", text_at(tier, "url"), text_at(tier, "bucket"), text_at(tier, "prefix"));
}

Result<object> tier_settings(const Arguments& arguments, const Environment& environment) {
  TRY_LET(object body, remote_store_body(arguments, environment, "the remote store's credentials"));
  body["bucket"] = arguments.text("--bucket");
  body["prefix"] = arguments.text("--prefix");
  body["storage_class"] = arguments.text("--storage-class");
  body["timeout_seconds"] = arguments.number("--timeout");
  return body;
}

Report render_tier_add(const object& result, const Arguments&) {
  return {
      fmt::format("Tier {0} is at {1}. The store verifies uploads by {2}.\n"
                  "To use it, name {0} as the storage class of a lifecycle transition.\n",
                  text_at(result, "name"), location_of(result), text_at(result, "upload_checksum"))};
}

Report render_tier_list(const object& result, const Arguments&) {
  const auto tiers = array_at(result, "tiers");
  if (tiers.empty()) return {"No tier is configured.\n"};
  Table table({"NAME", "LOCATION", "OBJECTS", "STORED", "REFERENCED", "TO DELETE"}, {2, 3, 4, 5});
  std::string warnings;
  for (const auto& each : tiers) {
    const auto& tier = each.as_object();
    const std::string name = text_at(tier, "name");
    table.add({name, location_of(tier), std::to_string(number_in(tier, "objects")),
               format_bytes(number_in(tier, "stored_bytes")), format_bytes(number_in(tier, "referenced_bytes")),
               std::to_string(number_in(tier, "pending_deletions"))});
    if (text_at(tier, "url").empty()) {
      warnings += fmt::format(
          "\nThe settings of tier {0} are sealed under a missing master key. Restore that key, or run: firn tier add "
          "{0} --replace\n",
          name);
    } else if (const std::string problem = text_at(tier, "problem"); !problem.empty()) {
      warnings += "Warning: " + problem + "\n";
    }
    if (!flag_in(tier, "needs_recovery")) continue;
    warnings += fmt::format(
        "Warning: the metadata was restored, or another store has used the tier. Nothing is deleted in {0} until you "
        "run: firn tier recover {0}\n",
        name);
  }
  return {table.text() + warnings};
}

Report render_tier_check(const object& result, const Arguments&) {
  return {fmt::format("Tier {} is healthy: a probe object was written, read, listed and deleted at {}\n",
                      text_at(result, "name"), location_of(result))};
}

Report render_tier_remove(const object& result, const Arguments&) {
  return {"Removed tier " + text_at(result, "name") + ".\n"};
}

std::string recovery_progress(const object& status) {
  return fmt::format("{} read, {} repointed", format_count(number_in(status, "objects_read"), "tier object"),
                     format_count(number_in(status, "versions_repointed"), "version"));
}

Result<object> request_recover(const Arguments& arguments, const Environment& environment) {
  TRY_LET(const std::string tier, kTierRoutes.path(arguments));
  TRY_LET(const AdminClient server, connect(arguments, environment));
  return recover_tier(server, tier);
}

Report render_recover(const object& result, const Arguments&) {
  const std::string text =
      fmt::format("Recovery of tier {}: {}.\n", text_at(result, "name"), recovery_progress(result));
  const std::string failure = text_at(result, "failure");
  if (failure.empty()) return {text};
  return {text + "It did not finish, and must be run again: " + failure + "\n",
          number_in(result, "objects_unreadable") > 0 ? ExitCode::damage_found : ExitCode::failure};
}

}  // namespace

Result<object> recover_tier(const AdminClient& server, const std::string& tier) {
  const std::string path = tier + "/recovery";
  TRY_LET(object status, server.call("POST", path, {}));
  Progress progress(server.terminal(), "Recovering", "The recovery continues on the server.");
  Outage outage(server);
  for (auto pause = kRecoveryPollMin; flag_in(status, "running"); pause = std::min(2 * pause, kRecoveryPollMax)) {
    if (pause == kRecoveryPollMax) progress.log(recovery_progress(status));
    std::this_thread::sleep_for(pause);
    auto next = server.call("GET", path, {});
    if (outage.gives_up(next)) return followed_by(next.error(), "The recovery may continue on the server.");
    if (!next) continue;
    status = *std::move(next);
    progress.update({"Recovering", number_in(status, "objects_read"), 0, "tier objects",
                     format_count(number_in(status, "versions_repointed"), "version") + " repointed"});
  }
  return status;
}

extern const Command kTierAdd{
    .name = "tier add",
    .summary = "Add a bucket of another S3 store as a tier.",
    .options = kTierAddOptions,
    .request = request_target_add<kTierRoutes, tier_settings>,
    .render = render_tier_add,
    .details =
        "Set FIRN_REMOTE_ACCESS_KEY and FIRN_REMOTE_SECRET_KEY to the store's credentials, or enter them on the "
        "terminal. The server first writes, reads, lists and deletes a probe object."};

extern const Command kTierList{.name = "tier list",
                               .summary = "List the tiers and their usage.",
                               .request = request_target_list<kTierRoutes>,
                               .render = render_tier_list};

extern const Command kTierCheck{.name = "tier check",
                                .summary = "Write, read, list and delete a probe object in a tier.",
                                .options = kTierNameOptions,
                                .request = request_target_check<kTierRoutes>,
                                .render = render_tier_check};

extern const Command kTierRemove{.name = "tier remove",
                                 .summary = "Remove an empty tier that no lifecycle rule names.",
                                 .options = kTierNameOptions,
                                 .request = request_target_remove<kTierRoutes>,
                                 .render = render_tier_remove};

extern const Command kTierRecover{
    .name = "tier recover",
    .summary = "After a restore or a rollback, find the versions that had moved to a tier.",
    .options = kTierNameOptions,
    .request = request_recover,
    .render = render_recover,
    .details =
        "Reads the contents lists of the objects that the metadata does not know, and waits for the end. Until then "
        "Firn deletes nothing in the tier. Stop every copy of this store first: the objects that only a copy uses are "
        "deleted afterwards. Exits with 3 if an object is damaged."};

}  // namespace firn::cli
