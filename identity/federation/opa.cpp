#include <fmt/format.h>

#include <boost/json/serialize.hpp>
#include <utility>

#include "firn/federation/federation.h"
#include "firn/outbound/shared_client.h"
#include "jwt.h"

namespace firn::federation {
namespace {

namespace json = boost::json;

constexpr std::chrono::seconds kOpaTimeout{3};
constexpr std::size_t kConnectionsMax = 32;
constexpr std::size_t kWaitingMax = 4096;
constexpr unsigned kOpaOk = 200;

void add_conditions(const identity::NameValues& pairs, json::object& conditions) {
  for (const auto& [name, value] : pairs) {
    json::value& values = conditions[name];
    if (values.is_null()) values.emplace_array();
    values.get_array().emplace_back(value);
  }
}

/// "account", "action", "bucket", "object" and "owner" mean what they mean to MinIO's access plugin.
std::string input_of(const identity::ExternalQuestion& question) {
  json::object conditions;
  add_conditions(question.context, conditions);
  json::object input{{"account", question.access_key},
                     {"action", question.action},
                     {"bucket", question.bucket},
                     {"object", question.name},
                     {"resource", question.resource},
                     {"owner", false},
                     {"principal", nullptr}};
  if (const identity::Principal* principal = question.principal.get()) {
    add_conditions(principal->context, conditions);
    input["principal"] =
        json::object{{"arn", principal->arn}, {"account", principal->account}, {"name", principal->name}};
  }
  input["conditions"] = std::move(conditions);
  json::object body;
  body["input"] = std::move(input);
  return json::serialize(body);
}

Result<> read_decision(const outbound::Response& response) {
  if (response.status != kOpaOk)
    return error(Errc::authorizer_unavailable, fmt::format("OPA returned {}", response.status));
  const json::object body = parse_object(response.body);
  const json::value* result = body.if_contains("result");
  if (result != nullptr && result->is_object()) result = result->get_object().if_contains("allow");
  // An undefined decision denies.
  return result != nullptr && result->is_bool() && result->get_bool() ? Result<>() : Errc::access_denied;
}

class Opa final : public identity::ExternalAuthorizer {
 public:
  Opa(Runtime& runtime, const OpaOptions& options, const outbound::Url& url)
      : client_(runtime, {.origin = url.origin,
                          .ca_pem = options.ca_pem,
                          .connections_max = kConnectionsMax,
                          .waiting_max = kWaitingMax,
                          .stall_timeout = kOpaTimeout,
                          .timeout = kOpaTimeout}),
        request_{
            .method = "POST", .path = url.path, .headers = {{"Content-Type", "application/json"}}, .idempotent = true} {
    if (options.token.empty()) return;
    // MinIO's variable has the whole header value.
    const bool has_scheme = options.token.find(' ') != std::string::npos;
    request_.headers.emplace_back("Authorization", has_scheme ? options.token : "Bearer " + options.token);
  }

  Task<> confirm(identity::ExternalQuestion question) override {
    outbound::Request request = request_;
    request.body = input_of(question);
    const Result<outbound::Response> response = co_await client_.send(request);
    if (!response) co_return error(Errc::authorizer_unavailable, "OPA: " + response.error().detail);
    co_return read_decision(*response);
  }

 private:
  outbound::SharedClient client_;
  outbound::Request request_;
};

}  // namespace

Result<std::unique_ptr<identity::ExternalAuthorizer>> make_opa(Runtime& runtime, OpaOptions options) {
  const auto url = outbound::parse_url(options.url);
  if (!url) return client_error(Errc::invalid_argument, "--opa-url: " + url.error().message);
  return std::unique_ptr<identity::ExternalAuthorizer>(std::make_unique<Opa>(runtime, options, *url));
}

}  // namespace firn::federation
