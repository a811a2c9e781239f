#include <fmt/format.h>

#include <algorithm>
#include <boost/json/array.hpp>
#include <boost/json/object.hpp>
#include <functional>
#include <string>
#include <string_view>
#include <utility>

#include "firn/base/try.h"
#include "firn/iceberg/json_shape.h"
#include "firn/iceberg/metadata_file.h"
#include "firn/lifecycle/rules.h"
#include "firn/metadata/client.h"
#include "firn/tiers/mover.h"
#include "firn/tiers/remote_tiers.h"
#include "firn/tiers/tier_settings.h"
#include "health/monitor.h"
#include "route.h"
#include "s3_options.h"

namespace firn::server {
namespace {

namespace json = boost::json;
using iceberg::kOptional;
using iceberg::Shape;

constexpr std::size_t kBucketsPerPage = 1000;

json::object tier_json(const tiers::Tier& tier) {
  const tiers::TierSettings& settings = tier.record.settings;
  return with_s3_options({{"name", tier.name},
                          {"url", settings.url},
                          {"bucket", settings.bucket},
                          {"prefix", settings.prefix},
                          {"region", settings.region},
                          {"storage_class", settings.storage_class},
                          {"timeout_seconds", settings.timeout_seconds},
                          {"custom_ca", !settings.ca_pem.empty()},
                          {"upload_checksum", tier.record.checksum == tiers::UploadChecksum::crc32c ? "CRC32C" : "MD5"},
                          {"added_unix_ms", tier.record.added_ms}},
                         settings.options);
}

Result<tiers::TierSettings> tier_settings_of(const json::object& body) {
  TRY_LET(const S3Access access, s3_access_of(body));
  TRY(iceberg::check_shape(body, "request",
                           {{"bucket", Shape::string},
                            {"prefix", Shape::string, kOptional},
                            {"storage_class", Shape::string, kOptional},
                            {"timeout_seconds", Shape::int32, kOptional},
                            {"replace", Shape::boolean, kOptional}}));
  const auto member = [&body](std::string_view name) {
    return std::string(iceberg::optional_text(body, name).value_or(""));
  };
  return tiers::TierSettings{
      .url = access.url,
      .bucket = member("bucket"),
      .prefix = member("prefix"),
      .region = access.region,
      .access_key = access.access_key,
      .secret_key = access.secret_key,
      .ca_pem = access.ca_pem,
      .storage_class = member("storage_class"),
      .timeout_seconds = static_cast<std::uint32_t>(iceberg::optional_number(body, "timeout_seconds").value_or(0)),
      .options = access.options};
}

bool names_tier(const lifecycle::Rule& rule, const std::string& tier) {
  const auto moves_there = [&tier](const lifecycle::Transition& transition) { return transition.tier == tier; };
  return std::ranges::any_of(rule.transitions, moves_there) ||
         std::ranges::any_of(rule.noncurrent_transitions, moves_there);
}

Task<> check_bucket_rules(metadata::Client& metadata, const metadata::Bucket& bucket, const std::string& tier) {
  const auto stored = co_await lifecycle::read_rules(metadata, bucket.id);
  if (stored.code() == Errc::no_such_bucket) co_return Unit{};
  if (!stored) co_return stored.error();
  if (!*stored) co_return Unit{};
  for (const lifecycle::Rule& rule : (*stored)->rules.rules) {
    if (!names_tier(rule, tier)) continue;
    co_return client_error(Errc::invalid_request,
                           fmt::format("Lifecycle rule \"{}\" of bucket {} names tier {}. Remove the rule first.",
                                       rule.id, bucket.name, tier));
  }
  co_return Unit{};
}

Task<> check_no_rule_names(metadata::Client& metadata, const std::string& tier) {
  const std::string any_prefix;
  for (std::string after;;) {
    CO_TRY_LET(const auto buckets, co_await metadata.list_buckets(after, any_prefix, kBucketsPerPage));
    if (buckets.empty()) co_return Unit{};
    for (const metadata::Bucket& bucket : buckets) CO_TRY(co_await check_bucket_rules(metadata, bucket, tier));
    after = buckets.back().name;
  }
}

}  // namespace

Task<json::object> list_tiers(tiers::RemoteTiers& remotes, tiers::Mover& mover, health::Monitor& health) {
  CO_TRY_LET(const auto all, co_await remotes.tiers());
  if (!all.empty()) co_await health.await_checks(health.refresh());
  json::array rows;
  for (const tiers::Tier& tier : all) {
    CO_TRY_LET(const tiers::TierUsage usage, co_await mover.usage(tier.name));
    json::object row = tier_json(tier);
    row["objects"] = usage.objects;
    row["stored_bytes"] = usage.stored_bytes;
    row["referenced_bytes"] = usage.referenced_bytes;
    row["pending_deletions"] = usage.pending_deletions;
    row["needs_recovery"] = usage.needs_recovery;
    const std::string outage = health.message_of("tier_unavailable", tier.name);
    row["problem"] = outage.empty() ? health.message_of("tier_damaged", tier.name) : outage;
    rows.push_back(std::move(row));
  }
  co_return json::object{{"tiers", std::move(rows)}};
}

/// The settings come in the body, because the access log records the query.
Task<json::object> add_tier(const RouteRequest& request, tiers::RemoteTiers& remotes, tiers::Mover& mover) {
  CO_TRY_LET(const json::object body, iceberg::parse_json_object(request.http.body));
  CO_TRY_LET(const tiers::TierSettings settings, tier_settings_of(body));
  const std::string& name = request.path.name;
  const std::function<Task<>()> admit = [&mover, &name] { return mover.admit(name); };
  const bool replace = iceberg::flag(body, "replace");
  CO_TRY_LET(const tiers::Tier added,
             as_bad_request(co_await remotes.add(name, settings, replace, admit), Errc::revision_mismatch));
  co_return tier_json(added);
}

Task<json::object> remove_tier(const RouteRequest& request, tiers::RemoteTiers& remotes, tiers::Mover& mover,
                               metadata::Client& metadata) {
  const std::string& name = request.path.name;
  CO_TRY(as_bad_request(co_await remotes.find(name)));
  CO_TRY(co_await check_no_rule_names(metadata, name));
  CO_TRY(co_await mover.retire(name));
  if (const auto erased = co_await remotes.erase(name); !erased) {
    co_return client_error(erased.error().code,
                           fmt::format("Tier {} is closed for transitions, but may still exist: {}. Repeat the "
                                       "removal, or reopen it with `firn tier add --replace`.",
                                       name, describe_failure(erased.error())));
  }
  co_return json::object{{"name", name}};
}

Task<json::object> check_tier(const RouteRequest& request, tiers::RemoteTiers& remotes) {
  CO_TRY_LET(const tiers::Tier tier, as_bad_request(co_await remotes.check(request.path.name)));
  co_return tier_json(tier);
}

Task<json::object> get_tier_recovery(const RouteRequest& request, tiers::Mover& mover) {
  CO_TRY_LET(const tiers::RecoveryStatus status, as_bad_request(co_await mover.recovery_status(request.path.name)));
  co_return json::object{{"name", request.path.name},
                         {"running", status.running},
                         {"objects_read", status.objects_read},
                         {"versions_repointed", status.versions_repointed},
                         {"objects_unreadable", status.objects_unreadable},
                         {"failure", status.failure}};
}

Task<json::object> start_tier_recovery(const RouteRequest& request, tiers::Mover& mover) {
  CO_TRY(as_bad_request(co_await mover.begin_recovery(request.path.name)));
  co_return co_await get_tier_recovery(request, mover);
}

}  // namespace firn::server
