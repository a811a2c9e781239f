
#include <algorithm>
#include <boost/algorithm/string/predicate.hpp>
#include <optional>
#include <string>
#include <utility>

#include "firn/base/ascii.h"
#include "firn/base/percent_encoding.h"
#include "firn/base/time_formats.h"
#include "firn/base/try.h"
#include "firn/gateway/explain.h"
#include "firn/gateway/table_files.h"
#include "firn/iceberg/qualified_name.h"
#include "firn/identity/decision.h"
#include "firn/metadata/dialect.h"
#include "firn/objects/store.h"
#include "firn/policy/scoped_actions.h"
#include "identity_request.h"

namespace firn::server {
namespace {

namespace json = boost::json;
using iceberg::kOptional;
using iceberg::Shape;
using identity::EntityKind;
using identity::PrincipalPtr;

/// The condition keys that the request gives, and then those that the server knows by itself.
class GivenContext final : public policy::Context {
 public:
  static Result<GivenContext> of(const IdentityRequest& request) {
    GivenContext context;
    for (const std::string& pair : request.texts("context")) {
      const std::size_t equals = pair.find('=');
      if (equals == std::string::npos) return iceberg::invalid("A condition key must have the form KEY=VALUE.");
      std::string key = pair.substr(0, equals);
      std::transform(key.begin(), std::ranges::find(key, '/'), key.begin(), [](char c) { return lower_case(c); });
      context.given_.emplace_back(std::move(key), pair.substr(equals + 1));
    }
    context.known_ = {{"aws:currenttime", iso8601_seconds(request.now)},
                      {"aws:epochtime", std::to_string(request.now / 1000)}};
    return context;
  }

  void add_tags(const metadata::Object& object) {
    for (const auto& [name, value] : object.attributes.tags) known_.emplace_back("s3:existingobjecttag/" + name, value);
  }

  void find(std::string_view key, std::vector<std::string>& values) const override {
    const std::size_t before = values.size();
    for (const identity::NameValues* pairs : {&given_, &known_}) {
      for (const auto& [name, value] : *pairs) {
        if (name == key) values.push_back(value);
      }
      if (values.size() != before) return;
    }
    const bool is_internal = key.starts_with("firn:") || key.starts_with("minio:");
    if (!is_internal && std::ranges::count(missing_, key) == 0) missing_.emplace_back(key);
  }

  void find_any_case(std::string_view key, std::vector<std::string>& values) const override {
    for (const identity::NameValues* pairs : {&given_, &known_}) {
      for (const auto& [name, value] : *pairs) {
        if (equal_ignoring_case(name, key)) values.push_back(value);
      }
    }
  }

  /// The keys that a statement asked for, and that had no value.
  const std::vector<std::string>& missing() const { return missing_; }

