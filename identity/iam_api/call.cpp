#include "call.h"

#include <fmt/format.h>

#include <array>
#include <cstdint>

#include "firn/base/ascii.h"
#include "firn/base/digest.h"

namespace firn::iam_api {

const KindNames& names_of(EntityKind kind) {
  static constexpr auto kNames = std::to_array<KindNames>({
      {"user", "User", "Users", "UserName", "NewUserName", "UserId", 64},
      {"group", "Group", "Groups", "GroupName", "NewGroupName", "GroupId", 128},
      {"role", "Role", "Roles", "RoleName", "NewRoleName", "RoleId", 64},
  });
  return kNames.at(static_cast<std::size_t>(kind));
}

const ManagedPolicy* find_policy(const identity::View& view, std::string_view account, std::string_view arn) {
  const ManagedPolicy* const found = view.policy(arn);
  return found != nullptr && (found->account == account || found->account == "aws") ? found : nullptr;
}

bool is_root(const identity::Principal& principal) {
  return principal.subject == identity::Subject::server_root || principal.subject == identity::Subject::account_root;
}

EntityKind Call::kind() const {
  if (action.target == Target::group) return EntityKind::group;
  return action.target == Target::role ? EntityKind::role : EntityKind::user;
}

Result<const Entity*> Call::entity_or_root() const {
  if (action.target != Target::user || form.has("UserName")) return entity();
  if (is_root(caller)) return nullptr;
  if (caller.subject != identity::Subject::user) {
    return client_error(Errc::validation_error, "Must specify userName when calling with non-User credentials");
  }
  if (const Entity* const user = view.entity_by_id(caller.session.id)) return user;
  return Errc::no_such_entity;
}

Result<const Entity*> Call::entity() const { return entity(kind(), form.text(names_of(kind()).name)); }

Result<const Entity*> Call::entity(EntityKind kind, std::string_view name) const {
  if (const Entity* const found = view.entity(kind, caller.account, name)) return found;
  return client_error(Errc::no_such_entity,
                      fmt::format("The {} with name {} cannot be found.", names_of(kind).noun, name));
}

Result<const ManagedPolicy*> Call::policy(std::string_view arn) const {
  if (const ManagedPolicy* const found = find_policy(view, caller.account, arn)) return found;
  return client_error(Errc::no_such_entity, fmt::format("Policy {} was not found.", arn));
}

Result<const ManagedPolicy*> Call::own_policy() const {
  TRY_LET(const ManagedPolicy* const found, policy(form.text("PolicyArn")));
  if (found->account != caller.account)
    return client_error(Errc::access_denied, "Built-in policies cannot be changed.");
  return found;
}

Result<const OidcProvider*> Call::provider() const {
  const std::string arn = form.text("OpenIDConnectProviderArn");
  for (const OidcProvider* const provider : view.providers(caller.account)) {
    if (arn_of(*provider) == arn) return provider;
  }
  return client_error(Errc::no_such_entity, fmt::format("OpenIDConnect Provider not found for arn {}", arn));
}

void write_tags(XmlWriter& xml, const Pairs& tags) {
  const auto list = xml.open("Tags");
  for (const auto& [key, value] : tags) {
    const auto member = xml.open("member");
    xml.text("Key", key);
    xml.text("Value", value);
  }
}

Result<std::vector<std::size_t>> select_page(Call& call, const std::vector<std::string>& keys) {
  TRY_LET(const std::uint32_t items_max, call.form.number("MaxItems", 1, 1000, 100));
  // The marker is the sort key of the next item, so paging survives changes between requests.
  std::string first;
  if (!from_hex(call.form.text("Marker"), first)) return client_error(Errc::invalid_argument, "Invalid Marker.");
  std::vector<std::pair<std::string, std::size_t>> sorted;
  for (std::size_t position = 0; position < keys.size(); ++position) {
    std::string key = lower_case(keys[position]) + '\0' + keys[position];
    if (key >= first) sorted.emplace_back(std::move(key), position);
  }
  std::ranges::sort(sorted);
  call.xml.flag("IsTruncated", sorted.size() > items_max);
  if (sorted.size() > items_max) {
    call.xml.text("Marker", to_hex(sorted[items_max].first));
    sorted.resize(items_max);
  }
  std::vector<std::size_t> positions;
  positions.reserve(sorted.size());
  for (const auto& entry : sorted) positions.push_back(entry.second);
  return positions;
}

}  // namespace firn::iam_api
