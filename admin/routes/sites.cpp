#include <algorithm>
#include <boost/json/array.hpp>
#include <boost/json/object.hpp>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "firn/base/digest.h"
#include "firn/base/try.h"
#include "firn/iceberg/json_shape.h"
#include "firn/iceberg/metadata_file.h"
#include "firn/replication/site_admin.h"
#include "route.h"

namespace firn::server {
namespace {

namespace json = boost::json;
using iceberg::kOptional;
using iceberg::Shape;
using replication::Member;

/// The settings come in the body, because the access log records the query.
Result<json::object> parse_settings(const RouteRequest& request) {
  TRY(replication::check_site_name(request.path.name));
  TRY_LET(json::object body, iceberg::parse_json_object(request.http.body));
  TRY(iceberg::check_shape(body, "request",
                           {{"url", Shape::string, kOptional},
                            {"ca_pem", Shape::string, kOptional},
                            {"buckets", Shape::string_list, kOptional},
                            {"bytes_per_second", Shape::count, kOptional},
                            {"forward", Shape::boolean, kOptional},
                            {"own_name", Shape::string, kOptional},
                            {"own_url", Shape::string, kOptional},
                            {"own_ca_pem", Shape::string, kOptional},
                            {"access_key", Shape::string, kOptional},
                            {"secret_key", Shape::string, kOptional}}));
  return body;
}

std::string text_of(const json::object& body, std::string_view name) {
  return std::string(iceberg::optional_text(body, name).value_or(""));
}

std::string url_of(const json::object& body, std::string_view name) {
  std::string url = text_of(body, name);
  if (url.ends_with('/')) url.pop_back();
  return url;
}

replication::SiteChanges changes_of(const json::object& body) {
  replication::SiteChanges changes;
  if (find_member(body, "url") != nullptr) changes.url = url_of(body, "url");
  if (find_member(body, "ca_pem") != nullptr) changes.ca_pem = text_of(body, "ca_pem");
  if (const auto rate = iceberg::optional_number(body, "bytes_per_second")) {
    changes.bytes_per_second = static_cast<std::uint64_t>(*rate);
  }
  if (const json::value* forward = find_member(body, "forward")) changes.forwards = forward->get_bool();
  if (find_member(body, "buckets") != nullptr) {
    std::vector<std::string>& buckets = changes.buckets.emplace();
    for (const json::value& name : iceberg::items(body, "buckets")) buckets.emplace_back(name.get_string());
    std::ranges::sort(buckets);
    buckets.erase(std::unique(buckets.begin(), buckets.end()), buckets.end());
  }
  return changes;
}

void warn_if_plain(const Member& site, json::array& warnings) {
  if (!site.url.starts_with("http://")) return;
  warnings.emplace_back(site.url +
                        " uses http://, so data travels unencrypted. Use https:// outside a trusted network.");
}

json::object member_json(const Member& site, json::array warnings) {
  return {{"name", site.name},
          {"url", site.url},
          {"all_buckets", site.all_buckets},
          {"buckets", json::array(site.buckets.begin(), site.buckets.end())},
          {"bytes_per_second", site.bytes_per_second},
          {"forward", site.forwards},
          {"warnings", std::move(warnings)}};
}

}  // namespace

Task<json::object> get_site_status(const RouteRequest&, const replication::Services& services) {
  return replication::site_status_json(services);
}

Task<json::object> add_site(const RouteRequest& request, const replication::Services& services) {
  CO_TRY_LET(const json::object body, parse_settings(request));
  const replication::SiteChanges given = changes_of(body);
  if (given.forwards) co_return iceberg::invalid("Add the site first, and then set forward.");
  replication::AddSite add{.site = {.name = request.path.name,
                                    .url = given.url.value_or(""),
                                    .ca_pem = given.ca_pem.value_or(""),
                                    .buckets = given.buckets.value_or(std::vector<std::string>()),
                                    .bytes_per_second = given.bytes_per_second.value_or(0)},
                           .own_name = text_of(body, "own_name"),
                           .own_url = url_of(body, "own_url"),
                           .own_ca_pem = text_of(body, "own_ca_pem"),
                           .access_key = text_of(body, "access_key"),
                           .secret_key = text_of(body, "secret_key")};
  add.site.all_buckets = add.site.buckets.empty();
  CO_TRY_LET(const replication::Membership membership, co_await replication::pair_with(services, add));
  json::array warnings;
  warn_if_plain(add.site, warnings);
  warn_if_plain(membership.own(), warnings);
  const Member* const added = membership.set.find(std::string_view(add.site.name));
  if (added != nullptr && !added->forwards && std::ranges::any_of(membership.set.members, &Member::forwards)) {
    warnings.emplace_back(
        "This set uses forwarding, but the new site does not. Before it joins a load balancer, run: firn site set " +
        add.site.name + " --forward on");
  }
  json::object result = member_json(add.site, std::move(warnings));
  result["own_name"] = membership.own().name;
  co_return result;
}

Task<json::object> change_site(const RouteRequest& request, const replication::Services& services) {
  CO_TRY_LET(const json::object body, parse_settings(request));
  const replication::SiteChanges changes = changes_of(body);
  CO_TRY_LET(const auto changed, co_await replication::change_member(services, request.path.name, changes));
  json::array warnings;
  if (changes.url) warn_if_plain(changed.site, warnings);
  if (!changed.problem.empty()) warnings.emplace_back(changed.problem);
  co_return member_json(changed.site, std::move(warnings));
}

Task<json::object> remove_site(const RouteRequest& request, const replication::Services& services) {
  CO_TRY_LET(const auto membership, co_await replication::require_membership(services.metadata));
  const replication::Detach options{.bucket = request.http.parameter("bucket"),
                                    .force = request.http.parameter("force") == "true"};
  const bool detaches = request.path.name == membership.own().name;
  json::object result{{"name", request.path.name}, {"detached", detaches}};
  if (detaches) {
    CO_TRY_LET(const std::uint64_t kept, co_await replication::detach_site(services, membership, options));
    result["buckets"] = kept;
  } else if (!options.bucket.empty() || options.force) {
    co_return iceberg::invalid("--bucket and --force need this site's own name, {}", membership.own().name);
  } else {
    CO_TRY(co_await replication::remove_member(services, membership, request.path.name));
  }
  co_return result;
}

Task<json::object> join_sites(const RouteRequest& request, const replication::Services& services) {
  CO_TRY_LET(const json::object body, iceberg::parse_json_object(request.http.body));
  CO_TRY(iceberg::check_shape(body, "request", {{"message", Shape::string}}));
  std::string message;
  if (!from_base64(iceberg::text(body, "message"), message)) co_return iceberg::invalid("message must be in base64");
  CO_TRY_LET(const std::string response, co_await replication::accept_pairing(services, message));
  co_return json::object{{"message", to_base64(response)}};
}

}  // namespace firn::server
