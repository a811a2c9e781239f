#include <fmt/format.h>

#include <algorithm>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "firn/base/time_formats.h"
#include "firn/base/try.h"
#include "firn/lifecycle/rules.h"
#include "firn/objects/store.h"
#include "server/firn_api.h"
#include "server/settings.h"

// `mc admin replicate`. Sites are identified by their names, because a site does not know the others' deployment ids.

namespace firn::minio_admin {
namespace {

using identity::EntityKind;

bool has_sites(const json::value& status) { return rows_in(status, "sites").size() > 1 && !flag_in(status, "removed"); }

json::object pairing_json(const SiteRequest& own, const SiteRequest& other, bool first) {
  json::object body{
      {"url", other.url}, {"access_key", other.credentials.access_key}, {"secret_key", other.credentials.secret_key}};
  if (first) {
    body["own_name"] = own.name;
    body["own_url"] = own.url;
  }
  return body;
}

/// Whether the site is in the set already. Adding it again would reset its bucket list, bandwidth and certificates.
Result<bool> is_member(const json::value& status, const SiteRequest& site) {
  const json::value* member = find_row(rows_in(status, "sites"), "name", site.name);
  if (member == nullptr) member = find_row(rows_in(status, "sites"), "url", site.url);
  if (member == nullptr) return false;
  const std::string name(text_in(*member, "name")), url(text_in(*member, "url"));
  if (url != site.url) return invalid(fmt::format("The site {} has the URL {}. Use 'firn site set'.", name, url));
  if (flag_in(*member, "reachable")) return true;
  return invalid(
      fmt::format("The site {} is in the set, but unreachable. Use 'firn site status', and 'firn site add' "
                  "to finish an interrupted addition.",
                  name));
}

Error not_added(Error failure, const std::string& site, const std::vector<std::string>& added) {
  const std::string done = added.empty() ? "" : "Added " + join_names(added) + ". ";
  const std::string reason = failure.message.empty() ? std::string(to_string(failure.code)) : failure.message;
  failure.message = fmt::format("{}Cannot add {}: {}", done, site, reason);
  return failure;
}

json::object added_json(const std::vector<std::string>& added, const std::vector<std::string>& warnings) {
  std::string text = added.empty() ? "All sites were in the set already." : "Added " + join_names(added) + ".";
  text +=
      "\nUnlike on MinIO, each bucket has one writer, and the other sites are read-only. 'firn site status' names "
      "the writer, and 'firn site switchover' changes it. Lifecycle rules are always replicated.";
  for (const std::string& warning : warnings) text += "\nWarning: " + warning;
  return {{"success", true}, {"status", text}};
}

json::object peer_json(const json::value& site) {
  return {{"name", text_in(site, "name")},
          {"endpoint", text_in(site, "url")},
          {"sync", "disable"},
          {"replicate-ilm-expiry", true}};
}

/// MinIO's members that say whether a site has an item, and whether its copy differs.
struct Flags {
  std::string_view present, mismatch;
};

/// By site. Null if the item is in sync, which means that every site has it and is known to be up to date.
template <class StateAt>
json::value differences(const json::value& status, Flags flags, const StateAt& state_at) {
  json::object by_site;
  bool in_sync = true;
  for (const json::value& site : rows_in(status, "sites")) {
    const std::string name(text_in(site, "name")), state = state_at(name);
    const bool present = !state.empty() && state != "separate", current = state == "in_sync" || state == "manager";
    by_site[name] = json::object{{flags.present, present}, {flags.mismatch, present && !current}};
    in_sync = in_sync && current;
  }
  return in_sync ? json::value() : json::value(std::move(by_site));
}

std::string state_in(const json::array& rows, const std::string& site) {
  const json::value* const row = find_row(rows, "site", site);
  return row != nullptr ? std::string(text_in(*row, "state")) : std::string();
}

/// `bucket` is a row of "buckets", or of "not_replicated" for one that only this site has.
json::value bucket_differences(const json::value& status, const json::value& bucket, Flags flags) {
  const std::string_view writer =
      bucket.as_object().contains("writer") ? text_in(bucket, "writer") : text_in(status, "site");
  return differences(status, flags, [&](const std::string& site) {
    return site == writer ? std::string("in_sync") : state_in(rows_in(bucket, "replicas"), site);
  });
}

std::vector<const json::value*> buckets_of(const json::value& status) {
  std::vector<const json::value*> buckets;
  for (const json::value& bucket : rows_in(status, "buckets")) buckets.push_back(&bucket);
  for (const json::value& bucket : rows_in(status, "not_replicated")) {
    if (find_row(rows_in(status, "buckets"), "name", text_in(bucket, "name")) == nullptr) buckets.push_back(&bucket);
  }
  return buckets;
}

void add_buckets(json::object& result, const json::value& status) {
  const auto buckets = buckets_of(status);
  json::object stats;
  for (const json::value* bucket : buckets) {
    json::value found = bucket_differences(status, *bucket, {"HasBucket", "ReplicationCfgMismatch"});
    if (!found.is_null()) stats[text_in(*bucket, "name")] = std::move(found);
  }
  result["MaxBuckets"] = buckets.size();
  result["BucketStats"] = std::move(stats);
}

/// Firn knows only whether a site has all changes of the identities. If one does not, none of them counts as in sync.
void add_identities(json::object& result, const Call& call, const json::value& status, const identity::View& view) {
  const auto add = [&](std::string_view count, std::string_view list, Flags flags, const auto& items) {
    const json::value found = differences(
        status, flags, [&](const std::string& site) { return state_in(rows_in(status, "identities"), site); });
    result[count] = items.size();
    json::object& stats = result[list].emplace_object();
    if (found.is_null()) return;
    for (const auto* item : items) stats[item->name] = found;
  };
  if (call.parameter("users") == "true") {
    add("MaxUsers", "UserStats", {"HasUser", "UserInfoMismatch"}, view.entities(EntityKind::user, the_account()));
  }
  if (call.parameter("groups") == "true") {
    add("MaxGroups", "GroupStats", {"HasGroup", "GroupDescMismatch"}, view.entities(EntityKind::group, the_account()));
  }
  if (call.parameter("policies") == "true") {
    auto policies = view.policies(the_account());
    std::erase_if(policies, [&view](const auto* policy) { return find_policy(view, policy->name) != policy; });
    add("MaxPolicies", "PolicyStats", {"HasPolicy", "PolicyMismatch"}, policies);
  }
}

bool expires(const lifecycle::Rule& rule) {
  return rule.expiration_days || rule.expiration_date_ms || rule.expired_delete_marker.value_or(false) ||
         rule.noncurrent_expiration_days;
}

/// A rule is in sync if its bucket is.
Task<> add_expiry_rules(json::object& result, const json::value& status, metadata::Client& metadata) {
  json::object stats;
  std::uint64_t count = 0;
  const Flags flags{"HasILMExpiryRules", "ILMExpiryRuleMismatch"};
  for (const json::value* row : buckets_of(status)) {
    const std::string name(text_in(*row, "name"));
    const auto bucket = co_await metadata.find_bucket(name);
    if (bucket.code() == Errc::no_such_bucket) continue;
    if (!bucket) co_return bucket.error();
    CO_TRY_LET(const auto stored, co_await lifecycle::read_rules(metadata, bucket->id));
    if (!stored) continue;
    const json::value found = bucket_differences(status, *row, flags);
    for (const lifecycle::Rule& rule : stored->rules.rules) {
      if (!expires(rule)) continue;
      ++count;
      if (!found.is_null()) stats[name + "/" + rule.id] = found;
    }
  }
  result["MaxILMExpiryRules"] = count;
  result["ILMExpiryStats"] = std::move(stats);
  co_return Unit{};
}

/// The links to the other sites, and the backlog of all replicas, as far as this site knows it.
json::object metrics_json(const json::value& status) {
  json::object links;
  for (const json::value& site : rows_in(status, "sites")) {
    if (text_in(site, "name") == text_in(status, "site")) continue;
    json::object link{{"endpoint", text_in(site, "url")}, {"isOnline", flag_in(site, "reachable")}};
    const auto contact = static_cast<UnixMs>(number_in(site, "last_contact_unix_ms"));
    if (contact != 0) link["lastOnline"] = iso8601_seconds(contact);
    links[text_in(site, "name")] = std::move(link);
  }
  std::uint64_t changes = 0, bytes = 0;
  for (const json::value& bucket : rows_in(status, "buckets")) {
    for (const json::value& replica : rows_in(bucket, "replicas")) {
      const json::value* last = replica.as_object().if_contains("backlog");
      if (last == nullptr) last = replica.as_object().if_contains("last_known_lag");
      changes += last != nullptr ? number_in(*last, "changes") : number_in(replica, "lag_changes");
      bytes += last != nullptr ? number_in(*last, "bytes") : number_in(replica, "lag_bytes");
    }
  }
  json::object metrics;
  metrics["replMetrics"] = std::move(links);
  metrics["queued"].emplace_object()["curr"] = json::object{{"count", changes}, {"bytes", bytes}};
  return metrics;
}

}  // namespace

// mc sends the request to the first site of the list.
Task<json::value> add_sites(const Call& call, const Backend& backend) {
  CO_TRY_LET(const std::vector<SiteRequest> sites, read_sites(call.list));
  CO_TRY_LET(const json::value status, co_await ask_firn(call, backend, "GET", "sites"));
  std::vector<std::string> added, warnings;
  for (auto site = sites.begin() + 1; site != sites.end(); ++site) {
    const Result<bool> member = is_member(status, *site);
    if (!member) co_return not_added(member.error(), site->name, added);
    if (*member) continue;
    json::object body = pairing_json(sites.front(), *site, added.empty() && rows_in(status, "sites").empty());
    const auto paired = co_await ask_firn(call, backend, "PUT", "sites/" + segment(site->name), std::move(body));
    if (!paired) co_return not_added(paired.error(), site->name, added);
    added.push_back(site->name);
    for (const json::value& warning : rows_in(*paired, "warnings")) {
      std::string text(warning.as_string());
      if (std::ranges::count(warnings, text) == 0) warnings.push_back(std::move(text));
    }
  }
  co_return json::value(added_json(added, warnings));
}

Task<json::value> sites_info(const Call& call, const Backend& backend) {
  CO_TRY_LET(const json::value status, co_await ask_firn(call, backend, "GET", "sites"));
  json::object info;
  info["enabled"] = has_sites(status);
  if (has_sites(status)) {
    info["name"] = text_in(status, "site");
    json::array& peers = info["sites"].emplace_array();
    for (const json::value& site : rows_in(status, "sites")) peers.push_back(peer_json(site));
  }
  co_return json::value(std::move(info));
}

Task<json::value> sites_status(const Call& call, const Backend& backend) {
  if (!call.parameter("entity").empty()) {
    co_return client_error(Errc::not_implemented,
                           "Firn does not compare single settings or identities. Use 'firn site verify'.");
  }
  CO_TRY_LET(const json::value status, co_await ask_firn(call, backend, "GET", "sites"));
  json::object result;
  result["Enabled"] = has_sites(status);
  if (!has_sites(status)) co_return json::value(std::move(result));
  json::object peers;
  for (const json::value& site : rows_in(status, "sites")) peers[text_in(site, "name")] = peer_json(site);
  result["Sites"] = std::move(peers);
  if (call.parameter("buckets") == "true") add_buckets(result, status);
  if (call.parameter("metrics") == "true") result["Metrics"] = metrics_json(status);
  if (call.parameter("ilm-expiry-rules") == "true") {
    CO_TRY(co_await add_expiry_rules(result, status, backend.store.metadata()));
  }
  CO_TRY_LET(const identity::SnapshotPtr snapshot, co_await backend.directory.current());
  add_identities(result, call, status, *snapshot);
  co_return json::value(std::move(result));
}

}  // namespace firn::minio_admin
