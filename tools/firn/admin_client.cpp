#include "admin_client.h"

#include <atomic>
#include <chrono>
#include <mutex>
#include <optional>
#include <pugixml.hpp>
#include <set>

#include "firn/base/clock.h"
#include "firn/base/json_reader.h"
#include "firn/base/try.h"
#include "firn/outbound/url.h"
#include "json_fields.h"
#include "progress.h"
#include "text.h"

namespace firn::cli {
namespace {

constexpr std::string_view kPrefix = "/firn/admin/v1/";
constexpr unsigned kFirstFailure = 300;
constexpr unsigned kMisdirected = 421;
/// A load balancer that picks at random misses a node in fewer than one of 10,000 such series.
constexpr std::size_t kAttemptsPerNode = 16;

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
  const std::string s3_code = printable(root.child_value("Code"));
  return {.code = code, .detail = s3_code, .message = s3_code + ": " + printable(root.child_value("Message"))};
}

Result<boost::json::object> parse_answer(const outbound::Response& answer) {
  if (answer.status >= kFirstFailure) return refusal(answer, code_of(answer.status));
  auto value = parse_json(answer.body);
  if (!value.is_object()) {
    return client_error(Errc::io_error, "the response is not a JSON object; check that the endpoint is a Firn server");
  }
  return std::move(value.as_object());
}

/// Repeats a request until the endpoint leads to its node. Empty if it does not. Other nodes do not execute it.
std::optional<Result<outbound::Response>> repeat_until_directed(const AdminClient& endpoint,
                                                                const outbound::UnsignedRequest& request) {
  std::set<std::string> others;
  std::size_t attempts = 0;
  do {
    auto response = endpoint.send(request);
    if (!response) return response;
    // Release 0.4.0 ignores on-node, so its response may be any node's.
    const bool is_anonymous =
        response->status < kFirstFailure && response->body.find("\"served_by\":") == std::string::npos;
    if (response->status != kMisdirected && !is_anonymous) return response;
    if (is_anonymous && request.method != "GET") {
      return client_error(Errc::io_error,
                          "a node of an earlier release has executed the request, and firn cannot follow it through a "
                          "load balancer. Until all nodes are upgraded, use the --endpoint of one node.");
    }
    others.insert(is_anonymous ? "" : response->body);
  } while (++attempts < kAttemptsPerNode * others.size());
  return std::nullopt;
}

}  // namespace

struct AdminClient::Pin {
  AdminClient endpoint;
  std::atomic<std::uint64_t> node = 0;  ///< 0 until a node of a cluster has responded.
  std::string address = {};             ///< Constant once `node` is set.
  std::atomic<bool> prefers_address = false;
  std::once_flag learned = {};
};

AdminClient AdminClient::pinned() const {
  AdminClient copy = *this;
  copy.pin_ = std::make_shared<Pin>(AdminClient(http_, credential_, terminal_));
  return copy;
}

AdminClient AdminClient::at_node(std::uint64_t node, const std::string& address) const {
  AdminClient other = at(address);
  if (!pin_ || pin_->node == 0) return other;
  other.pin_ = std::make_shared<Pin>(pin_->endpoint, node, address, true);
  return other;
}

bool AdminClient::is_load_balanced(const std::string& path) const {
  if (!pin_ || pin_->node == 0) return false;
  for (std::size_t i = 0; i < kAttemptsPerNode; ++i) {
    const auto response = pin_->endpoint.send({.method = "GET",
                                               .path = std::string(kPrefix) + path,
                                               .query = {{"on-node", std::to_string(pin_->node.load())}}});
    if (!response || response->status == kMisdirected) return response.has_value();
  }
  return false;
}

/// There are two ways to a node: its own address, which may be closed to this machine, and the endpoint, which may
/// never pick it. The one that worked last is tried first.
Result<outbound::Response> AdminClient::send_to_node(const outbound::UnsignedRequest& request) const {
  const bool prefers_address = pin_->prefers_address;
  if (!prefers_address) {
    if (auto response = repeat_until_directed(pin_->endpoint, request)) return *std::move(response);
  }
  auto direct = at(pin_->address).send(request);
  if (direct && direct->status != kMisdirected) {
    pin_->prefers_address = true;
    return direct;
  }
  if (prefers_address) {
    if (auto response = repeat_until_directed(pin_->endpoint, request)) {
      if (*response) pin_->prefers_address = false;
      if (*response || request.method != "GET") return *std::move(response);
    }
  }
  if (direct) return direct;
  return followed_by(direct.error(), "Node " + std::to_string(pin_->node.load()) + " is not reachable through " +
                                         pin_->endpoint.url() + " either.");
}

Result<boost::json::object> AdminClient::call(const std::string& method, const std::string& path, Parameters parameters,
                                              const std::string& body) const {
  const std::uint64_t node = pin_ ? pin_->node.load() : 0;
  if (pin_) parameters.emplace_back("on-node", node == 0 ? "any" : std::to_string(node));
  const outbound::UnsignedRequest request{
      .method = method, .path = std::string(kPrefix) + path, .query = std::move(parameters), .body = body};
  TRY_LET(const outbound::Response response, node == 0 ? send(request) : send_to_node(request));
  TRY_LET(boost::json::object content, parse_answer(response));
  if (!pin_ || !content.contains("served_by")) return content;
  if (node == 0)
    std::call_once(pin_->learned, [&] {
      const boost::json::object served_by = object_at(content, "served_by");
      pin_->address = text_at(served_by, "address");
      pin_->node = number_in(served_by, "node");
    });
  content.erase("served_by");
  return content;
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
  const bool is_from_proxy = status >= 502 && status <= 504;
  return client_error(Errc::io_error, "unexpected HTTP status " + std::to_string(status) +
                                          "; check that the endpoint is a Firn server" +
                                          (is_from_proxy ? ", or that its load balancer has a ready node" : ""));
}

bool Outage::gives_up(const Result<boost::json::object>& response) {
  const auto now = std::chrono::steady_clock::now();
  if (response) last_response_ = now;
  return response.code() == Errc::access_denied || now - last_response_ > limit_;
}

}  // namespace firn::cli
