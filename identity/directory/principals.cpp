#include "principals.h"

#include <fmt/core.h>

#include <algorithm>
#include <atomic>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "firn/base/ascii.h"
#include "firn/base/digest.h"
#include "firn/base/invariant.h"
#include "firn/base/time_formats.h"
#include "firn/base/try.h"
#include "firn/identity/sessions.h"
#include "record_view.h"
#include "web_sessions.h"

namespace firn::identity {
namespace {

constexpr std::string_view kTagPrefix = "aws:principaltag/";

Error gone() {
  return client_error(Errc::access_denied, "The session's principal was deleted, or its sessions revoked.");
}

void set_names(Principal& principal, const char* type, const std::string& user_id) {
  principal.context = {{"aws:principaltype", type},
                       {"aws:userid", user_id},
                       {"aws:principalaccount", principal.account},
                       {"aws:principalarn", principal.role_arn.empty() ? principal.arn : principal.role_arn}};
}

void describe_root(Principal& principal, std::string name) {
  principal.name = std::move(name);
  principal.id = principal.account;
  principal.arn = "arn:aws:iam::" + principal.account + ":root";
  set_names(principal, "Account", principal.account);
}

bool lists_all_buckets(const NamedPolicy& named) {
  struct NoKeys final : policy::Context {
    void find(std::string_view, std::vector<std::string>&) const override {}
  };
  const NoKeys keys;
  return named.policy->evaluate({"s3:ListAllMyBuckets", "arn:aws:s3:::*", keys}).effect == policy::Effect::allow;
}

/// Builds one principal.
class Builder {
 public:
  Builder(const Records& records, const Session& session) : records_(records), session_(session) {}

  Result<PrincipalPtr> build() {
    const auto* const account = records_.get<Account>(record_key(RecordType::account, session_.account));
    if (account == nullptr) return gone();
    principal_.subject = session_.subject;
    principal_.account = account->id;
    principal_.account_name = account->name;
    principal_.canonical_id = account->canonical_id;
    principal_.session = session_;
    principal_.session.web = web_origin_of(records_, session_);
    if (principal_.session.web && has_ended(records_, *principal_.session.web)) return gone();
    TRY(add_subject());
    for (const auto& [id, generation] : session_.origins) {
      const auto* const origin = records_.get<Entity>(record_key(RecordType::entity, id));
      if (origin == nullptr || !origin->enabled || origin->generation != generation) return gone();
      add_load_limits(*origin);
    }
    add_key_limit();
    for (const Session::Limit& limit : session_.limits) add_session_limit(limit);
    add_session_context();
    add_minio_keys();
    // The missing policy may have had a Deny. An empty limit allows nothing.
    if (is_incomplete_) principal_.limits.emplace_back();
    TRY(FIRN_INVARIANT(principal_.limits.size() >= session_.limits.size()));
    return PrincipalPtr(std::make_shared<const Principal>(std::move(principal_)));
  }

 private:
  Result<> add_subject() {
    switch (session_.subject) {
      case Subject::server_root:
        describe_root(principal_, server_root()->name);
        return {};
      case Subject::account_root:
        describe_root(principal_, principal_.account_name);
        return {};
      case Subject::user:
        return add_entity(EntityKind::user);
      case Subject::role:
        return add_entity(EntityKind::role);
      case Subject::web_identity:
        return add_web_identity();
    }
    return gone();
  }

  Result<> add_entity(EntityKind kind) {
    const Record* const record = records_.find(record_key(RecordType::entity, session_.id));
    if (record == nullptr) return gone();
    const auto& entity = std::get<Entity>(record->value);
    // A group has a principal only so that its policies can be tried out.
    const bool is_role = entity.kind == EntityKind::role;
    if (is_role != (kind == EntityKind::role) || entity.account != session_.account) return gone();
    if (entity.generation != session_.generation) return gone();
    principal_.name = entity.name;
    principal_.id = entity.id;
    if (is_role) {
      principal_.role_arn = arn_of(entity);
      principal_.arn = "arn:aws:sts::" + entity.account + ":assumed-role/" + entity.name + "/" + session_.name;
      set_names(principal_, "AssumedRole", entity.id + ":" + session_.name);
    } else {
      principal_.arn = arn_of(entity);
      set_names(principal_, "User", entity.id);
      principal_.context.emplace_back("aws:username", entity.name);
      if (entity.ldap) add_ldap_keys(entity.name, *entity.ldap);
    }
    add_policies_of(*record);
    for (const std::string& id : entity.groups) {
      const Record* const group = records_.find(record_key(RecordType::entity, id));
      if (group == nullptr || !std::get<Entity>(group->value).enabled) continue;
      add_policies_of(*group);
    }
    add_load_limits(entity);
    if (!entity.boundary.empty()) add(principal_.limits.emplace_back(), find_policy(records_, entity.boundary));
    for (const auto& [name, value] : entity.tags)
      principal_.context.emplace_back(std::string(kTagPrefix) + name, value);
    return {};
  }

  void add_ldap_keys(const std::string& dn, const LdapEntry& entry) {
    principal_.context.emplace_back("ldap:user", dn);
    principal_.context.emplace_back("ldap:username", entry.login);
    if (records_.find(entity_index(EntityKind::user, session_.account, entry.login)) == nullptr) {
      principal_.context.emplace_back(kShortNameKey, entry.login);
    }
    for (const std::string& group : entry.groups) principal_.context.emplace_back("ldap:groups", group);
  }

