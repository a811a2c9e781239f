#include "server/settings.h"

#include <algorithm>
#include <initializer_list>
#include <string_view>
#include <utility>

#include "firn/base/try.h"

namespace firn::minio_admin {
namespace {

/// The size limit of a set of sites.
constexpr std::size_t kSitesMax = 64;
/// mc sends it without being asked to.
constexpr std::uint64_t kDefaultHealthCheckNs = 60'000'000'000;

Error unsupported(std::string message) { return client_error(Errc::not_implemented, std::move(message)); }

/// Whether it is one of Go's zero values.
bool is_unset(const json::value& value) {
  if (const json::object* object = value.if_object()) {
    return std::ranges::all_of(*object, [](const auto& field) { return is_unset(field.value()); });
  }
  return value.is_null() || value == "" || value == false || value == 0;
}

bool sets_any(const json::object& object, std::initializer_list<std::string_view> names) {
  return std::ranges::any_of(names, [&object](std::string_view name) {
    const json::value* value = object.if_contains(name);
    return value != nullptr && !is_unset(*value);
  });
}

Result<const json::object*> object_at(const json::object& object, std::string_view name) {
  const json::value* value = object.if_contains(name);
  if (value == nullptr || !value->is_object()) return invalid("\"" + std::string(name) + "\" must be an object.");
  return &value->get_object();
}

Result<RemoteCredentials> credentials_at(const json::object& object, std::string_view access, std::string_view secret) {
  RemoteCredentials credentials;
  TRY_LET(credentials.access_key, text_at(object, access));
  TRY_LET(credentials.secret_key, text_at(object, secret));
  if (credentials.access_key.empty() || credentials.secret_key.empty()) {
    return invalid("The other store's access key and secret key are required.");
  }
  return credentials;
}

Error no_tier_roles() {
  return unsupported("A tier needs an access key and a secret key: Firn assumes no roles. See 'firn tier add --help'.");
}

Result<> check_target_options(const json::object& body) {
  const auto rejected = [](std::string_view reason) {
    return unsupported(std::string(reason) + " See 'firn replication-target add --help'.");
  };
  TRY_LET(const std::string type, text_at(body, "type"));
  TRY_LET(const std::string path, text_at(body, "path"));
  TRY_LET(const std::string api, text_at(body, "api"));
  TRY_LET(const std::uint64_t health_check_ns, number_at(body, "healthCheckDuration"));
  if (type != "replication") return rejected("Targets are only for replication.");
  if (sets_any(body, {"replicationSync"})) return rejected("Replication is always asynchronous, so omit --sync.");
  if (path == "off") return rejected("Requests to a target are path-style, so omit --path.");
  if (!api.empty() && api != "s3v4") return rejected("Requests to a target use Signature Version 4.");
  if (health_check_ns != 0 && health_check_ns != kDefaultHealthCheckNs) {
    return rejected("The interval of health checks is fixed, so omit --healthcheck-seconds.");
  }
  if (sets_any(body, {"edge", "edgeSyncBeforeExpiry"})) return rejected("Firn has no edge replication.");
  if (sets_any(body, {"storageclass"})) return rejected("The storage class belongs in the rule.");
  return Unit{};
}

}  // namespace

Result<TierRequest> read_tier(const json::object& body) {
  TRY_LET(const std::string type, text_at(body, "Type"));
  if (type != "s3" && type != "minio") {
    return unsupported("A tier must be an S3 store, of the type s3 or minio. See 'firn tier add --help'.");
  }
  TRY_LET(const json::object* store, object_at(body, type == "s3" ? "S3" : "MinIO"));
  if (sets_any(*store, {"AWSRole", "AWSRoleWebIdentityTokenFile", "AWSRoleARN", "AWSRoleSessionName",
                        "AWSRoleDurationSeconds"})) {
    return no_tier_roles();
  }
  TierRequest tier;
  TRY_LET(tier.name, text_at(body, "Name"));
  if (tier.name.empty()) return invalid("The tier needs a name.");
  TRY_LET(tier.url, text_at(*store, "Endpoint"));
  TRY_LET(tier.bucket, text_at(*store, "Bucket"));
  TRY_LET(tier.prefix, text_at(*store, "Prefix"));
  TRY_LET(tier.region, text_at(*store, "Region"));
  TRY_LET(tier.storage_class, text_at(*store, "StorageClass"));
  TRY_LET(tier.credentials, credentials_at(*store, "AccessKey", "SecretKey"));
  return tier;
}

Result<RemoteCredentials> read_tier_credentials(const json::object& body) {
  if (sets_any(body, {"awsrole", "awsroleWebIdentity", "awsroleARN", "azSP", "creds"})) return no_tier_roles();
  return credentials_at(body, "access", "secret");
}

Result<TargetRequest> read_target(const json::object& body) {
  TRY(check_target_options(body));
  TRY_LET(const json::object* credentials, object_at(body, "credentials"));
  if (sets_any(*credentials, {"sessionToken"})) return invalid("A target cannot use temporary credentials.");
  TargetRequest target;
  TRY_LET(target.credentials, credentials_at(*credentials, "accessKey", "secretKey"));
  TRY_LET(const bool secure, flag_at(body, "secure"));
  TRY_LET(const std::string host, text_at(body, "endpoint"));
  target.url = (secure ? "https://" : "http://") + host;
  if (host.find(':') == std::string::npos || host.ends_with(']')) target.url += secure ? ":443" : ":80";
  TRY_LET(target.arn, text_at(body, "arn"));
  TRY_LET(target.bucket, text_at(body, "targetbucket"));
  TRY_LET(target.region, text_at(body, "region"));
  TRY_LET(target.bytes_per_second, number_at(body, "bandwidthlimit"));
  return target;
}

Result<std::vector<SiteRequest>> read_sites(const json::array& list) {
  if (list.size() < 2 || list.size() > kSitesMax) return invalid("Name 2 to 64 sites, this one first.");
  std::vector<SiteRequest> sites;
  for (const json::value& item : list) {
    if (!item.is_object()) return invalid("A site must be an object.");
    SiteRequest site;
    TRY_LET(site.name, text_at(item.get_object(), "name"));
    TRY_LET(site.url, text_at(item.get_object(), "endpoints"));
    TRY_LET(site.credentials, credentials_at(item.get_object(), "accessKey", "secretKey"));
    if (site.name.ends_with('/')) site.name.pop_back();  // The name is the alias as it was typed.
    if (site.url.ends_with('/')) site.url.pop_back();
    if (site.name.empty() || site.url.empty()) return invalid("A site needs a name and an endpoint.");
    const auto is_same = [&site](const SiteRequest& other) { return other.name == site.name || other.url == site.url; };
    if (std::ranges::any_of(sites, is_same)) return invalid("The site " + site.name + " is named twice.");
    sites.push_back(std::move(site));
  }
  return sites;
}

}  // namespace firn::minio_admin