 private:
  identity::NameValues given_, known_;
  mutable std::vector<std::string> missing_;
};

Result<> check_body(const IdentityRequest& request) {
  return request.expect({{"action", Shape::string},
                         {"user", Shape::string, kOptional},
                         {"role", Shape::string, kOptional},
                         {"access_key", Shape::string, kOptional},
                         {"anonymous", Shape::boolean, kOptional},
                         {"bucket", Shape::string, kOptional},
                         {"key", Shape::string, kOptional},
                         {"namespace", Shape::string, kOptional},
                         {"table", Shape::string, kOptional},
                         {"context", Shape::string_list, kOptional}});
}

/// Null for an anonymous caller.
Result<PrincipalPtr> principal_of(const IdentityRequest& request, const identity::Snapshot& snapshot) {
  const std::initializer_list<bool> given{request.has("user"), request.has("role"), request.has("access_key"),
                                          request.flag("anonymous")};
  if (std::ranges::count(given, true) != 1)
    return iceberg::invalid("Name one of user, role, access key and anonymous.");
  if (request.flag("anonymous")) return PrincipalPtr();
  if (request.has("access_key")) {
    const std::string id = request.text("access_key");
    if (id == request.route.http.identity.access_key) return request.route.http.identity.principal;
    if (const identity::SignerPtr signer = snapshot.signer(id, request.now)) return signer->principal;
    return client_error(Errc::no_such_entity, "The access key " + id + " is unknown, disabled or expired.");
  }
  const EntityKind kind = request.has("user") ? EntityKind::user : EntityKind::role;
  TRY_LET(const identity::Entity entity, require_entity(snapshot, kind, request.account, request.text(name_of(kind))));
  if (!entity.enabled) return iceberg::invalid("The {} {} is disabled and has no rights.", name_of(kind), entity.name);
  return snapshot.principal_of(entity);
}

/// The name of the resource within the bucket, as the gateway and the catalog pass it.
Result<std::string> resource_name(const IdentityRequest& request, const std::string& key) {
  const std::string table = request.text("table"), name_space = request.text("namespace");
  const bool in_catalog = boost::istarts_with(request.text("action"), "s3tables:") ||
                          policy::find_scoped_action(request.text("action")) != nullptr;
  if (in_catalog ? request.has("key") : request.has("table") || request.has("namespace")) {
    return iceberg::invalid("Actions of s3tables: take a namespace or a table, and those of s3: take a key.");
  }
  if (!request.has("bucket") && (request.has("key") || request.has("namespace"))) {
    return iceberg::invalid("A key or namespace needs a bucket.");
  }
  if (!table.empty() && name_space.empty()) return iceberg::invalid("A table needs a namespace.");
  if (!in_catalog || name_space.empty()) return key;
  // Encoded as the catalog does in its ARNs.
  const std::string levels = percent_encoded(name_space, "-_.");
  return table.empty() ? "namespace/" + levels : "table/" + levels + "/" + percent_encoded(table, "-_");
}

/// The stored state that a decision depends on. A bucket or object that does not exist is left out.
struct Stored {
  std::string key;  ///< In the bucket's dialect.
  std::optional<BucketId> bucket;
  objects::BucketSettingsPtr settings;
  const gateway::BucketAccess* access = nullptr;
  std::optional<metadata::Object> object;
};

Task<Stored> read_stored(objects::Store& store, std::string bucket_name, std::string key) {
  Stored stored;
  stored.key = key;
  if (bucket_name.empty()) co_return stored;
  const auto bucket = co_await store.metadata().find_bucket(bucket_name);
  if (bucket.code() == Errc::no_such_bucket) co_return stored;
  if (!bucket) co_return bucket.error();
  stored.bucket = bucket->id;
  CO_TRY_LET(stored.settings, co_await store.settings().read(bucket->id));
  CO_TRY_LET(stored.access, gateway::bucket_access(*stored.settings, bucket_name));
  if (key.empty()) co_return stored;
  if (stored.settings->find(metadata::kDialectKey) != nullptr) {
    CO_TRY_LET(stored.key, metadata::minio_key(std::move(key)));
  }
  auto found = co_await store.metadata().find_object(bucket->id, stored.key, false);
  if (found) stored.object = std::move(found->object);
  if (!found && found.code() != Errc::no_such_key) co_return found.error();
  co_return stored;
}

/// A sentence if the caller can reach the key with the credentials of a table.
Task<std::string> explain_table_right(metadata::Client& client, BucketId bucket, const gateway::Decider& decide,
                                      std::string_view action, const gateway::Resource& file) {
  if (!action.starts_with("s3:") || file.name.empty()) co_return std::string();
  const std::string_view right = action.starts_with("s3:Get") ? policy::kReadTableData : policy::kWriteTableData;
  CO_TRY_LET(const auto tables, co_await gateway::find_tables_of_key(client, bucket, std::string(file.name), false));
  for (const metadata::Table& table : tables) {
    const std::string name = gateway::resource_name(table.name);
    if (!file.name.starts_with(table.pointer.location.value_or("/")) || !decide(right, {file.bucket, name}).allowed)
      continue;
    co_return fmt::format(" But the caller has {} on the table {}, whose credentials may reach this key.", right,
                          iceberg::qualified_name(file.bucket, table.name));
  }
  co_return std::string();
}

Task<json::object> explain(const IdentityRequest& request, const identity::Snapshot& snapshot, const Stored& stored,
                           metadata::Client& client) {
  constexpr std::string_view kReasons[]{"owner", "statement", "acl", "explicit_deny", "no_allow", "outside_limit"};
  CO_TRY_LET(const PrincipalPtr principal, principal_of(request, snapshot));
  CO_TRY_LET(const std::string name, resource_name(request, stored.key));
  CO_TRY_LET(GivenContext context, GivenContext::of(request));
  const std::string action = request.text("action");
  std::string arn;
  identity::append_resource_arn(arn, action, request.text("bucket"), name);
  const std::string bucket = request.text("bucket");
  gateway::Resource resource{.bucket = bucket, .name = name};
  if (stored.object && gateway::concerns_existing_object(action)) {
    resource.object = &*stored.object;
    context.add_tags(*stored.object);
  }
  const gateway::Decider decide = [&](std::string_view asked, const gateway::Resource& on) {
    return gateway::explain_decision(principal.get(), asked, on, stored.access, context);
  };
  using Reason = identity::Decision::Reason;
  identity::Decision decision = decide(action, resource);
  std::string by_table;
  if (stored.bucket && decision.allowed) {
    CO_TRY_LET(const auto denial, co_await gateway::find_table_deny(client, *stored.bucket, decide, action, resource));
    decision = denial.value_or(decision);
    if (denial) by_table = " A Deny on a table binds its files.";
  } else if (stored.bucket && decision.reason != Reason::explicit_deny) {
    CO_TRY_LET(by_table, co_await explain_table_right(client, *stored.bucket, decide, action, resource));
  }
  json::object result{{"allowed", decision.allowed},
                      {"reason", kReasons[static_cast<std::size_t>(decision.reason)]},
                      {"explanation", describe(decision) + by_table},
                      {"principal", principal == nullptr ? "anonymous" : principal->arn},
                      {"action", action},
                      {"resource", arn},
                      {"policy", decision.policy},
                      {"missing_keys", to_array(context.missing())}};
  if (decision.reason == Reason::statement || decision.reason == Reason::explicit_deny) {
    result["statement"] = decision.statement + 1;
    result["sid"] = decision.sid;
    result["dialect"] = decision.dialect == policy::Dialect::minio ? "minio" : "aws";
  }
  co_return result;
}

}  // namespace

Task<json::object> explain_policy(const RouteRequest& route, identity::Directory& directory, objects::Store& store) {
  CO_TRY_LET(const identity::SnapshotPtr snapshot, co_await directory.current());
  CO_TRY_LET(const IdentityRequest request, identity_request(route, *snapshot));
  CO_TRY(check_body(request));
  CO_TRY_LET(const Stored stored, co_await read_stored(store, request.text("bucket"), request.text("key")));
  co_return co_await explain(request, *snapshot, stored, store.metadata());
}

}  // namespace firn::server
