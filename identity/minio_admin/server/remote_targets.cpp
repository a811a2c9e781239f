#include <fmt/format.h>

#include <algorithm>
#include <boost/algorithm/string/predicate.hpp>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "firn/base/digest.h"
#include "firn/base/random_bytes.h"
#include "firn/base/try.h"
#include "firn/objects/store.h"
#include "firn/push/configuration.h"
#include "server/firn_api.h"
#include "server/settings.h"

// `mc replicate`. A target of MinIO belongs to one source bucket, and one of Firn to the installation. The names of the
// targets that mc adds therefore have a prefix for their bucket, and mc changes and removes no others.

namespace firn::minio_admin {
namespace {

using NamedTarget = push::TargetsByName::value_type;

std::string arn_of(const std::string& name, const std::string& bucket) {
  return "arn:minio:replication::" + name + ":" + bucket;
}

std::string target_path(const std::string& name) { return "replication-targets/" + segment(name); }

/// The source bucket of a request, and the targets of the installation.
struct Source {
  std::string bucket;
  std::string prefix;
  push::Configuration configuration;
  push::TargetsByName targets;

  bool owns(const NamedTarget& target) const { return target.first.starts_with(prefix); }
  bool has_rule_for(const std::string& name) const {
    return std::ranges::count(configuration.rules, name, &push::Rule::target) > 0;
  }
  /// Errc::invalid_argument.
  Result<const NamedTarget*> find(const std::string& arn) const {
    const auto rule = std::ranges::find(configuration.rules, arn, &push::Rule::arn);
    for (const NamedTarget& each : targets) {
      if (rule != configuration.rules.end() && rule->target == each.first) return &each;
      if (arn == arn_of(each.first, each.second.bucket) || arn == push::format_arn(each.first, each.second)) {
        return &each;
      }
    }
    return invalid("No target has the ARN " + arn + ". 'firn replication-target list' shows the targets.");
  }
};

Task<Source> read_source(const Call& call, const Backend& backend) {
  metadata::Client& metadata = backend.store.metadata();
  Source source;
  source.bucket = call.parameter("bucket");
  source.bucket.erase(std::min(source.bucket.find('/'), source.bucket.size()));  // mc sends the path as it was typed.
  CO_TRY_LET(const auto bucket, co_await metadata.find_bucket(source.bucket));
  const std::string digest = to_hex(sha256(as_bytes(source.bucket)));
  source.prefix = fmt::format("mc-{:.16}-", digest);
  CO_TRY_LET(auto stored, co_await push::read_configuration(metadata, bucket.id));
  source.configuration = std::move(stored.configuration);
  CO_TRY_LET(source.targets, co_await push::read_targets(metadata));
  co_return source;
}

/// The target that the request replaces, or null. Each `mc replicate add` sends its target again.
Result<const NamedTarget*> replaced_by(const Call& call, const TargetRequest& wanted, const Source& source) {
  if (call.parameter("update") != "true") {
    const auto same = std::ranges::find_if(source.targets, [&](const NamedTarget& each) {
      return source.owns(each) && boost::iequals(each.second.url, wanted.url) && each.second.bucket == wanted.bucket;
    });
    return same == source.targets.end() ? nullptr : &*same;
  }
  if (call.parameter("proxy") == "true" && !flag_at(call.body, "disableProxy").value_or(false)) {
    return client_error(Errc::not_implemented, "Firn does not proxy reads. See 'firn replication-target add --help'.");
  }
  TRY_LET(const NamedTarget* target, source.find(wanted.arn));
  if (source.owns(*target)) return target;
  return invalid("Other buckets may share the target " + target->first +
                 ". Use 'firn replication-target add --replace'.");
}

/// Keeps the settings that the request does not give.
json::object target_settings_json(const Call& call, const TargetRequest& wanted, const push::Target& old) {
  const bool limits = wanted.bytes_per_second != 0 || call.parameter("bandwidth") == "true";
  return {{"url", wanted.url},
          {"bucket", wanted.bucket},
          {"region", wanted.region.empty() ? old.region : wanted.region},
          {"access_key", wanted.credentials.access_key},
          {"secret_key", wanted.credentials.secret_key},
          {"ca_pem", old.ca_pem},
          {"bandwidth", limits ? wanted.bytes_per_second : old.bytes_per_second},
          {"allow_onward_replication", old.allow_onward},
          {"replace", true}};
}

/// `listed` is the target in Firn's list. mc needs the member "credentials".
json::object target_json(const Source& source, const json::value& listed, const std::string& arn) {
  const std::string url(text_in(listed, "url"));
  const json::value* const stream = find_row(rows_in(listed, "buckets"), "bucket", source.bucket);
  return {{"sourcebucket", source.bucket},
          {"arn", arn},
          {"type", "replication"},
          {"endpoint", url.substr(url.find("://") + 3)},
          {"secure", url.starts_with("https:")},
          {"targetbucket", text_in(listed, "bucket")},
          {"region", text_in(listed, "region")},
          {"bandwidthlimit", number_in(listed, "bandwidth")},
          {"credentials", json::object()},
          {"api", "s3v4"},
          {"path", "on"},
          {"disableProxy", true},
          {"isOnline", stream != nullptr && text_in(*stream, "last_error").empty()}};
}

/// mc finds a rule's target by the ARN as the rule has it.
json::array targets_json(const Source& source, const json::value& listed) {
  json::array rows;
  for (const json::value& target : rows_in(listed, "targets")) {
    if (flag_in(target, "missing")) continue;
    const std::string name(text_in(target, "name"));
    std::set<std::string> arns;
    if (name.starts_with(source.prefix)) arns.insert(arn_of(name, std::string(text_in(target, "bucket"))));
    for (const push::Rule& rule : source.configuration.rules) {
      if (rule.target == name) arns.insert(rule.arn);
    }
    for (const std::string& arn : arns) rows.push_back(target_json(source, target, arn));
  }
  return rows;
}

/// Without the errors: mc takes the member "error" for the failure of its request.
json::array failures_json(const std::string& bucket, const json::value& listed) {
  json::array rows;
  for (const json::value& target : rows_in(listed, "targets")) {
    const json::value* const stream = find_row(rows_in(target, "buckets"), "bucket", bucket);
    if (stream == nullptr) continue;
    for (const json::value& failure : rows_in(*stream, "failures")) {
      rows.push_back(json::object{
          {"bucket", bucket}, {"object", text_in(failure, "key")}, {"versionId", text_in(failure, "version_id")}});
    }
  }
  return rows;
}

}  // namespace

Task<json::value> set_remote_target(const Call& call, const Backend& backend) {
  CO_TRY_LET(const TargetRequest wanted, read_target(call.body));
  CO_TRY_LET(const Source source, co_await read_source(call, backend));
  CO_TRY_LET(const NamedTarget* old, replaced_by(call, wanted, source));
  const std::string name = old != nullptr ? old->first : source.prefix + to_string(random_uuid()).substr(0, 8);
  json::object settings = target_settings_json(call, wanted, old != nullptr ? old->second : push::Target());
  CO_TRY(co_await ask_firn(call, backend, "PUT", target_path(name), std::move(settings)));
  co_return json::value(arn_of(name, wanted.bucket));
}

Task<json::value> list_remote_targets(const Call& call, const Backend& backend) {
  const std::string type = call.parameter("type");
  CO_TRY_LET(const Source source, co_await read_source(call, backend));
  if (!type.empty() && type != "replication") co_return json::value(json::array());
  CO_TRY_LET(const json::value listed, co_await ask_firn(call, backend, "GET", "replication-targets"));
  co_return json::value(targets_json(source, listed));
}

Task<json::value> list_failed_versions(const Call& call, const Backend& backend) {
  if (const std::string node = call.parameter("node"); !node.empty() && node != "all") {
    co_return invalid("Failures belong to a bucket, so omit --nodes. See 'firn replication-target list'.");
  }
  CO_TRY_LET(const Source source, co_await read_source(call, backend));
  CO_TRY_LET(const json::value listed, co_await ask_firn(call, backend, "GET", "replication-targets"));
  co_return json::value(failures_json(source.bucket, listed));
}

// A shared target without a rule no longer counts among the bucket's, so there is nothing to remove.
Task<json::value> remove_remote_target(const Call& call, const Backend& backend) {
  CO_TRY_LET(const Source source, co_await read_source(call, backend));
  CO_TRY_LET(const NamedTarget* target, source.find(call.parameter("arn")));
  if (source.has_rule_for(target->first)) co_return invalid("The target stays, because a rule still names it.");
  if (source.owns(*target)) CO_TRY(co_await ask_firn(call, backend, "DELETE", target_path(target->first)));
  co_return json::value();
}

}  // namespace firn::minio_admin
