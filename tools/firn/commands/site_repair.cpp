#include <fmt/format.h>

#include <string>

#include "command.h"
#include "commands/await_data.h"
#include "commands/await_sync.h"
#include "firn/base/try.h"
#include "json_fields.h"
#include "request.h"

namespace firn::cli {
namespace {

using boost::json::object;

constexpr Option kRepairBucket{"--bucket", Option::Kind::text, "BUCKET", "A bucket that is a replica at this site.",
                               true};
constexpr Option kSiteResyncOptions[]{
    kRepairBucket,
    {"--refetch", Option::Kind::flag, "", "Transfer all bytes again. Use it when the replica's bytes are damaged."},
    kWait,
    kStallTimeout,
};
constexpr Option kSkipOptions[]{kRepairBucket};
constexpr Option kBlockOptions[]{
    {"--key", Option::Kind::text, "ACCESS_KEY", "The access key.", true},
    {"--undo", Option::Kind::flag, "", "End the block."},
};

Result<object> request_site_resync(const Arguments& arguments, const Environment& environment) {
  TRY_LET(const AdminClient server, connect(arguments, environment));
  const std::string& bucket = arguments.text("--bucket");
  auto started = server.call("POST", "site/resync",
                             {{"bucket", bucket}, {"refetch", arguments.flag("--refetch") ? "true" : "false"}});
  if (started && arguments.flag("--wait")) TRY(await_sync(server, arguments, {}, bucket));
  return started;
}

Report render_site_resync(const object& result, const Arguments& arguments) {
  const std::string bucket = text_at(result, "bucket");
  const std::string subject = fmt::format("bucket {} from site {}", bucket, text_at(result, "source"));
  std::string text = arguments.flag("--wait")
                         ? fmt::format("Finished the resync of {}.\n", subject)
                         : fmt::format("Started a resync of {}. To follow it, run: firn site status\n", subject);
  if (flag_in(result, "keeps_own_changes")) {
    text += fmt::format("Versions that only this site has will be kept in a bucket {}-returned-N.\n", bucket);
  }
  return {text};
}

Result<object> request_skip(const Arguments& arguments, const Environment& environment) {
  return call(arguments, environment, "POST", "site/skip", {{"bucket", arguments.text("--bucket")}});
}

Report render_skip(const object& result, const Arguments&) {
  return {fmt::format("Bucket {} continues without version {} of {}. The status counts that version as a hole.\n",
                      text_at(result, "bucket"), text_at(result, "version_id"), text_at(result, "key"))};
}

Result<object> request_block(const Arguments& arguments, const Environment& environment) {
  return call(arguments, environment, "POST", "site/block",
              {{"key", arguments.text("--key")}, {"undo", arguments.flag("--undo") ? "true" : "false"}});
}

Report render_block(const object& result, const Arguments&) {
  const std::string key = text_at(result, "key");
  if (!flag_in(result, "blocked")) return {fmt::format("This site no longer blocks the access key {}.\n", key)};
  return {fmt::format("The access key {} is blocked at this site only. Revoke it at the home site too.\n", key)};
}

}  // namespace

extern const Command kSiteResync{
    .name = "site resync",
    .summary = "Rebuild this site's replica of a bucket from the writer.",
    .options = kSiteResyncOptions,
    .request = request_site_resync,
    .render = render_site_resync,
    .details =
        "Run it at the replica. Clients read the old state until the resync has finished. Bytes that the replica "
        "already has are not transferred. If the replica has diverged, its own changes are kept in a separate bucket."};

extern const Command kSiteSkip{
    .name = "site skip",
    .summary = "Let a replica continue without a version that the writer cannot read.",
    .options = kSkipOptions,
    .request = request_skip,
    .render = render_skip,
    .details =
        "Run it at the replica. It skips only the version that the status names. A table that needs this version "
        "does not open at the replica."};

extern const Command kSiteBlock{
    .name = "site block",
    .summary = "Block an access key and its sessions at this site only.",
    .options = kBlockOptions,
    .request = request_block,
    .render = render_block,
    .details = "Use it at a site that cannot reach the home site, and so does not learn of a revocation."};

}  // namespace firn::cli
