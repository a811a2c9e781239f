#include "firn/iam_api/query_service.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <functional>
#include <utility>
#include <variant>
#include <vector>

#include "checks.h"
#include "firn/base/log.h"
#include "firn/base/retry.h"
#include "firn/gateway/authorized_bucket.h"
#include "firn/identity/edits.h"
#include "handlers.h"

namespace firn::iam_api {
namespace {

using gateway::ServiceRequest;
using gateway::ServiceResponse;

constexpr std::string_view kIamNamespace = "https://iam.amazonaws.com/doc/2010-05-08/";
constexpr std::string_view kStsNamespace = "https://sts.amazonaws.com/doc/2011-06-15/";
/// How often a change is checked again because its target changed after the check.
constexpr int kAttemptsMax = 4;

struct ErrorRow {
  Errc code;
  unsigned status;
  std::string_view name, message;
};

/// Other errors keep S3's status and name.
constexpr auto kErrors = std::to_array<ErrorRow>({
    {Errc::access_denied, 403, "AccessDenied", "Access denied."},
    {Errc::unauthenticated, 403, "MissingAuthenticationToken", "Request is missing Authentication Token"},
    {Errc::invalid_access_key_id, 403, "InvalidClientTokenId", "The access key does not exist."},
    {Errc::invalid_token, 403, "InvalidClientTokenId", "The security token included in the request is invalid."},
    {Errc::expired_token, 403, "ExpiredToken", "The security token included in the request is expired."},
    {Errc::invalid_identity_token, 400, "InvalidIdentityToken", "The web identity token could not be validated."},
    {Errc::identity_provider_unavailable, 400, "IDPCommunicationError", "The identity provider does not respond."},
    {Errc::validation_error, 400, "ValidationError", "A parameter is not valid."},
    {Errc::invalid_argument, 400, "InvalidInput", "A parameter is not valid."},
    {Errc::malformed_policy, 400, "MalformedPolicyDocument", "The policy is not valid."},
    {Errc::packed_policy_too_large, 400, "PackedPolicyTooLarge", "The session policies and tags are too large."},
    {Errc::no_such_entity, 404, "NoSuchEntity", "The entity does not exist."},
    {Errc::entity_already_exists, 409, "EntityAlreadyExists", "The entity already exists."},
    {Errc::delete_conflict, 409, "DeleteConflict", "The entity is still in use."},
    {Errc::limit_exceeded, 409, "LimitExceeded", "The request exceeds a limit."},
    {Errc::source_changed, 409, "ConcurrentModification", "The entity changed during the request. Try again."},
});
constexpr ErrorRow kExpiredWebToken{Errc::expired_token, 400, "ExpiredTokenException", "The token has expired."};
constexpr ErrorRow kMissingAction{Errc::invalid_request, 400, "MissingAction", "The parameter Action is missing."};

const ErrorRow* find_error(Errc code) {
  const auto* const row = std::ranges::find(kErrors, code, &ErrorRow::code);
  return row == kErrors.end() ? nullptr : row;
}

ServiceResponse xml_response(unsigned status, std::string_view root, std::string_view xmlns, std::string_view inner) {
  return {.status = status,
          .headers = {{"Content-Type", "text/xml"}},
          .body = fmt::format("<{0} xmlns=\"{1}\">{2}</{0}>\n", root, xmlns, inner)};
}

// minio-go reads errors only in the namespace of STS. AWS's SDKs ignore the namespace.
ServiceResponse error_response(const ErrorRow& row, std::string_view message, std::string_view request_id) {
  XmlWriter xml;
  {
    const auto element = xml.open("Error");
    xml.text("Type", row.status < 500 ? "Sender" : "Receiver");
    xml.text("Code", row.name);
    xml.text("Message", message.empty() ? row.message : message);
  }
  xml.text("RequestId", request_id);
  ServiceResponse response = xml_response(row.status, "ErrorResponse", kStsNamespace, xml.written());
  response.error_code = row.name;
  return response;
}

ServiceResponse format_error(const gateway::ServiceError& failure) {
  const ErrorRow as_in_s3{failure.code, failure.status, failure.s3_code, {}};
  const ErrorRow* const row = find_error(failure.code);
  return error_response(row != nullptr ? *row : as_in_s3, failure.message, failure.request_id);
}

ServiceResponse result_response(const Action& action, std::string_view result, std::string_view request_id) {
  XmlWriter metadata;
  {
    const auto element = metadata.open("ResponseMetadata");
    metadata.text("RequestId", request_id);
  }
  const bool is_sts = std::holds_alternative<Sts>(action.handler);
  ServiceResponse response =
      xml_response(200, fmt::format("{}Response", action.name), is_sts ? kStsNamespace : kIamNamespace,
                   fmt::format("<{0}Result>{1}</{0}Result>{2}", action.name, result, metadata.written()));
  response.headers.emplace_back("x-amzn-RequestId", request_id);
  return response;
}

/// A service account or one of its sessions, or a session of a user or root without a role.
bool stands_in(const identity::View& view, const identity::Principal& caller) {
  using identity::Subject;
  const bool has_own_rights = caller.subject == Subject::role || caller.subject == Subject::web_identity;
  return caller.is_service_account || service_account_of(view, caller) != nullptr ||
         (is_derived(caller) && !has_own_rights);
}

/// Names the server's root key as the parent of its sessions, so that role sessions end when that key changes.
identity::PrincipalPtr caller_of(const gateway::Identity& sender) {
  const identity::PrincipalPtr& known = sender.principal;
  if (!known || known->subject != identity::Subject::server_root || known->is_temporary()) return known;
  auto root = std::make_shared<identity::Principal>(*known);
  root->session.parent_key = sender.access_key;
  return root;
}

/// Runs a change, but only if the transaction's state calls for the very checks that have passed.
Result<> write_checked(Call& call, Transaction& changes, const std::vector<Check>& passed) {
  TRY_LET(const auto needed, checks_of(call));
  if (needed != passed) return Errc::source_changed;
  // Any change could leave behind a user, key or role without the caller's limits.
  if (is_limited(changes, call.caller)) {
    return client_error(Errc::access_denied, "Credentials with a session or service account policy cannot change IAM.");
  }
  if (stands_in(changes, call.caller)) {
    return client_error(Errc::access_denied, "Service accounts and sessions without a role cannot change IAM.");
  }
  return std::get<Write>(call.action.handler)(call, changes);
}

/// IAM's responses have no place for a warning.
void log_review(std::string_view action, const std::string& document) {
  for (const std::string& warning : policy::review(document, policy::Kind::identity).warnings) {
    log::warn("the policy of {} may not work as intended. {}", action, warning);
  }
}

class QueryService final : public gateway::Service {
 public:
  QueryService(identity::Directory& directory, identity::WebTokens& tokens, ldap::Server* ldap)
      : directory_(directory), tokens_(tokens), ldap_(ldap) {}

