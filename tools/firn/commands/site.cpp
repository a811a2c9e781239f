#include <fmt/format.h>

#include <boost/json/array.hpp>
#include <boost/json/serialize.hpp>
#include <string>
#include <string_view>
#include <utility>

#include "command.h"
#include "commands/await_data.h"
#include "commands/await_sync.h"
#include "firn/base/try.h"
#include "firn/config/quantities.h"
#include "json_fields.h"
#include "remote_credentials.h"
#include "request.h"
#include "target_requests.h"
#include "text.h"

namespace firn::cli {
namespace {

using Kind = Option::Kind;
using boost::json::object;

constexpr Option kSiteName{"NAME", Kind::text, "", "The site's name.", true};
constexpr Option kBuckets{"--bucket", Kind::texts, "BUCKET", "The site takes only these buckets."};
constexpr Option kBandwidth{"--bandwidth", Kind::text, "BYTES",
                            "The most that the site pulls each second, such as 100MiB. 0 means no limit."};
constexpr Option kSiteCa = remote_ca_option("--site-ca-file", "Trust only these PEM certificates for the site.");

constexpr Option kSiteAddOptions[]{
    kSiteName,
    {"--url", Kind::text, "URL", "The S3 endpoint of the other site.", true},
    {"--own-url", Kind::text, "URL", "This site's S3 endpoint, as the other reaches it. Needed the first time."},
    {"--own-name", Kind::text, "NAME", "This site's name, the first time. The default is site-1."},
    kBuckets,
    kBandwidth,
    kSiteCa,
    {"--own-ca-file", Kind::existing_file, "FILE", "The PEM certificates that other sites trust for this one."},
    kWait,
    kStallTimeout,
};
constexpr Option kSiteSetOptions[]{
    kSiteName,
    {"--url", Kind::text, "URL", "The site's new S3 endpoint."},
    kBuckets,
    {"--all-buckets", Kind::flag, "", "The site takes all buckets, present and future."},
    kBandwidth,
    kSiteCa,
    {"--system-ca", Kind::flag, "", "Trust the system's certificates for the site."},
    {"--forward", Kind::text, "on|off", "The site forwards requests for its replicas to their writers."},
};
constexpr Option kSiteRemoveOptions[]{
    kSiteName,
    {"--bucket", Kind::text, "BUCKET", "With this site's own name: detach only this replica."},
    {"--force", Kind::flag, "", "With this site's own name: detach although the other sites are unreachable."},
};

constexpr TargetRoutes kSiteRoutes{"sites", "abcdefghijklmnopqrstuvwxyz0123456789-",
                                   "a site name has only lower-case letters, digits and hyphens, such as eu-west"};

/// The options that `add` and `set` share, as far as they were given.
Result<object> settings_of(const Arguments& arguments) {
  object body;
  if (const std::string& url = arguments.text("--url"); !url.empty()) body["url"] = url;
  if (const auto& buckets = arguments.list("--bucket"); !buckets.empty()) {
    body["buckets"] = boost::json::array(buckets.begin(), buckets.end());
  }
  if (const std::string& text = arguments.text("--bandwidth"); !text.empty()) {
    const auto rate = config::parse_size(text);
    if (!rate) return usage("--bandwidth takes bytes a second, such as 100MiB");
    body["bytes_per_second"] = *rate;
  }
  TRY(add_authorities(arguments, body));
  return body;
}

std::string describe_site(const object& site) {
  const std::string buckets =
      flag_in(site, "all_buckets") ? "all buckets" : format_count(array_at(site, "buckets").size(), "bucket");
  const std::uint64_t rate = number_in(site, "bytes_per_second");
  std::string text = fmt::format("Site {} at {} takes {}{}.\n", text_at(site, "name"), text_at(site, "url"), buckets,
                                 rate == 0 ? "" : fmt::format(", at up to {}/s", format_bytes(rate)));
  if (flag_in(site, "forward"))
    text +=
        "It forwards requests for its replicas to their writers. For those, its root key works only if the writer has "
        "the same.\n";
  for (const auto& warning : array_at(site, "warnings")) text += "Warning: " + printable(warning.as_string()) + "\n";
  return text;
}

Result<object> request_site_add(const Arguments& arguments, const Environment& environment) {
  TRY_LET(const std::string path, kSiteRoutes.path(arguments));
  TRY_LET(object body, settings_of(arguments));
  TRY(add_authorities(arguments, body, "--own-ca-file", "own_ca_pem"));
  TRY_LET(const AdminClient server, connect(arguments, environment));
  TRY_LET(const Credential given, require_remote_keys({}, environment, "the other site's administrator credential"));
  body["own_name"] = arguments.text("--own-name");
  body["own_url"] = arguments.text("--own-url");
  body["access_key"] = given.access_key;
  body["secret_key"] = given.secret_key;
  TRY_LET(object added, server.call("PUT", path, {}, boost::json::serialize(body)));
  if (!arguments.flag("--wait")) return added;
  const auto synced = await_sync(server, arguments, arguments.text("NAME"), {});
  if (!synced) return followed_by(synced.error(), "The site was added.");
  return added;
}

Report render_site_add(const object& result, const Arguments& arguments) {
  const char* const next =
      arguments.flag("--wait") ? "The first sync is finished." : "To follow the first sync, run: firn site status";
  return {describe_site(result) + fmt::format("This site is {}. {}\n", text_at(result, "own_name"), next)};
}

Result<object> request_site_set(const Arguments& arguments, const Environment& environment) {
  TRY_LET(const std::string path, kSiteRoutes.path(arguments));
  TRY_LET(object body, settings_of(arguments));
  if (arguments.flag("--all-buckets") && !body.emplace("buckets", boost::json::array()).second) {
    return usage("give either --bucket or --all-buckets");
  }
  if (arguments.flag("--system-ca") && !body.emplace("ca_pem", "").second) {
    return usage("give either --remote-ca-file or --system-ca");
  }
  if (const std::string& forward = arguments.text("--forward"); !forward.empty()) {
    if (forward != "on" && forward != "off") return usage("--forward takes on or off");
    body["forward"] = forward == "on";
  }
  if (body.empty()) return usage("give at least one setting; see firn site set --help");
  TRY_LET(const AdminClient server, connect(arguments, environment));
  return server.call("POST", path, {}, boost::json::serialize(body));
}

Report render_set(const object& result, const Arguments&) { return {describe_site(result)}; }

Result<object> request_site_remove(const Arguments& arguments, const Environment& environment) {
  TRY_LET(const std::string path, kSiteRoutes.path(arguments));
  AdminClient::Parameters parameters;
  if (const std::string& bucket = arguments.text("--bucket"); !bucket.empty())
    parameters.emplace_back("bucket", bucket);
  if (arguments.flag("--force")) parameters.emplace_back("force", "true");
  return call(arguments, environment, "DELETE", path, std::move(parameters));
}

Report render_site_remove(const object& result, const Arguments&) {
  if (flag_in(result, "detached")) {
    return {
        fmt::format("Detached {}: now writable, and no longer replicated. Take this site out of any load balancer that "
                    "it shares with the others.\n",
                    format_count(number_in(result, "buckets"), "bucket"))};
  }
  return {
      fmt::format("Removed site {0}. It keeps its replicas, read-only. To make them writable, run there: "
                  "firn site remove {0}\n",
                  text_at(result, "name"))};
}

}  // namespace

extern const Command kSiteAdd{
    .name = "site add",
    .summary = "Replicate this site's buckets to another Firn site.",
    .options = kSiteAddOptions,
    .request = request_site_add,
    .render = render_site_add,
    .details =
        "Run it at the site that has the data. Set FIRN_REMOTE_ACCESS_KEY and FIRN_REMOTE_SECRET_KEY to the other "
        "site's administrator credential, or enter it on the terminal. It is used once and not stored. Without "
        "--bucket the site takes all buckets, present and future."};

extern const Command kSiteSet{
    .name = "site set",
    .summary = "Change the URL, certificates, bandwidth or buckets of a site.",
    .options = kSiteSetOptions,
    .request = request_site_set,
    .render = render_set,
    .details = "The other sites learn of the change within seconds. --bucket replaces the site's whole list."};

extern const Command kSiteRemove{
    .name = "site remove",
    .summary = "Remove a site from the set, or detach this one.",
    .options = kSiteRemoveOptions,
    .request = request_site_remove,
    .render = render_site_remove,
    .details =
        "The site may be unreachable, but it must not be the writer of a replicated bucket. It keeps its replicas, "
        "read-only. Run the command there with its own name to make them ordinary buckets."};

}  // namespace firn::cli
