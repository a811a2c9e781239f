// `firn table access`: asks the gateway's own decision for every identity.
#include <algorithm>
#include <optional>
#include <string>
#include <utility>

#include "firn/base/sleep.h"
#include "firn/base/try.h"
#include "firn/gateway/explain.h"
#include "firn/gateway/table_files.h"
#include "firn/identity/sessions.h"
#include "firn/objects/store.h"
#include "firn/policy/scoped_actions.h"
#include "grants/grant.h"
#include "identity_request.h"

namespace firn::server {
namespace {

namespace json = boost::json;
using identity::Decision;
using identity::EntityKind;

/// One way to use a table. Any of its actions suffices.
struct AccessPath {
  std::string_view right, via;
  std::array<std::string_view, 3> actions;
};
constexpr auto kAccessPaths = std::to_array<AccessPath>({
    {"read", "catalog", {policy::kReadTableData}},
    {"read", "s3", {"s3:GetObject", "s3:GetObjectVersion"}},
    {"write", "catalog", {policy::kCommitTable, policy::kWriteTableData, policy::kDropTable}},
    {"write", "s3", {"s3:PutObject", "s3:DeleteObject", "s3:DeleteObjectVersion"}},
    {"manage", "firn", {"firn:GrantAccess", "firn:ExpireTableSnapshots", "firn:SetTablePolicy"}},
});

/// Has no keys, and notes whether a statement asked for one.
class NoRequest final : public policy::Context {
 public:
  void find(std::string_view key, std::vector<std::string>& /*values*/) const override {
    was_asked_ = was_asked_ || (!key.starts_with("firn:") && !key.starts_with("minio:"));
  }
  bool was_asked() const { return was_asked_; }

 private:
  mutable bool was_asked_ = false;
};

class AccessReview {
 public:
  AccessReview(const identity::Snapshot& identities, std::string bucket, const gateway::BucketAccess& settings,
               const metadata::Table& table)
      : identities_(identities),
        settings_(settings),
        bucket_(std::move(bucket)),
        name_(gateway::resource_name(table.name)),
        location_(table.pointer.location.value_or("")) {}

  Task<json::array> run() {
    add("root", "root", identity::server_root().get());
    add("anonymous", "anyone", nullptr);
    for (const identity::Account* account : identities_.accounts()) {
      if (account->id != identity::kDefaultAccount) {
        add_session("root", account->name, {.subject = identity::Subject::account_root, .account = account->id});
      }
      for (const EntityKind kind : {EntityKind::user, EntityKind::group, EntityKind::role}) {
        for (const identity::Entity* entity : identities_.entities(kind, account->id)) {
          const identity::PrincipalPtr principal = entity->enabled ? identities_.principal_of(*entity) : nullptr;
          if (principal) add(name_of(kind), entity->name, principal.get());
          CO_TRY(co_await try_sleep(std::chrono::seconds(0)));
        }
      }
      for (const identity::OidcProvider* provider : identities_.providers(account->id)) add_tokens(*provider);
    }
    co_return std::move(rows_);
  }

 private:
  /// The users of a provider have no record. A row stands for all whose token gives them one policy.
  void add_tokens(const identity::OidcProvider& provider) {
    for (const identity::ManagedPolicy* named : identities_.policies(provider.account)) {
      const auto gives = [&](const std::string& id) {
        const identity::OidcClient client = identity::client_of(provider, id);
        return client.role_policies.empty() ? !client.policy_claim.empty()
                                            : std::ranges::count(client.role_policies, named->name) > 0;
      };
      if (std::ranges::none_of(provider.client_ids, gives)) continue;
      add_session("token", provider.url,
                  {.subject = identity::Subject::web_identity,
                   .account = provider.account,
                   .id = provider.id,
                   .policy_names = {named->name}});
    }
  }

  void add_session(std::string_view kind, std::string_view name, const identity::Session& session) {
    if (const auto principal = identities_.resolve(session)) add(kind, name, principal->get());
  }

  void add(std::string_view kind, std::string_view name, const identity::Principal* principal) {
    for (const AccessPath& path : kAccessPaths) {
      for (const std::string_view action : path.actions) {
        const Decision decision = action.empty() ? Decision() : decide(principal, action, NoRequest(), true);
        if (!decision.allowed) continue;
        const NoRequest keys;
        const bool is_conditional = !decide(principal, action, keys, false).allowed || keys.was_asked();
        json::object row{{"kind", kind},
                         {"name", name},
                         {"account", principal != nullptr ? principal->account_name : ""},
                         {"right", path.right},
                         {"via", path.via},
                         {"action", action},
                         {"conditional", is_conditional}};
        add_source(row, principal, decision);
        rows_.push_back(std::move(row));
        break;
      }
    }
  }

