// Temporary credentials.
#include <fmt/format.h>

#include <algorithm>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "checks.h"
#include "firn/base/ascii.h"
#include "firn/iam_api/web_sign_in.h"
#include "firn/identity/decision.h"
#include "firn/identity/sessions.h"
#include "firn/ldap/sign_in.h"
#include "handlers.h"

namespace firn::iam_api {
namespace {

using identity::Principal;
using identity::Session;
using identity::SnapshotPtr;
using identity::View;

constexpr std::uint32_t kSecondsMin = 900;
constexpr std::uint32_t kHourSeconds = 3600;
constexpr std::uint32_t kSecondsWithoutRoleMax = 7 * 24 * kHourSeconds;
constexpr std::uint32_t kLdapSecondsMax = 365 * 24 * kHourSeconds;
/// Nessie rejects credentials that expire sooner than it asked for, by its own clock after the response.
constexpr UnixMs kExpirySlackMs = 60'000;
constexpr std::size_t kPolicyArnsMax = 10;

constexpr std::string_view kPrincipalTag = "aws:principaltag/";
constexpr std::string_view kSourceIdentity = "aws:sourceidentity";
/// In a session's context: the keys of the tags that the next session of a chain inherits.
constexpr std::string_view kTransitiveKeys = "firn:transitivetagkeys";

Error invalid(std::string message) { return client_error(Errc::validation_error, std::move(message)); }

std::string value_of(const Pairs& context, std::string_view key) {
  const auto found = find_named(context, key);
  return found != context.end() ? found->second : std::string();
}

/// The meaning of the parameter RoleArn.
struct RoleChoice {
  std::string account;
  bool names_role = false;       ///< False for the placeholders that clients of MinIO send.
  const Entity* role = nullptr;  ///< Null if it names a role that does not exist.
};

/// Whether the text looks like an attempt at a role's ARN: it ends with a role's name, or names IAM or an account.
bool resembles_role(const View& view, std::string_view text, std::string_view account) {
  const std::string_view arn = trimmed(text, " \t\r\n\"'"), name = arn.substr(arn.find_last_of(":/") + 1);
  if (view.entity(EntityKind::role, account, name) != nullptr) return true;
  if (arn.find(account) != std::string_view::npos) return true;
  return starts_with_ignoring_case(arn, "arn:aws:iam:") && std::ranges::count(arn, ':') < 5;
}

// A missing role of an existing account is no placeholder: a typo must not yield the caller's own rights.
RoleChoice choose_role(const View& view, std::string_view arn, std::string_view own_account) {
  constexpr std::string_view kPrefix = "arn:aws:iam::";
  RoleChoice unresolved{.account = std::string(own_account), .names_role = resembles_role(view, arn, own_account)};
  if (!arn.starts_with(kPrefix)) return unresolved;
  arn.remove_prefix(kPrefix.size());
  const std::string_view named_account = arn.substr(0, arn.find(':'));
  const std::string_view account = named_account.empty() ? own_account : named_account;
  if (account != identity::kDefaultAccount && view.account(account) == nullptr) return unresolved;

  const std::size_t name_at = arn.rfind('/') + 1;
  const Entity* role = view.entity(EntityKind::role, account, arn.substr(name_at));
  if (role != nullptr && arn.substr(0, name_at) != fmt::format("{}:role{}", named_account, role->path)) role = nullptr;
  if (role == nullptr && named_account.empty()) return unresolved;
  return {.account = std::string(account), .names_role = true, .role = role};
}

/// The source of the condition key sts:DurationSeconds in MinIO's policies.
constexpr std::string_view kDurationKey = "minio:durationseconds";

class DurationKey final : public policy::Context {
 public:
  explicit DurationKey(const Session& session)
      : seconds_((session.expires_ms - session.issued_ms - kExpirySlackMs + 999) / 1000) {}
  void find(std::string_view key, std::vector<std::string>& values) const override {
    if (key == kDurationKey) values.push_back(std::to_string(seconds_));
  }