  Result<> add_web_identity() {
    const auto* const provider = records_.get<OidcProvider>(record_key(RecordType::provider, session_.id));
    if (provider == nullptr || provider->account != session_.account || !names_policies(*provider)) return gone();
    // The session knows only the groups of the claim that it began with, so it could miss a Deny.
    if (provider->group_claim != session_.group_claim) return gone();
    const OidcClient client = client_of(*provider, principal_.session.web.value_or(WebOrigin{}).client);
    if (!session_.policy_names.empty() && client.policy_claim.empty() && client.role_policies.empty()) return gone();
    const std::string issuer(without_scheme(provider->url));
    principal_.name = session_.name;
    principal_.id = provider->id + ":" + session_.name;
    principal_.federated = arn_of(*provider);
    principal_.arn = "arn:aws:sts::" + provider->account + ":federated-user/" + issuer + "/" + session_.name;
    set_names(principal_, "FederatedUser", principal_.id);
    principal_.context.emplace_back("aws:federatedprovider", principal_.federated);
    for (const std::string& name : session_.policy_names) {
      if (const Record* const found = find_policy(records_, session_.account, name)) add(principal_.policies, found);
    }
    for (const Entity* const group : claimed_groups(RecordView<View>(records_), session_)) {
      add_policies_of(*records_.find(record_key(RecordType::entity, group->id)));
      add_load_limit(*group);
    }
    return {};
  }

  void add(std::vector<NamedPolicy>& list, const Record* record) {
    is_incomplete_ |= record == nullptr;
    if (record == nullptr) return;
    for (const NamedPolicy& each : record->policies) {
      is_incomplete_ |= !each.policy;
      if (each.policy) list.push_back(each);
    }
  }

  void add_policies_of(const Record& record) {
    add(principal_.policies, &record);
    for (const std::string& arn : std::get<Entity>(record.value).attached) {
      add(principal_.policies, find_policy(records_, arn));
    }
  }

  void add_load_limit(const Entity& entity) {
    if (!entity.load_limit.is_set()) return;
    if (std::ranges::count(principal_.load_limits, entity.id, &ScopedLoadLimit::scope) > 0) return;
    principal_.load_limits.push_back({entity.id, entity.load_limit});
  }

  void add_load_limits(const Entity& entity) {
    add_load_limit(entity);
    for (const std::string& id : entity.groups) {
      const auto* const group = records_.get<Entity>(record_key(RecordType::entity, id));
      if (group != nullptr && group->enabled) add_load_limit(*group);
    }
  }

  /// The current policy of a service account also limits its sessions, including those of a role.
  void add_key_limit() {
    const Record* const key = records_.find(record_key(RecordType::key, session_.parent_key));
    if (key == nullptr) return;
    principal_.is_service_account = std::get<AccessKey>(key->value).is_service_account;
    if (!key->policies.empty()) add(principal_.limits.emplace_back(), key);
  }

  void add_session_limit(const Session::Limit& limit) {
    std::vector<NamedPolicy>& list = principal_.limits.emplace_back();
    for (const std::string& arn : limit.policy_arns) add(list, find_policy(records_, arn));
    if (limit.document.empty()) return;
    const Result<policy::PolicyPtr> parsed = policy::Policy::parse(limit.document, policy::Kind::identity);
    is_incomplete_ |= !parsed;
    if (parsed) list.push_back({"session policy", *parsed});
  }

  /// A session tag replaces the principal's tag of that name. No other key of the principal can be replaced.
  void add_session_context() {
    NameValues& context = principal_.context;
    if (session_.expires_ms != 0) context.emplace_back("aws:tokenissuetime", iso8601_seconds(session_.issued_ms));
    NameValues added;
    for (const auto& pair : session_.context) {
      const std::string name = lower_case(pair.first);
      const auto has_name = [&name](const auto& each) { return lower_case(each.first) == name; };
      if (name == "aws:federatedprovider" && principal_.federated.empty()) principal_.federated = pair.second;
      if (name.starts_with(kTagPrefix)) std::erase_if(context, has_name);
      if (std::ranges::none_of(context, has_name)) added.push_back(pair);
    }
    context.insert(context.end(), added.begin(), added.end());
  }

  /// The condition keys that MinIO has for a caller, and AWS does not.
  void add_minio_keys() {
    const auto has_minio = [](const std::vector<NamedPolicy>& list) {
      return std::ranges::count(list, policy::Dialect::minio, [](const auto& each) { return each.policy->dialect(); }) >
             0;
    };
    const bool has_own = has_minio(principal_.policies);
    if (!has_own && std::ranges::none_of(principal_.limits, has_minio)) return;
    // A limit in MinIO's dialect must not give what the parent lacks.
    principal_.has_minio_policy =
        has_own || session_.subject < Subject::user || std::ranges::any_of(principal_.policies, lists_all_buckets);
    const bool is_derived = principal_.is_service_account || principal_.is_temporary();
    if (session_.subject >= Subject::user && is_derived) {
      principal_.context.emplace_back("minio:principaltype", "AssumedRole");
    }
  }

  const Records& records_;
  const Session& session_;
  Principal principal_;
  bool is_incomplete_ = false;
};

PrincipalPtr make_server_root() {
  Principal root{.subject = Subject::server_root, .account = std::string(kDefaultAccount)};
  root.canonical_id = to_hex(sha256(as_bytes("firn root account")));
  root.account_name = "default";
  describe_root(root, "root");
  root.session = {.subject = Subject::server_root, .account = root.account};
  return std::make_shared<const Principal>(std::move(root));
}

}  // namespace

Result<PrincipalPtr> build_principal(const Records& records, const Session& session) {
  return Builder(records, session).build();
}

std::uint64_t next_serial() {
  static std::atomic<std::uint64_t> last{0};
  return last.fetch_add(1, std::memory_order_relaxed) + 1;
}

PrincipalPtr server_root() {
  // One for each thread, so that threads do not share its reference count.
  thread_local const PrincipalPtr kRoot = make_server_root();
  return kRoot;
}

}  // namespace firn::identity