  /// A Deny on the table binds its files, and a Deny of all its files binds the credentials for the table.
  Decision decide(const identity::Principal* principal, std::string_view action, const NoRequest& keys,
                  bool any_request) const {
    const auto ask = [&](std::string_view asked, gateway::Resource resource) {
      resource.any_request = any_request;
      return gateway::explain_decision(principal, asked, resource, &settings_, keys);
    };
    const gateway::Resource table{.bucket = bucket_, .name = name_},
        files{.bucket = bucket_, .name = location_, .any_key = true};
    const bool is_s3 = action.starts_with("s3:"), reads = action.find(":Get") != std::string_view::npos;
    const Decision own = ask(action, is_s3 ? files : table);
    if (!own.allowed || action == policy::kDropTable || action.starts_with("firn:")) return own;
    if (action == policy::kWriteTableData && ask("s3:DeleteObject", files).reason != Decision::Reason::explicit_deny) {
      return own;
    }
    const Decision other = is_s3 ? ask(reads ? policy::kReadTableData : policy::kWriteTableData,
                                       {.bucket = bucket_, .name = name_, .only_table_deny = true})
                                 : ask(reads ? "s3:GetObject" : "s3:PutObject", files);
    return other.reason == Decision::Reason::explicit_deny ? other : own;
  }

  void add_source(json::object& row, const identity::Principal* principal, const Decision& decision) const {
    if (decision.reason != Decision::Reason::statement) {
      row["source"] = decision.reason == Decision::Reason::acl ? "the bucket's ACL" : "owner";
      return;
    }
    row["policy"] = decision.policy;
    row["statement"] = decision.statement + 1;
    row["sid"] = decision.sid;
    std::string source = fmt::format("statement {} of {}", decision.statement + 1, decision.policy);
    if (const identity::Entity* holder = principal != nullptr ? find_holder(*principal, decision) : nullptr) {
      for (const auto& [name, document] : holder->inline_policies) {
        const std::optional<Grant> grant = name == decision.policy ? read_grant(name, document) : std::nullopt;
        if (!grant) continue;
        source = fmt::format("grant {} {}", kGrantLevels.at(static_cast<std::size_t>(grant->level)),
                             grant_target_text(grant->target));
      }
      if (holder->id != principal->id) {
        row["group"] = holder->name;
        source += ", of the group " + holder->name;
      }
    }
    row["source"] = source;
  }

  /// The user, role or group with the deciding policy. Several may have a policy of that name.
  const identity::Entity* find_holder(const identity::Principal& principal, const Decision& decision) const {
    const auto is_deciding = [&](const identity::NamedPolicy& each) {
      return each.name.data() == decision.policy.data();
    };
    const auto deciding = std::ranges::find_if(principal.policies, is_deciding);
    const identity::Entity* const own = identities_.entity_by_id(principal.id);
    if (own == nullptr || deciding == principal.policies.end()) return nullptr;
    for (const std::string& id : own->groups) {
      const identity::Entity* const group = identities_.entity_by_id(id);
      const identity::PrincipalPtr member =
          group != nullptr && group->enabled ? identities_.principal_of(*group) : nullptr;
      if (member && std::ranges::count(member->policies, deciding->policy, &identity::NamedPolicy::policy) > 0)
        return group;
    }
    return own;
  }

  const identity::Snapshot& identities_;
  const gateway::BucketAccess& settings_;
  std::string bucket_, name_, location_;
  json::array rows_;
};

}  // namespace

Task<json::object> review_table_access(const RouteRequest& route, identity::Directory& directory,
                                       objects::Store& store) {
  const std::string text = route.http.parameter("table");
  CO_TRY_LET(const iceberg::QualifiedName name, iceberg::parse_qualified_name(text));
  const Error unknown = client_error(Errc::no_such_table, fmt::format("The built-in catalog has no table {}.", text));
  const auto bucket = co_await store.find_bucket(name.scope);
  if (!bucket) co_return bucket.code() == Errc::no_such_bucket ? unknown : bucket.error();
  const metadata::GetTable query{.bucket = bucket->id, .name = name.name};
  const auto table = co_await store.metadata().read(query);
  if (!table) co_return table.code() == Errc::no_such_table ? unknown : table.error();
  CO_TRY_LET(const objects::BucketSettingsPtr stored, co_await store.settings().read(bucket->id));
  CO_TRY_LET(const gateway::BucketAccess* settings, gateway::bucket_access(*stored, name.scope));
  CO_TRY_LET(const identity::SnapshotPtr identities, co_await directory.current());
  AccessReview review(*identities, name.scope, *settings, *table);
  json::object result{{"table", text}};
  CO_TRY_LET(result["access"], co_await review.run());
  json::array& warnings = result["warnings"].emplace_array();
  if (settings->uses_acls()) warnings.emplace_back("The bucket has ACLs on. Those of single files can allow more.");
  co_return result;
}

}  // namespace firn::server