 private:
  std::int64_t seconds_;
};

Result<> set_times(const StsCall& call, Session& session, std::uint32_t seconds_max, std::uint32_t seconds_default) {
  TRY_LET(const std::uint32_t seconds, call.form.number("DurationSeconds", kSecondsMin, seconds_max, seconds_default));
  session.issued_ms = call.now;
  session.expires_ms = (call.now / 1000 + seconds) * 1000 + kExpirySlackMs;
  return Unit{};
}

/// `end_ms` is 0 for something that never ends.
void end_by(Session& session, UnixMs end_ms) {
  if (end_ms != 0) session.expires_ms = std::min(session.expires_ms, end_ms);
}

void end_with_parent_key(const View& view, Session& session) {
  if (const identity::AccessKey* const key = view.key(session.parent_key)) end_by(session, key->expires_ms);
}

/// Adds the parameters Policy and PolicyArns as one more limit.
Result<> add_session_policies(const Form& form, const View& view, Session& session) {
  TRY_LET(const auto arns, form.list("PolicyArns", ".arn"));
  if (arns.size() > kPolicyArnsMax) {
    return invalid_parameter("PolicyArns", fmt::format("have at most {} members", kPolicyArnsMax));
  }
  Session::Limit limit{.document = form.text("Policy"), .policy_arns = {}};
  for (const std::string& arn : arns) {
    const ManagedPolicy* const found = find_policy(view, session.account, arn);
    if (found == nullptr) return client_error(Errc::malformed_policy, fmt::format("Policy {} does not exist.", arn));
    limit.policy_arns.push_back(arn_of(*found));
  }
  if (!limit.document.empty() || !limit.policy_arns.empty()) session.limits.push_back(std::move(limit));
  return Unit{};
}

Result<Session> role_session(const Form& form, const Entity& role) {
  Session session;
  session.subject = identity::Subject::role;
  session.account = role.account;
  session.id = role.id;
  session.generation = role.generation;
  session.name = form.text("RoleSessionName");
  TRY(check_name("RoleSessionName", session.name, 64));
  return session;
}

/// The tags and source identity of a new role session.
struct Attributes {
  Pairs tags;
  std::vector<std::string> transitive_keys;
  std::string source_identity;
};

Result<Attributes> requested_attributes(const Form& form) {
  Attributes attributes;
  TRY_LET(attributes.tags, form.tags());
  TRY_LET(attributes.transitive_keys, form.list("TransitiveTagKeys"));
  attributes.source_identity = form.text("SourceIdentity");
  for (const std::string& key : attributes.transitive_keys) {
    if (find_named(attributes.tags, key) == attributes.tags.end()) {
      return invalid(fmt::format("The transitive tag key {} is not the key of a session tag.", key));
    }
  }
  return attributes;
}

/// A chained session keeps the transitive tags and the source identity of its caller.
Result<> inherit(const Session& parent, Attributes& attributes) {
  for (const auto& [name, key] : parent.context) {
    if (name != kTransitiveKeys) continue;
    if (find_named(attributes.tags, key) != attributes.tags.end()) {
      return invalid(fmt::format("The session tag {} conflicts with a transitive tag of the calling session.", key));
    }
    attributes.tags.emplace_back(key, value_of(parent.context, fmt::format("{}{}", kPrincipalTag, key)));
    attributes.transitive_keys.push_back(key);
  }
  const std::string source_identity = value_of(parent.context, kSourceIdentity);
  if (source_identity.empty()) return Unit{};
  if (!attributes.source_identity.empty() && attributes.source_identity != source_identity) {
    return invalid("The source identity is already set for this assume role session.");
  }
  attributes.source_identity = source_identity;
  return Unit{};
}

void add_attributes(Session& session, const Attributes& attributes) {
  for (const auto& [key, value] : attributes.tags) {
    session.context.emplace_back(fmt::format("{}{}", kPrincipalTag, key), value);
    const auto is_key = [lower = lower_case(key)](const std::string& each) { return lower_case(each) == lower; };
    if (std::ranges::any_of(attributes.transitive_keys, is_key)) session.context.emplace_back(kTransitiveKeys, key);
  }
  if (!attributes.source_identity.empty()) session.context.emplace_back(kSourceIdentity, attributes.source_identity);
}

/// Checks the action, and those that the attributes need, against the caller's policies and the role's trust policy.
Task<> check_role(StsCall& call, const identity::Snapshot& snapshot, const Entity* role, const Attributes& attributes,
                  Check check) {
  const Principal* const caller = call.caller.get();
  const policy::PolicyPtr trust = role != nullptr ? snapshot.trust_policy(*role) : nullptr;
  if (trust == nullptr) co_return denial(caller, check.action, call.form.text("RoleArn"));
  check.arn = arn_of(*role);
  check.context.emplace_back("sts:rolesessionname", call.form.text("RoleSessionName"));
  add_resource_tags(check.context, role->tags);
  add_request_tags(check.context, attributes.tags);
  for (const std::string& key : attributes.transitive_keys) check.context.emplace_back("sts:transitivetagkeys", key);
  if (!attributes.source_identity.empty()) check.context.emplace_back("sts:sourceidentity", attributes.source_identity);

  std::vector actions{check.action};
  if (!attributes.tags.empty()) actions.emplace_back("sts:TagSession");
  if (!attributes.source_identity.empty()) actions.emplace_back("sts:SetSourceIdentity");
  for (const std::string& action : actions) {
    check.action = action;
    CO_TRY(co_await ask(call.access, caller, check, trust.get()));
  }
  if (!role->enabled) co_return denial(caller, actions.front(), check.arn);
  co_return Unit{};
}

std::string user_id_of(const Principal& principal) {
  return is_root(principal) ? principal.account : value_of(principal.context, "aws:userid");
}

Task<> write_credentials(StsCall& call, const Session& session) {
  CO_TRY_LET(const auto credentials, co_await call.directory.issue_after_barrier(session));
  const auto element = call.xml.open("Credentials");
  call.xml.text("AccessKeyId", credentials.access_key);
  call.xml.text("SecretAccessKey", credentials.secret_key);
  call.xml.text("SessionToken", credentials.token);
  call.xml.time("Expiration", credentials.expires_ms);
  co_return Unit{};
}

/// Adds the session policies, and writes the result that both forms of AssumeRole share.
Task<> write_assumed(StsCall& call, const identity::Snapshot& snapshot, Session session) {
  CO_TRY(add_session_policies(call.form, snapshot, session));
  CO_TRY(co_await write_credentials(call, session));
  CO_TRY_LET(const auto principal, snapshot.resolve(session));
  if (const std::string source = value_of(session.context, kSourceIdentity); !source.empty()) {
    call.xml.text("SourceIdentity", source);
  }
  const auto element = call.xml.open("AssumedRoleUser");
  call.xml.text("AssumedRoleId", user_id_of(*principal));
  call.xml.text("Arn", principal->arn);
  co_return Unit{};
}

Result<> check_may_derive(const StsCall& call) {
  if (call.form.has("SerialNumber")) return invalid("Firn does not support multi-factor authentication.");
  if (call.caller->session.table) {
    return client_error(Errc::access_denied, "Credentials that the catalog vended cannot begin another session.");
  }
  return Unit{};
}

/// A copy of the caller's session, which ends no later than the caller.
Result<Session> derived_session(const StsCall& call, const View& view, std::uint32_t seconds_max,
                                std::uint32_t seconds_default) {
  Session session = call.caller->session;
  TRY(set_times(call, session, seconds_max, seconds_default));
  end_by(session, call.caller->session.expires_ms);
  end_with_parent_key(view, session);
  return session;
}

Task<> assume_own_rights(StsCall& call, const identity::Snapshot& snapshot, const Attributes& attributes) {
  Check check{"sts:AssumeRole", "*"};
  if (call.form.has("DurationSeconds")) check.context.emplace_back(kDurationKey, call.form.text("DurationSeconds"));
  CO_TRY(co_await ask(call.access, call.caller.get(), check));
  // No trust policy approves these, and conditions on them could grant more than the caller has.
  if (!attributes.tags.empty() || !attributes.source_identity.empty()) {
    co_return invalid("Session tags and a source identity need a role.");
  }
  CO_TRY_LET(Session session, derived_session(call, snapshot, kSecondsWithoutRoleMax, kHourSeconds));
  CO_TRY(identity::check_derived(call.caller->session, session));
  co_return co_await write_assumed(call, snapshot, std::move(session));
}

/// As for a stored user, a group's Deny keeps its members out of a role.
Result<> check_groups_permit(const identity::Snapshot& snapshot, const Session& member, const std::string& role_arn) {
  if (member.group_names.empty()) return Unit{};
  TRY_LET(const identity::PrincipalPtr principal, snapshot.resolve(member));
  const DurationKey duration(member);
  for (const char* const action : {"sts:AssumeRoleWithWebIdentity", "sts:AssumeRole"}) {
    const policy::Question question{.action = action, .resource = role_arn, .context = duration, .any_request = true};
    if (identity::decide(principal.get(), question, {}).reason == identity::Decision::Reason::explicit_deny) {
      return denial(principal.get(), action, role_arn);
    }
  }
  return Unit{};
}

Task<Session> web_session_with_role(StsCall& call, const identity::Snapshot& snapshot, const Entity* role,
                                    const identity::WebIdentity& web, const Check& check) {
  const Attributes attributes{.tags = web.tags, .transitive_keys = {}, .source_identity = {}};
  CO_TRY(co_await check_role(call, snapshot, role, attributes, check));
  CO_TRY_LET(Session session, role_session(call.form, *role));
  session.context = check.context;
  add_attributes(session, attributes);
  CO_TRY(set_times(call, session, role->max_session_seconds, kHourSeconds));
  CO_TRY_LET(Session member, identity::web_group_session(snapshot, web, call.now));
  member.expires_ms = session.expires_ms;
  CO_TRY(check_groups_permit(snapshot, member, arn_of(*role)));
  session.web = std::move(member.web);
  co_return session;
}

/// As on MinIO, the session lasts as long as requested, and otherwise as long as the token. A Deny in its own policies
/// can limit that.
Task<Session> web_session_without_role(StsCall& call, const identity::Snapshot& view, const identity::WebIdentity& web,
                                       const Check& check) {
  CO_TRY(co_await ask(call.access, nullptr, check));
  CO_TRY_LET(Session session, identity::web_identity_session(view, web, call.now));
  if (call.form.has("DurationSeconds")) CO_TRY(set_times(call, session, kSecondsWithoutRoleMax, kHourSeconds));
  CO_TRY_LET(const identity::PrincipalPtr principal, view.resolve(session));
  const DurationKey duration(session);
  const policy::Question question{.action = check.action, .resource = "*", .context = duration, .any_request = true};
  const identity::Decision own = identity::decide(principal.get(), question, {});
  if (own.reason != identity::Decision::Reason::explicit_deny) co_return session;
  if (own.dialect == policy::Dialect::minio) co_return denial(principal.get(), check.action, "*");
  end_by(session, web.expires_ms);
  co_return session;
}

Task<Session> web_session(StsCall& call, const identity::Snapshot& snapshot, const RoleChoice& choice,
                          const identity::WebIdentity& web) {
  call.access.note_target("issuer", web.provider.url);
  call.access.note_target("subject", web.subject);
  Check check{"sts:AssumeRoleWithWebIdentity", "*", web.context};
  if (value_of(check.context, "aws:federatedprovider").empty()) {
    check.context.emplace_back("aws:federatedprovider", arn_of(web.provider));
  }
  if (choice.names_role) co_return co_await web_session_with_role(call, snapshot, choice.role, web, check);
  co_return co_await web_session_without_role(call, snapshot, web, check);
}

/// Writes the credentials for the token in that parameter.
Task<identity::WebIdentity> exchange_web_token(StsCall& call, std::string_view parameter) {
  CO_TRY_LET(const SnapshotPtr snapshot, co_await call.directory.after_barrier());
  const RoleChoice choice = choose_role(*snapshot, call.form.text("RoleArn"), identity::kDefaultAccount);
  const std::string token = call.form.text(parameter);
  CO_TRY_LET(identity::WebIdentity web, co_await call.tokens.verify(snapshot, choice.account, token));
  CO_TRY_LET(Session session, co_await web_session(call, *snapshot, choice, web));
  CO_TRY(co_await write_assumed(call, *snapshot, std::move(session)));
  call.xml.text("Audience", web.audience);
  call.xml.text("Provider", arn_of(web.provider));
  co_return web;
}

}  // namespace

Task<> assume_role(StsCall& call) {
  const Principal& caller = *call.caller;
  CO_TRY(check_may_derive(call));
  CO_TRY_LET(Attributes attributes, requested_attributes(call.form));
  CO_TRY_LET(const SnapshotPtr snapshot, co_await call.directory.after_barrier());
  const RoleChoice choice = choose_role(*snapshot, call.form.text("RoleArn"), caller.account);
  if (!choice.names_role) co_return co_await assume_own_rights(call, *snapshot, attributes);

  CO_TRY(inherit(caller.session, attributes));
  Check check{"sts:AssumeRole", {}};
  if (const std::string id = call.form.text("ExternalId"); !id.empty())
    check.context.emplace_back("sts:externalid", id);
  CO_TRY(co_await check_role(call, *snapshot, choice.role, attributes, check));

  CO_TRY_LET(Session session, role_session(call.form, *choice.role));
  add_attributes(session, attributes);
  // Unlike on AWS, a role does not lift the limits of a service account or of a session policy.
  session.parent_key = caller.session.parent_key;
  session.limits = caller.session.limits;
  session.origins = caller.session.origins;
  session.web = caller.session.web;
  const auto origin = std::pair(caller.session.id, caller.session.generation);
  const bool has_generation = caller.subject == identity::Subject::user || caller.subject == identity::Subject::role;
  if (has_generation && std::ranges::count(session.origins, origin) == 0) session.origins.push_back(origin);
  const bool is_chained = caller.subject == identity::Subject::role;
  CO_TRY(set_times(call, session, is_chained ? kHourSeconds : choice.role->max_session_seconds, kHourSeconds));
  if (!is_chained) end_by(session, caller.session.expires_ms);
  end_with_parent_key(*snapshot, session);
  CO_TRY(identity::check_derived(caller.session, session));
  co_return co_await write_assumed(call, *snapshot, std::move(session));
}

Task<> assume_role_with_web_identity(StsCall& call) {
  CO_TRY_LET(const identity::WebIdentity web, co_await exchange_web_token(call, "WebIdentityToken"));
  call.xml.text("SubjectFromWebIdentityToken", web.subject);
  co_return Unit{};
}

/// MinIO's other name for it.
Task<> assume_role_with_client_grants(StsCall& call) {
  CO_TRY_LET(const identity::WebIdentity web, co_await exchange_web_token(call, "Token"));
  call.xml.text("SubjectFromToken", web.subject);
  co_return Unit{};
}

Task<Session> sign_in_with_password(ldap::Server* server, identity::Directory& directory, gateway::Access& access,
                                    ldap::Password password) {
  if (server == nullptr) co_return ldap::not_configured();
  Check check{"sts:AssumeRoleWithLDAPIdentity", "*"};
  check.context.emplace_back("aws:federatedprovider", "ldap");
  CO_TRY(co_await ask(access, nullptr, check));
  // The name is noted only if the directory has it, because people mistype passwords into its field.
  const std::string login = password.login;
  bool is_known = false;
  Result<Session> session = co_await ldap::sign_in(*server, directory, std::move(password), is_known);
  if (is_known) access.note_target("subject", login);
  co_return session;
}

Task<> assume_role_with_ldap_identity(StsCall& call) {
  ldap::Password password{call.form.text("LDAPUsername"), call.form.text("LDAPPassword"),
                          std::string(call.source_address)};
  CO_TRY_LET(Session session, co_await sign_in_with_password(call.ldap, call.directory, call.access, password));
  CO_TRY(set_times(call, session, kLdapSecondsMax, kHourSeconds));
  CO_TRY_LET(const SnapshotPtr snapshot, co_await call.directory.after_barrier());
  co_return co_await write_assumed(call, *snapshot, std::move(session));
}

Task<identity::TemporaryCredentials> sign_in_with_web_token(identity::Directory& directory, identity::WebTokens& tokens,
                                                            gateway::Access& access, WebSignIn sign_in) {
  CO_TRY_LET(const SnapshotPtr snapshot, co_await directory.current());
  const RoleChoice choice = choose_role(*snapshot, sign_in.role_arn, identity::kDefaultAccount);
  if (!sign_in.role_arn.empty() && choice.role == nullptr) {
    co_return error(Errc::access_denied, "the role " + sign_in.role_arn + " does not exist");
  }
  Pairs parameters;
  parameters.emplace_back("RoleSessionName", sign_in.session_name);
  if (choice.names_role) parameters.emplace_back("DurationSeconds", std::to_string(choice.role->max_session_seconds));
  CO_TRY_LET(const Form form, Form::parse({}, parameters));
  StsCall call{form, nullptr, access, directory, tokens, sign_in.now};
  CO_TRY_LET(const identity::WebIdentity web, co_await tokens.verify(snapshot, choice.account, sign_in.token));
  CO_TRY_LET(const Session session, co_await web_session(call, *snapshot, choice, web));
  co_return co_await directory.issue(session);
}

Task<> get_session_token(StsCall& call) {
  CO_TRY(check_may_derive(call));
  const Check check{"sts:GetSessionToken", "*"};
  CO_TRY(co_await ask(call.access, call.caller.get(), check));
  if (call.caller->is_temporary()) {
    co_return client_error(Errc::access_denied, "Cannot call GetSessionToken with session credentials");
  }
  CO_TRY_LET(const SnapshotPtr snapshot, co_await call.directory.after_barrier());
  CO_TRY_LET(const Session session, derived_session(call, *snapshot, 36 * kHourSeconds, 12 * kHourSeconds));
  CO_TRY(identity::check_derived(call.caller->session, session));
  co_return co_await write_credentials(call, session);
}

Task<> get_caller_identity(StsCall& call) {
  const Check check{"sts:GetCallerIdentity", "*"};
  CO_TRY(co_await ask(call.access, call.caller.get(), check));
  call.xml.text("UserId", user_id_of(*call.caller));
  call.xml.text("Account", call.caller->account);
  call.xml.text("Arn", call.caller->arn);
  co_return Unit{};
}

}  // namespace firn::iam_api
