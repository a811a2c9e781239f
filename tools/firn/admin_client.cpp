#include "admin_client.h"

#include <chrono>
#include <pugixml.hpp>

#include "firn/base/clock.h"
#include "firn/base/json_reader.h"
#include "firn/base/try.h"
#include "firn/outbound/url.h"
#include "progress.h"
#include "text.h"

namespace firn::cli {
namespace {

constexpr std::string_view kPrefix = "/firn/admin/v1/";
constexpr unsigned kFirstFailure = 300;

Errc code_of(unsigned status) {
  constexpr unsigned kForbidden = 403, kConflict = 409, kInternal = 500, kNotImplemented = 501;
  if (status == kForbidden) return Errc::access_denied;
  if (status == kConflict) return Errc::conditional_request_conflict;
  return status >= kInternal && status != kNotImplemented ? Errc::slow_down : Errc::invalid_request;
}

/// The error in the XML of S3 or STS.
Error refusal(const outbound::Response& answer, Errc code) {
  pugi::xml_document document;
  const bool parsed = document.load_buffer(answer.body.data(), answer.body.size());
  const auto root = document.select_node("/Error | /ErrorResponse/Error").node();
  if (!parsed || !root) return unexpected_status(answer.status);
  return client_error(code, printable(root.child_value("Code")) + ": " + printable(root.child_value("Message")));
}

Result<boost::json::object> parse_answer(const outbound::Response& answer) {
  if (answer.status >= kFirstFailure) return refusal(answer, code_of(answer.status));
  auto value = parse_json(answer.body);
  if (!value.is_object()) {
    return client_error(Errc::io_error, "the response is not a JSON object; check that the endpoint is a Firn server");
  }
  return std::move(value.as_object());
}

}  // namespace

Result<boost::json::object> AdminClient::call(const std::string& method, const std::string& path, Parameters parameters,
                                              const std::string& body) const {
  TRY_LET(const outbound::Response response,
          send({.method = method, .path = std::string(kPrefix) + path, .query = std::move(parameters), .body = body}));
  return parse_answer(response);
}

Result<outbound::Response> AdminClient::call_s3(outbound::UnsignedRequest request) const {
  auto response = send(std::move(request));
  if (response && response->status >= kFirstFailure) return refusal(*response, code_of_status(response->status));
  return response;
}

Result<outbound::Response> AdminClient::send(outbound::UnsignedRequest request, Path path) const {
  const Progress progress(
      terminal_, "Waiting for " + url(),
      request.method == "GET" ? "Nothing was changed." : "The request may still take effect on the server.");
  const std::string given_path = request.path;
  request.headers.emplace_back("host", http_.endpoint().authority());
  if (!credential_.session_token.empty())
    request.headers.emplace_back("x-amz-security-token", credential_.session_token);
  auto signed_request = outbound::sign_v4(std::move(request), {credential_.access_key, credential_.secret_key},
                                          system_clock_source().now_unix_ms());
  if (path == Path::encoded) signed_request.path.replace(0, signed_request.path.find('?'), given_path);
  return http_.exchange(std::move(signed_request));
}

Result<Credential> exchange_web_token(const HttpClient& http, const WebToken& web) {
  using outbound::percent_encode;
  outbound::Request request{.method = "POST", .path = "/"};
  request.headers.emplace_back("Content-Type", "application/x-www-form-urlencoded");
  request.body = "Action=AssumeRoleWithWebIdentity&Version=2011-06-15&WebIdentityToken=" + percent_encode(web.token) +
                 "&RoleSessionName=" + percent_encode(web.session_name);
  if (!web.role_arn.empty()) request.body += "&RoleArn=" + percent_encode(web.role_arn);
  TRY_LET(const outbound::Response response, http.exchange(std::move(request)));
  if (response.status >= kFirstFailure) return refusal(response, code_of(response.status));
  pugi::xml_document document;
  document.load_buffer(response.body.data(), response.body.size());
  const auto keys = document.document_element().child("AssumeRoleWithWebIdentityResult").child("Credentials");
  if (!keys) return unexpected_status(response.status);
  return Credential{keys.child_value("AccessKeyId"), keys.child_value("SecretAccessKey"),
                    keys.child_value("SessionToken")};
}

Errc code_of_status(unsigned status) { return status == 404 ? Errc::not_found : code_of(status); }

Error unexpected_status(unsigned status) {
  return client_error(Errc::io_error, "unexpected HTTP status " + std::to_string(status) +
                                          "; check that the endpoint is a Firn server");
}

bool Outage::gives_up(const Result<boost::json::object>& response) {
  const auto now = std::chrono::steady_clock::now();
  if (response) last_response_ = now;
  return response.code() == Errc::access_denied || now - last_response_ > limit_;
}

}  // namespace firn::cli
