#include "firn/minio_admin/iam_import.h"

#include <algorithm>
#include <boost/json/serialize.hpp>
#include <optional>
#include <set>
#include <utility>

#include "call.h"
#include "firn/base/try.h"
#include "firn/ldap/entities.h"
#include "firn/ldap/names.h"
#include "iam_export.h"
#include "users.h"

namespace firn::minio_admin {
namespace {

using identity::Entity;
using identity::EntityKind;
using identity::Transaction;
using Kind = ImportReport::Kind;
using Names = IamExport::Names;

/// Bounds the report, which a few bytes of archive can make long.
constexpr std::size_t kSkippedMax = 10'000, kWarningsMax = 100;

/// An archive can hold a name of any length.
std::string shortened(const std::string& text) {
  constexpr std::size_t kShownBytesMax = 512;
  std::size_t end = std::min(text.size(), kShownBytesMax);
  while (end > 0 && end < text.size() && (static_cast<unsigned char>(text[end]) & 0xC0U) == 0x80) --end;
  return text.substr(0, end);
}

/// Each "effect action resource" of a policy's statements for MinIO's own services. Nothing if it has other elements.
std::optional<std::set<std::string>> grants_of(std::string_view document) {
  const auto as_list = [](const json::value& value) {
    return value.is_array() ? value.get_array() : json::array(1, value);
  };
  std::set<std::string> grants;
  for (json::value& each : as_list(parse_object(document).value_or({})["Statement"])) {
    if (!each.is_object()) return std::nullopt;
    json::object& statement = each.get_object();
    statement.erase("Sid");
    const json::array actions = as_list(statement["Action"]), resources = as_list(statement["Resource"]);
    const std::string effect = json::serialize(statement["Effect"]);
    if (statement.size() != 3) return std::nullopt;
    for (const json::value& action : actions) {
      const std::string name = json::serialize(action);
      if (name.starts_with("\"admin:") || name.starts_with("\"kms:")) grants.insert(effect + name);
      if (!name.starts_with("\"s3:")) continue;
      for (const json::value& resource : resources) grants.insert(effect + name + json::serialize(resource));
    }
  }
  return grants;
}

/// An export includes MinIO's built-in policies.
bool matches_built_in(const identity::View& view, const std::string& name, std::string_view document) {
  const identity::ManagedPolicy* policy = find_policy(view, name);
  if (policy == nullptr || !is_built_in(*policy) || document.size() > 2'048) return false;
  const auto grants = grants_of(document);
  return grants && !grants->empty() && grants == grants_of(document_of(*policy));
}

Result<> import_policy(Transaction& transaction, const std::string& name, const std::string& document) {
  if (const auto* other = transaction.policy_by_name(the_account(), name); other != nullptr && other->name != name) {
    return invalid("The name differs only in case from that of the policy " + other->name + ".");
  }
  TRY_LET(policy::MinioDocument marked, policy::from_minio(document, policy::Kind::identity));
  TRY(put_policy(transaction, the_account(), name, std::move(marked.document)));
  return Unit{};
}

Result<> put_with_policies(Transaction& transaction, Entity entity, const Names& policies) {
  entity.attached.clear();
  for (const std::string& name : policies) {
    TRY_LET(const identity::ManagedPolicy policy, policy_named(transaction, name));
    identity::set_listed(entity.attached, arn_of(policy), true);
  }
  TRY(transaction.put(std::move(entity)));
  return Unit{};
}

/// The export's LDAP users as the server has them now, by their names in the export.
using People = IamExport::ByName<Result<ldap::Person>>;

Task<People> find_people(ldap::Server* server, const IamExport& contents) {
  std::set<std::string> named;
  for (const auto& [name, policies] : contents.sts_policies) named.insert(name);
  for (const auto& [name, policies] : contents.user_policies) {
    if (!contents.users.contains(name)) named.insert(name);
  }
  for (const auto& [name, account] : contents.service_accounts) {
    if (account.is_of_ldap) named.insert(account.parent);
  }
  std::erase_if(named, [](const std::string& name) { return !ldap::normal_dn(name); });
  const std::vector<std::string> dns(named.begin(), named.end());
  std::vector<Result<ldap::Person>> found(dns.size(), ldap::not_configured());
  if (server != nullptr) {
    CO_TRY_LET(found, co_await server->find_users(dns));
  }
  People people;
  for (std::size_t i = 0; i < dns.size(); ++i) {
    if (found[i].code() == Errc::identity_provider_unavailable) co_return found[i].error();
    people.emplace(dns[i], std::move(found[i]));
  }
  co_return people;
}

/// The changes for an export, in an order in which every record finds those that it refers to.
class Plan {
 public:
  Plan(IamExport contents, People people, const identity::View& view, const ImportRequest& request, UnixMs now)
      : contents_(std::move(contents)),
        people_(std::move(people)),
        has_ldap_(request.ldap != nullptr),
        caller_(*request.caller.principal),
        root_user_(request.root_user) {
    if (root_user_.empty() && caller_.subject == identity::Subject::server_root && !is_derived(caller_)) {
      root_user_ = request.caller.access_key;
    }
    for (const std::string& path : contents_.other_files) skip(Kind::file, path, "unknown file");
    plan_policies(view);
    plan_mappings(view, Kind::group_mapping, contents_.group_policies);
    plan_mappings(view, Kind::user_mapping, contents_.user_policies);
    plan_mappings(view, Kind::sts_mapping, contents_.sts_policies);
    plan_groups();
    plan_users();
    plan_service_accounts(now);
  }
  Plan(const Plan&) = delete;
  Plan& operator=(const Plan&) = delete;

  const ImportReport& report() const { return report_; }

  Result<> apply(Transaction& transaction) const {
    for (const Step& step : steps_) {
      if (auto applied = step.edit(transaction); !applied) {
        const Error& failure = applied.error();
        if (failure.message.empty()) return failure;
        return client_error(failure.code,
                            "Cannot import the " + shortened(step.subject) + ": " + shortened(failure.message));
      }
    }
    return Unit{};
  }

 private:
  struct Step {
    std::string subject;
    identity::Edit edit;
  };

  void skip(Kind kind, const std::string& name, std::string reason) {
    if (report_.skipped.size() == kSkippedMax) report_.skipped.push_back({Kind::file, "...", "the list ends here"});
    if (report_.skipped.size() < kSkippedMax) report_.skipped.push_back({kind, shortened(name), std::move(reason)});
  }

  void plan_policies(const identity::View& view) {
    for (const auto& policy : contents_.policies) {
      const auto& [name, document] = policy;
      if (document.empty()) {
        skip(Kind::policy, name, "it has no statements");
      } else if (!matches_built_in(view, name, document) || replaces_built_in(view, name)) {
        report_.policies.push_back(name);
        review(name, document);
        steps_.push_back({"policy " + name,
                          [&policy](Transaction& into) { return import_policy(into, policy.first, policy.second); }});
      }
    }
  }

  void warn(const std::string& name, const std::string& sentence) {
    if (report_.warnings.size() < kWarningsMax)
      report_.warnings.push_back(shortened(name) + ": " + shortened(sentence));
  }

  void review(const std::string& name, const std::string& document) {
    if (report_.warnings.size() == kWarningsMax) return;
    const auto marked = policy::from_minio(document, policy::Kind::identity);
    if (!marked) return;
    for (const std::string& each : marked->warnings) warn(name, each);
    for (const std::string& each : policy::review(marked->document, policy::Kind::identity).warnings) warn(name, each);
  }

  /// Two built-in policies allow more by MinIO's rules. A copy replaces one for all its holders, so it is made only if
  /// they all come from the export.
  bool replaces_built_in(const identity::View& view, const std::string& name) {
    const auto names_it = [&name](const auto& mapping) { return std::ranges::count(mapping.second, name) > 0; };
    const bool is_used = std::ranges::any_of(contents_.user_policies, names_it) ||
                         std::ranges::any_of(contents_.group_policies, names_it) ||
                         (has_ldap_ && std::ranges::any_of(contents_.sts_policies, names_it));
    if (!is_used || (name != "readonly" && name != "writeonly")) return false;
    const auto is_exported = [this](const Entity* holder) {
      return holder->kind == EntityKind::user
                 ? contents_.users.contains(holder->name)
                 : holder->kind == EntityKind::group && contents_.groups.contains(holder->name);
    };
    if (std::ranges::all_of(holders_of(view, the_account(), *find_policy(view, name)), is_exported)) return true;
    warn(name, "It keeps AWS's rules, because identities outside the export have it.");
    return false;
  }

  /// Drops the policies that do not exist, which MinIO ignores too.
  void plan_mappings(const identity::View& view, Kind kind, IamExport::ByName<Names>& mappings) {
    for (auto& [name, policies] : mappings) {
      const bool is_local = kind == Kind::group_mapping ? contents_.groups.contains(name)
                                                        : kind == Kind::user_mapping && contents_.users.contains(name);
      if (!is_local && !plan_ldap_mapping(kind, name, policies)) continue;
      Names known;
      for (const std::string& policy : policies) {
        const auto exported = contents_.policies.find(policy);
        if (exported == contents_.policies.end() ? find_policy(view, policy) != nullptr : !exported->second.empty()) {
          known.push_back(policy);
        } else {
          skip(kind, name, "the policy " + policy.substr(0, 128) + " does not exist or is empty");
        }
      }
      policies = std::move(known);
    }
  }

  /// Null, and reported, unless `name` is a user of the LDAP server.
  const ldap::Person* person_of(Kind kind, const std::string& reported, const std::string& name) {
    const auto found = people_.find(name);
    if (found != people_.end() && found->second) return &*found->second;
    skip(kind, reported,
         found == people_.end() ? "neither in the export nor in LDAP" : shortened(found->second.error().message));
    return nullptr;
  }

  /// `policies` is read when the plan is applied.
  bool plan_ldap_mapping(Kind kind, const std::string& name, const Names& policies) {
    const std::optional<std::string> dn = ldap::normal_dn(name);
    const bool is_group = kind == Kind::group_mapping;
    if (is_group && (!dn || !has_ldap_)) {
      skip(kind, name, dn ? ldap::not_configured().message : "neither in the export nor in LDAP");
      return false;
    }
    const ldap::Person* const person = is_group ? nullptr : person_of(kind, name, name);
    if (!is_group && person == nullptr) return false;
    (is_group ? report_.groups : report_.users).push_back(*dn);
    steps_.push_back({"policies of " + name, [dn, person, &policies](Transaction& into) -> Result<> {
                        TRY_LET(Entity entity,
                                person != nullptr ? ldap::put_user(into, *person) : ldap::put_group(into, {{*dn}}));
                        return put_with_policies(into, std::move(entity), policies);
                      }});
    return true;
  }

  void plan_groups() {
    for (const auto& group : contents_.groups) {
      for (const std::string& member : group.second.members) {
        if (contents_.users.contains(member)) {
          groups_of_[member].push_back(&group.first);
        } else {
          skip(Kind::member, member, "a group lists it, but it is not a user of the export");
        }
      }
      report_.groups.push_back(group.first);
      const Names& policies = contents_.group_policies[group.first];
      steps_.push_back({"group " + group.first, [&group, &policies](Transaction& into) -> Result<> {
                          TRY_LET(Entity entity, ensure_group(into, group.first));
                          entity.enabled = group.second.enabled;
                          return put_with_policies(into, std::move(entity), policies);
                        }});
    }
  }

  void plan_users() {
    for (const auto& user : contents_.users) {
      report_.users.push_back(user.first);
      contents_.user_policies.try_emplace(user.first);
      groups_of_.try_emplace(user.first);
      steps_.push_back(
          {"user " + user.first, [this, &user](Transaction& into) { return import_user(into, user.first); }});
    }
  }

  /// The user stays in the groups that the export does not have.
  Result<> import_user(Transaction& transaction, const std::string& name) const {
    const IamExport::User& exported = contents_.users.at(name);
    TRY_LET(Entity user, put_user(transaction, name, exported.secret, exported.enabled));
    std::erase_if(user.groups, [&](const std::string& id) {
      const Entity* group = transaction.entity_by_id(id);
      return group == nullptr || contents_.groups.contains(group->name);
    });
    for (const std::string* group_name : groups_of_.at(name)) {
      TRY_LET(const Entity group, entity_named(transaction, EntityKind::group, *group_name));
      identity::set_listed(user.groups, group.id, true);
    }
    if (contents_.has_user_mappings)
      return put_with_policies(transaction, std::move(user), contents_.user_policies.at(name));
    TRY(transaction.put(std::move(user)));
    return Unit{};
  }

  void plan_service_accounts(UnixMs now) {
    for (const auto& each : contents_.service_accounts) {
      const auto& [name, account] = each;
      if (account.is_of_ldap && person_of(Kind::service_account, name, account.parent) == nullptr) continue;
      if (account.is_of_openid) {
        skip(Kind::service_account, name, "its parent is an OpenID user");
      } else if (!account.is_of_ldap && !contents_.users.contains(account.parent) &&
                 (root_user_.empty() || account.parent != root_user_)) {
        skip(Kind::service_account, name,
             "its parent " + account.parent.substr(0, 128) +
                 " is not a user of the export; see --root-user of firn iam import");
      } else if (account.key.expires_ms != 0 && account.key.expires_ms <= now) {
        skip(Kind::service_account, name, "it has expired");
      } else {
        report_.service_accounts.push_back(name);
        steps_.push_back({"service account " + name,
                          [this, &each](Transaction& into) { return import_service_account(into, each.second); }});
      }
    }
  }

  Result<> import_service_account(Transaction& transaction, const IamExport::ServiceAccount& account) const {
    identity::AccessKey key = account.key;
    key.account = the_account();
    if (account.is_of_ldap) {
      TRY_LET(const Entity parent, ldap::put_user(transaction, *people_.at(account.parent)));
      key.user = parent.id;
    } else if (contents_.users.contains(account.parent)) {
      TRY_LET(const Entity parent, entity_named(transaction, EntityKind::user, account.parent));
      key.user = parent.id;
    }
    TRY(check_key_owner(caller_, key));
    if (const identity::AccessKey* existing = transaction.key(key.id)) {
      if (!existing->is_service_account || existing->account != key.account || existing->user != key.user) {
        return invalid("The access key is already in use.");
      }
      key.created_ms = existing->created_ms;
    }
    TRY(transaction.put(std::move(key)));
    return Unit{};
  }

  IamExport contents_;
  const People people_;
  const bool has_ldap_;
  const identity::Principal& caller_;
  std::string root_user_;
  IamExport::ByName<std::vector<const std::string*>> groups_of_;
  std::vector<Step> steps_;
  ImportReport report_;
};

}  // namespace

std::string_view to_string(ImportReport::Kind kind) {
  constexpr std::string_view kNames[]{"file",         "policy",        "group member", "service account",
                                      "user mapping", "group mapping", "STS mapping"};
  return kNames[static_cast<std::size_t>(kind)];
}

Task<ImportReport> import_iam(identity::Directory& directory, Runtime& runtime, const ImportRequest& request) {
  const identity::PrincipalPtr caller = request.caller.principal;
  CO_TRY(identity::check_may_edit(*caller));
  std::function<Result<IamExport>()> read = [&request] { return read_export(request.zip); };
  CO_TRY_LET(IamExport contents, co_await run_blocking<IamExport>(runtime, std::move(read)));
  CO_TRY_LET(People people, co_await find_people(request.ldap, contents));
  CO_TRY_LET(const identity::SnapshotPtr snapshot, co_await directory.current());
  const Plan plan(std::move(contents), std::move(people), *snapshot, request, system_clock_source().now_unix_ms());

  identity::Edit edit = [&plan](Transaction& transaction) { return plan.apply(transaction); };
  const auto change = request.dry_run ? identity::rehearse_as : identity::change_as;
  CO_TRY(co_await change(directory, caller, std::move(edit)));
  co_return plan.report();
}

}  // namespace firn::minio_admin
