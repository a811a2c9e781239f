// Inline policies, managed policies with their versions, and attachments.
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <array>
#include <cstdint>
#include <initializer_list>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "handlers.h"

namespace firn::iam_api {
namespace {

using identity::PolicyVersion;

constexpr std::size_t kPolicyNameBytesMax = 128;
constexpr std::array kKinds{EntityKind::user, EntityKind::group, EntityKind::role};

Error no_inline_policy(const Call& call) {
  return client_error(Errc::no_such_entity, fmt::format("The {} policy with name {} cannot be found.",
                                                        names_of(call.kind()).noun, call.form.text("PolicyName")));
}

/// Empty if the parameter is absent.
Result<std::string> choice(const Form& form, std::string_view name, std::initializer_list<std::string_view> values) {
  std::string value = form.text(name);
  if (!form.has(name) || contains(values, value)) return value;
  return invalid_parameter(name, fmt::format("satisfy enum value set: [{}]", fmt::join(values, ", ")));
}

Result<std::string> usage_filter(const Form& form) {
  return choice(form, "PolicyUsageFilter", {"PermissionsPolicy", "PermissionsBoundary"});
}

struct Usage {
  std::size_t attachments = 0, boundaries = 0;

  bool matches(std::string_view filter) const {
    return (attachments > 0 && filter != "PermissionsBoundary") || (boundaries > 0 && filter != "PermissionsPolicy");
  }
};

std::map<std::string, Usage> usage_by_arn(const Call& call) {
  std::map<std::string, Usage> usage;
  for (const EntityKind kind : kKinds) {
    for (const Entity* const entity : call.view.entities(kind, call.caller.account)) {
      for (const std::string& arn : entity->attached) ++usage[arn].attachments;
      if (!entity->boundary.empty()) ++usage[entity->boundary].boundaries;
    }
  }
  return usage;
}

std::string version_id(std::uint32_t number) { return fmt::format("v{}", number); }

void write_policy(XmlWriter& xml, std::string_view name, const ManagedPolicy& policy, const Usage& usage) {
  UnixMs updated_ms = policy.created_ms;
  for (const PolicyVersion& version : policy.versions) updated_ms = std::max(updated_ms, version.created_ms);
  const auto element = xml.open(name);
  xml.text("PolicyName", policy.name);
  xml.text("PolicyId", policy.id);
  xml.text("Arn", arn_of(policy));
  xml.text("Path", policy.path);
  xml.text("DefaultVersionId", version_id(policy.default_version));
  xml.number("AttachmentCount", usage.attachments);
  xml.number("PermissionsBoundaryUsageCount", usage.boundaries);
  xml.flag("IsAttachable", true);
  xml.time("CreateDate", policy.created_ms);
  xml.time("UpdateDate", updated_ms);
  if (name == "member") return;  // As on AWS, lists leave out the rest.
  if (!policy.description.empty()) xml.text("Description", policy.description);
  if (!policy.tags.empty()) write_tags(xml, policy.tags);
}

void write_version(XmlWriter& xml, const ManagedPolicy& policy, const PolicyVersion& version) {
  xml.text("VersionId", version_id(version.number));
  xml.flag("IsDefaultVersion", version.number == policy.default_version);
  xml.time("CreateDate", version.created_ms);
}

Result<const PolicyVersion*> find_version(const Call& call, const ManagedPolicy& policy) {
  const std::string id = call.form.text("VersionId");
  for (const PolicyVersion& version : policy.versions) {
    if (version_id(version.number) == id) return &version;
  }
  return client_error(Errc::no_such_entity, fmt::format("Policy {} has no such version.", arn_of(policy)));
}

}  // namespace

Result<> put_inline_policy(Call& call, Transaction& changes) {
  const std::string name = call.form.text("PolicyName");
  TRY(check_name("PolicyName", name, kPolicyNameBytesMax));
  TRY_LET(const Entity* const found, call.entity());
  Entity entity = *found;
  if (const auto known = find_named(entity.inline_policies, name); known != entity.inline_policies.end()) {
    entity.inline_policies.erase(known);
  }
  entity.inline_policies.emplace_back(name, call.form.text("PolicyDocument"));
  return store(changes, std::move(entity));
}

Result<> delete_inline_policy(Call& call, Transaction& changes) {
  TRY_LET(const Entity* const found, call.entity());
  Entity entity = *found;
  const auto known = find_named(entity.inline_policies, call.form.text("PolicyName"));
  if (known == entity.inline_policies.end()) return no_inline_policy(call);
  entity.inline_policies.erase(known);
  return store(changes, std::move(entity));
}

Result<> get_inline_policy(Call& call) {
  TRY_LET(const Entity* const entity, call.entity());
  const auto known = find_named(entity->inline_policies, call.form.text("PolicyName"));
  if (known == entity->inline_policies.end()) return no_inline_policy(call);
  call.xml.text(names_of(entity->kind).name, entity->name);
  call.xml.text("PolicyName", known->first);
  call.xml.policy("PolicyDocument", known->second);
  return Unit{};
}

Result<> list_inline_policies(Call& call) {
  TRY_LET(const Entity* const entity, call.entity());
  TRY_LET(const Pairs page, page_of(call, entity->inline_policies, &Pairs::value_type::first));
  const auto list = call.xml.open("PolicyNames");
  for (const auto& named : page) call.xml.text("member", named.first);
  return Unit{};
}

Result<> attach_policy(Call& call, Transaction& changes) {
  TRY_LET(const Entity* const found, call.entity());
  TRY_LET(const ManagedPolicy* const policy, call.policy(call.form.text("PolicyArn")));
  if (contains(found->attached, arn_of(*policy))) return Unit{};
  Entity entity = *found;
  entity.attached.push_back(arn_of(*policy));
  return store(changes, std::move(entity));
}

Result<> detach_policy(Call& call, Transaction& changes) {
  TRY_LET(const Entity* const found, call.entity());
  TRY_LET(const ManagedPolicy* const policy, call.policy(call.form.text("PolicyArn")));
  Entity entity = *found;
  if (std::erase(entity.attached, arn_of(*policy)) == 0) {
    return client_error(Errc::no_such_entity, fmt::format("Policy {} is not attached.", arn_of(*policy)));
  }
  return store(changes, std::move(entity));
}

Result<> list_attached_policies(Call& call) {
  TRY_LET(const Entity* const entity, call.entity());
  std::vector<const ManagedPolicy*> policies;
  for (const std::string& arn : entity->attached) {
    if (const ManagedPolicy* const policy = call.view.policy(arn)) policies.push_back(policy);
  }
  filter_by_path(call, policies);
  TRY_LET(const auto page, page_of(call, policies, [](const auto* each) { return each->name + ' ' + each->account; }));
  const auto list = call.xml.open("AttachedPolicies");
  for (const ManagedPolicy* const policy : page) {
    const auto member = call.xml.open("member");
    call.xml.text("PolicyName", policy->name);
    call.xml.text("PolicyArn", arn_of(*policy));
  }
  return Unit{};
}

Result<> create_policy(Call& call, Transaction& changes) {
  ManagedPolicy policy;
  policy.account = call.caller.account;
  policy.name = call.form.text("PolicyName");
  TRY(check_name("PolicyName", policy.name, kPolicyNameBytesMax));
  policy.path = call.form.text("Path", "/");
  policy.description = call.form.text("Description");
  policy.versions.push_back({.number = 1, .document = call.form.text("PolicyDocument"), .created_ms = call.now});
  TRY_LET(policy.tags, call.form.tags());
  TRY_LET(const ManagedPolicy created, changes.put(std::move(policy)));
  write_policy(call.xml, "Policy", created, {});
  return Unit{};
}

Result<> delete_policy(Call& call, Transaction& changes) {
  TRY_LET(const ManagedPolicy* const policy, call.own_policy());
  if (policy->versions.size() > 1) {
    return client_error(Errc::delete_conflict, "Delete the policy's other versions before you delete the policy.");
  }
  return changes.remove(ManagedPolicy(*policy));
}

Result<> get_policy(Call& call) {
  TRY_LET(const ManagedPolicy* const policy, call.policy(call.form.text("PolicyArn")));
  write_policy(call.xml, "Policy", *policy, usage_by_arn(call)[arn_of(*policy)]);
  return Unit{};
}

Result<> list_policies(Call& call) {
  TRY_LET(const std::string scope, choice(call.form, "Scope", {"All", "AWS", "Local"}));
  TRY_LET(const std::string filter, usage_filter(call.form));
  const bool only_used = call.form.flag("OnlyAttached") || !filter.empty();
  auto usage = usage_by_arn(call);
  auto policies = call.view.policies(call.caller.account);
  filter_by_path(call, policies);
  std::erase_if(policies, [&](const ManagedPolicy* policy) {
    if (scope == (policy->account == call.caller.account ? "AWS" : "Local")) return true;
    return only_used && !usage[arn_of(*policy)].matches(filter);
  });
  TRY_LET(const auto page, page_of(call, policies, [](const auto* each) { return each->name + ' ' + each->account; }));
  const auto list = call.xml.open("Policies");
  for (const ManagedPolicy* const policy : page) write_policy(call.xml, "member", *policy, usage[arn_of(*policy)]);
  return Unit{};
}

Result<> list_entities_for_policy(Call& call) {
  TRY_LET(const ManagedPolicy* const policy, call.policy(call.form.text("PolicyArn")));
  TRY_LET(const std::string wanted,
          choice(call.form, "EntityFilter", {"User", "Group", "Role", "LocalManagedPolicy", "AWSManagedPolicy"}));
  TRY_LET(const std::string filter, usage_filter(call.form));
  const std::string arn = arn_of(*policy);
  std::vector<const Entity*> entities;
  for (const EntityKind kind : kKinds) {
    if (!wanted.empty() && wanted != names_of(kind).element) continue;
    for (const Entity* const entity : call.view.entities(kind, call.caller.account)) {
      const Usage usage{contains(entity->attached, arn) ? 1U : 0U, entity->boundary == arn ? 1U : 0U};
      if (usage.matches(filter)) entities.push_back(entity);
    }
  }
  filter_by_path(call, entities);
  TRY_LET(const auto page, page_of(call, entities, [](const Entity* each) { return each->name + ' ' + each->id; }));
  constexpr auto kLists = std::to_array<std::string_view>({"PolicyUsers", "PolicyGroups", "PolicyRoles"});
  for (const EntityKind kind : kKinds) {
    const auto list = call.xml.open(kLists.at(static_cast<std::size_t>(kind)));
    for (const Entity* const entity : page) {
      if (entity->kind != kind) continue;
      const auto member = call.xml.open("member");
      call.xml.text(names_of(kind).name, entity->name);
      call.xml.text(names_of(kind).id, entity->id);
    }
  }
  return Unit{};
}

Result<> create_policy_version(Call& call, Transaction& changes) {
  TRY_LET(const ManagedPolicy* const found, call.own_policy());
  ManagedPolicy policy = *found;
  PolicyVersion version{
      .number = policy.deleted_version_max + 1, .document = call.form.text("PolicyDocument"), .created_ms = call.now};
  for (const PolicyVersion& older : policy.versions) version.number = std::max(version.number, older.number + 1);
  policy.versions.push_back(version);
  if (call.form.flag("SetAsDefault")) policy.default_version = version.number;
  TRY_LET(const ManagedPolicy stored, changes.put(std::move(policy)));
  const auto element = call.xml.open("PolicyVersion");
  write_version(call.xml, stored, version);
  return Unit{};
}

Result<> delete_policy_version(Call& call, Transaction& changes) {
  TRY_LET(const ManagedPolicy* const found, call.own_policy());
  TRY_LET(const PolicyVersion* const version, find_version(call, *found));
  if (version->number == found->default_version) {
    return client_error(Errc::delete_conflict, "Cannot delete the default version of a policy.");
  }
  ManagedPolicy policy = *found;
  policy.deleted_version_max = std::max(policy.deleted_version_max, version->number);
  std::erase_if(policy.versions, [&](const PolicyVersion& each) { return each.number == version->number; });
  return store(changes, std::move(policy));
}

Result<> set_default_policy_version(Call& call, Transaction& changes) {
  TRY_LET(const ManagedPolicy* const found, call.own_policy());
  TRY_LET(const PolicyVersion* const version, find_version(call, *found));
  ManagedPolicy policy = *found;
  policy.default_version = version->number;
  return store(changes, std::move(policy));
}

Result<> get_policy_version(Call& call) {
  TRY_LET(const ManagedPolicy* const policy, call.policy(call.form.text("PolicyArn")));
  TRY_LET(const PolicyVersion* const version, find_version(call, *policy));
  const auto element = call.xml.open("PolicyVersion");
  call.xml.policy("Document", version->document);
  write_version(call.xml, *policy, *version);
  return Unit{};
}

Result<> list_policy_versions(Call& call) {
  TRY_LET(const ManagedPolicy* const policy, call.policy(call.form.text("PolicyArn")));
  const auto newest_first = [](const PolicyVersion& version) { return fmt::format("{:08x}", ~version.number); };
  TRY_LET(const auto page, page_of(call, policy->versions, newest_first));
  const auto list = call.xml.open("Versions");
  for (const PolicyVersion& version : page) {
    const auto member = call.xml.open("member");
    write_version(call.xml, *policy, version);
  }
  return Unit{};
}

}  // namespace firn::iam_api
