#include "vault.h"

#include <fmt/format.h>

#include <boost/json/parse.hpp>
#include <boost/json/serialize.hpp>
#include <fstream>
#include <utility>

#include "firn/base/digest.h"
#include "firn/kms/request_counters.h"

namespace firn::kms {
namespace {

namespace json = boost::json;

constexpr unsigned kOk = 200;
constexpr unsigned kNotFound = 404;

Error unavailable(const std::string& why) { return error(Errc::kms_unavailable, "Vault: " + why); }

std::string base_path(std::string path, const std::string& mount) {
  if (!path.ends_with('/')) path += '/';
  return path + "v1/" + outbound::percent_encode(mount, "/");
}

Result<std::string> text_member(const json::object& data, std::string_view name) {
  const json::value* value = data.if_contains(name);
  if (value == nullptr || !value->is_string()) return unavailable(fmt::format("the response has no {}", name));
  return std::string(value->get_string());
}

Counter& requests(const std::string& outcome) {
  return metrics().counter("firn_kms_requests_total", "Requests to Vault", MetricLabels(1, {"outcome", outcome}));
}

Counter& counter_for(const Result<outbound::Response>& response, bool reads_key) {
  const RequestCounters& counters = request_counters();
  if (!response) return counters.failed;
  if (response->status == kOk) return counters.succeeded;
  if (response->status == kNotFound && reads_key) return counters.no_such_key;
  return response->status / 100 == 4 ? counters.rejected : counters.failed;
}

}  // namespace

const RequestCounters& request_counters() {
  static const RequestCounters counters{requests("succeeded"), requests("no_such_key"), requests("rejected"),
                                        requests("failed")};
  return counters;
}

Vault::Vault(Runtime& runtime, VaultOptions options, const outbound::Url& url)
    : runtime_(runtime),
      options_(std::move(options)),
      base_path_(base_path(url.path, options_.mount)),
      client_(runtime, {.origin = url.origin,
                        .ca_pem = options_.ca_pem,
                        .stall_timeout = std::chrono::seconds(5),
                        .timeout = std::chrono::seconds(5)}) {
  request_counters();  // An alert on failures needs the counters to exist before the first one.
}

Task<std::string> Vault::token() {
  if (options_.token_path.empty()) co_return options_.token;
  const std::function<Result<std::string>()> read = [this]() -> Result<std::string> {
    std::string token;
    if (!(std::ifstream(options_.token_path) >> token)) return unavailable("cannot read " + options_.token_path);
    return token;
  };
  co_return co_await run_blocking(runtime_, read);
}

Task<json::object> Vault::call(std::string_view operation, std::string key, json::object body) {
  outbound::Request request{.method = body.empty() ? "GET" : "POST",
                            .path = fmt::format("{}/{}/{}", base_path_, operation, outbound::percent_encode(key)),
                            .body = body.empty() ? "" : json::serialize(body),
                            .idempotent = true};
  CO_TRY_LET(std::string secret, co_await token());
  request.headers.emplace_back("X-Vault-Token", std::move(secret));
  if (!options_.name_space.empty()) request.headers.emplace_back("X-Vault-Namespace", options_.name_space);
  const Result<outbound::Response> response = co_await client_.send(request);
  counter_for(response, body.empty()).add();
  if (!response) co_return unavailable(response.error().detail);
  if (response->status == kNotFound && body.empty()) co_return no_such_key(key);
  if (response->status != kOk)
    co_return unavailable(fmt::format("{} of key {} returned {}", operation, key, response->status));
  boost::system::error_code failure;
  json::value parsed = json::parse(response->body, failure);
  json::value* data = parsed.is_object() ? parsed.get_object().if_contains("data") : nullptr;
  if (data == nullptr || !data->is_object()) co_return unavailable("the response is not that of a transit engine");
  co_return std::move(data->get_object());
}

Task<std::string> Vault::encrypt(std::string key, std::string plaintext) {
  // With a privileged token, encrypting would create the key that a client names.
  CO_TRY(co_await call("keys", key, json::object()));
  json::object body;
  body["plaintext"] = to_base64(plaintext);
  CO_TRY_LET(const json::object data, co_await call("encrypt", std::move(key), std::move(body)));
  co_return text_member(data, "ciphertext");
}

Task<std::string> Vault::decrypt(std::string key, std::string ciphertext) {
  json::object body;
  body["ciphertext"] = ciphertext;
  CO_TRY_LET(const json::object data, co_await call("decrypt", std::move(key), std::move(body)));
  CO_TRY_LET(const std::string encoded, text_member(data, "plaintext"));
  std::string plaintext;
  if (!from_base64(encoded, plaintext)) co_return unavailable("the plaintext is not base64");
  co_return plaintext;
}

}  // namespace firn::kms