  Result<gateway::ServiceRoute> route(const ServiceRequest& request) const override {
    if (request.method != "POST" && request.method != "GET") return Errc::method_not_allowed;
    gateway::ServiceRoute route;
    route.operation = "QueryApi";
    route.body_bytes_max = kFormBytesMax;
    route.handler_authorizes = true;
    return route;
  }

  Task<ServiceResponse> handle(const ServiceRequest& request, const gateway::ServiceRoute& /*route*/) override {
    CO_TRY_LET(Form form, Form::parse(request.body, request.parameters));
    const std::string name = form.text("Action");
    if (name.empty()) co_return error_response(kMissingAction, {}, request.request_id);
    const Action* const action = find_action(name);
    if (action == nullptr) {
      const std::string_view shown = check_name("Action", name, 128) ? std::string_view(name) : "of this request";
      co_return client_error(Errc::not_implemented, fmt::format("Firn does not implement the action {}.", shown));
    }
    const std::string document = form.text("PolicyDocument");
    const auto result = co_await run(request, *action, std::move(form));
    ServiceResponse response;
    if (result) {
      response = result_response(*action, *result, request.request_id);
    } else {
      const Error& failure = result.error();
      const ErrorRow* const row = failure.code == Errc::expired_token ? &kExpiredWebToken : find_error(failure.code);
      if (row == nullptr) co_return failure;
      response = error_response(*row, failure.message, request.request_id);
    }
    if (result && !document.empty()) log_review(action->name, document);
    response.operation = action->name;
    co_return response;
  }

 private:
  /// Returns the contents of the result element.
  Task<std::string> run(const ServiceRequest& request, const Action& action, Form form) {
    const Sts* const sts = std::get_if<Sts>(&action.handler);
    const bool is_federated = action.name.starts_with("AssumeRoleWith");
    if (request.identity.principal == nullptr && !is_federated) co_return Errc::unauthenticated;
    // The signer's rights would decide in place of those of the token or the password.
    if (request.identity.principal != nullptr && is_federated) {
      co_return client_error(Errc::validation_error, fmt::format("{} must not be signed.", action.name));
    }
    CO_TRY(form.restrict_to(action.parameters));
    for (const char* name : {"UserName", "PolicyName", "PolicyArn", "AccessKeyId", "RoleSessionName"}) {
      if (form.has(name)) request.access->note_target(name, form.text(name));
    }
    if (sts != nullptr) {
      CO_TRY(co_await gateway::metadata_of(request).barrier());  // The handlers take no other.
      StsCall call{form,    caller_of(request.identity), *request.access, directory_,
                   tokens_, request.received_ms,         ldap_,           request.source_address};
      CO_TRY(co_await (*sts)(call));
      co_return call.xml.written();
    }
    const auto attempt = [&] { return run_iam(request, action, form); };
    co_return co_await retry_on<Errc::source_changed>(kAttemptsMax, attempt);
  }

  Task<std::string> run_iam(const ServiceRequest& request, const Action& action, const Form& form) {
    const identity::Principal& caller = *request.identity.principal;
    CO_TRY_LET(const identity::SnapshotPtr snapshot, co_await directory_.current());
    Call call{action, form, caller, *snapshot, request.received_ms};
    CO_TRY_LET(const std::vector<Check> checks, checks_of(call));
    for (const Check& check : checks) CO_TRY(co_await ask(*request.access, &caller, check));
    if (const Read* const read = std::get_if<Read>(&action.handler)) {
      CO_TRY((*read)(call));
      co_return call.xml.written();
    }
    std::string result;
    const std::function<Result<>(Transaction&)> edit = [&](Transaction& changes) -> Result<> {
      Call attempt{action, form, caller, changes, request.received_ms};
      TRY(write_checked(attempt, changes, checks));
      result = attempt.xml.written();
      return Unit{};
    };
    CO_TRY(co_await directory_.change(edit));
    co_return result;
  }

  identity::Directory& directory_;
  identity::WebTokens& tokens_;
  ldap::Server* const ldap_;
};

}  // namespace

std::unique_ptr<gateway::Service> make_service(identity::Directory& directory, identity::WebTokens& tokens,
                                               ldap::Server* ldap) {
  return std::make_unique<QueryService>(directory, tokens, ldap);
}

gateway::Mount mount_of(gateway::Service& service) {
  return {.prefix = {},
          .authentication = gateway::Authentication::query_api,
          .service = &service,
          .error_format = format_error};
}

}  // namespace firn::iam_api
