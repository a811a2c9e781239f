#include "firn/identity/sessions.h"

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "firn/base/invariant.h"
#include "firn/base/try.h"
#include "firn/identity/edits.h"

namespace firn::identity {
namespace {

/// A name cannot have a slash, so the path "/sales/admins" stands for "sales:admins". Empty for a path with a colon,
/// which could pose as another path.
std::string group_name_of(std::string value) {
  if (value.find('/') != std::string::npos && value.find(':') != std::string::npos) return {};
  if (value.starts_with('/')) value.erase(0, 1);
  std::ranges::replace(value, '/', ':');
  return value;
}

std::vector<std::string> claimed_policies(const View& view, const WebIdentity& web, const OidcClient& client) {
  std::vector<std::string> lists = client.role_policies, names;
  for (const auto& [claim, value] : web.claims) {
    if (!claim.empty() && claim == client.policy_claim && client.role_policies.empty()) lists.push_back(value);
  }
  for (const std::string& value : lists) {
    // As on MinIO, one value may list several names.
    for (std::size_t start = value.find_first_not_of(", "); start != std::string::npos;) {
      const std::size_t end = value.find(',', start);
      std::string name = value.substr(start, end - start);
      name.erase(name.find_last_not_of(' ') + 1);
      if (view.policy_by_name(web.provider.account, name) != nullptr) set_listed(names, name, true);
      start = value.find_first_not_of(", ", end);
    }
  }
  return names;
}

Error token_without_rights(const OidcClient& client, const std::string& group_claim) {
  std::string why;
  if (!client.policy_claim.empty()) why = "The token's claim " + client.policy_claim + " names no existing policy.";
  if (!client.role_policies.empty()) why = "The provider's role policy does not exist.";
  if (!group_claim.empty()) {
    why.append(why.empty() ? "" : " ").append("The token's claim " + group_claim + " names no enabled group.");
  }
  if (why.empty()) why = "The identity provider has no policy claim or group claim, so its tokens need a role.";
  return client_error(Errc::access_denied, std::move(why));
}

}  // namespace

OidcClient client_of(const OidcProvider& provider, const std::string& id) {
  const auto own = std::ranges::find(provider.clients, id, &OidcClient::id);
  return own != provider.clients.end() ? *own : OidcClient{id, provider.policy_claim, provider.role_policies};
}

std::vector<const Entity*> claimed_groups(const View& view, const Session& session) {
  std::vector<const Entity*> groups;
  for (const std::string& name : session.group_names) {
    const Entity* const group = view.entity(EntityKind::group, session.account, name);
    // A provider may tell groups apart by case. Only the LDAP server decides who is in an LDAP group.
    if (group != nullptr && group->enabled && group->name == name && !is_ldap(*group)) groups.push_back(group);
  }
  return groups;
}

Result<Session> web_group_session(const Snapshot& snapshot, const WebIdentity& web, UnixMs now) {
  Session session{.subject = Subject::web_identity, .account = web.provider.account, .id = web.provider.id};
  session.name = web.subject;
  session.issued_ms = now;
  session.expires_ms = web.expires_ms;
  session.context = web.context;
  for (const auto& [name, value] : web.tags) session.context.emplace_back("aws:principaltag/" + name, value);
  TRY_LET(session.web, snapshot.web_origin(web, now));
  session.group_claim = web.provider.group_claim;
  if (session.group_claim.empty()) return session;
  // Entra ID sends one of these claims in place of a long list of groups. One of them may have a Deny.
  const std::string reference = "_claim_names." + session.group_claim;
  for (const auto& [claim, value] : web.claims) {
    if (claim == reference || (claim == "hasgroups" && value == "true"))
      return client_error(Errc::access_denied, "The token does not list all of the user's groups.");
    if (claim != session.group_claim) continue;
    if (const std::string name = group_name_of(value); is_valid_name(name)) set_listed(session.group_names, name, true);
  }
  return session;
}

Result<Session> web_identity_session(const Snapshot& snapshot, const WebIdentity& web, UnixMs now) {
  TRY_LET(Session session, web_group_session(snapshot, web, now));
  const OidcClient client = client_of(web.provider, web.audience);
  session.policy_names = claimed_policies(snapshot, web, client);
  if (!session.policy_names.empty() || !claimed_groups(snapshot, session).empty()) return session;
  return token_without_rights(client, session.group_claim);
}

Result<> check_derived(const Session& parent, const Session& derived) {
  const auto same_limit = [](const Session::Limit& a, const Session::Limit& b) {
    return a.document == b.document && a.policy_arns == b.policy_arns;
  };
  TRY(FIRN_INVARIANT(std::ranges::mismatch(parent.limits, derived.limits, same_limit).in1 == parent.limits.end()));
  TRY(FIRN_INVARIANT(!parent.table || derived.table));
  TRY(FIRN_INVARIANT(derived.parent_key == parent.parent_key));
  TRY(FIRN_INVARIANT(!parent.web || (derived.web && derived.web->endings == parent.web->endings)));
  const auto ends_with = [&](const auto& origin) { return std::ranges::count(derived.origins, origin) != 0; };
  TRY(FIRN_INVARIANT(std::ranges::all_of(parent.origins, ends_with)));

  const bool is_same = derived.subject == parent.subject && derived.account == parent.account &&
                       derived.id == parent.id && derived.generation == parent.generation;
  const bool has_generation = parent.subject == Subject::user || parent.subject == Subject::role;
  const bool assumes_role = derived.subject == Subject::role && !derived.table &&
                            (!has_generation || ends_with(std::pair(parent.id, parent.generation)));
  TRY(FIRN_INVARIANT(is_same || assumes_role));
  // As on AWS, each role of a chain gets its own hour.
  const bool is_chained = assumes_role && parent.subject == Subject::role;
  return FIRN_INVARIANT(parent.expires_ms == 0 || derived.expires_ms <= parent.expires_ms || is_chained);
}

}  // namespace firn::identity
