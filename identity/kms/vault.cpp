#include "vault.h"

#include <fmt/format.h>

#include <boost/asio/this_coro.hpp>
#include <boost/json/parse.hpp>
#include <boost/json/serialize.hpp>
#include <fstream>
#include <utility>

#include "firn/base/digest.h"
#include "firn/base/json_reader.h"
#include "firn/kms/request_counters.h"

namespace firn::kms {
namespace {

namespace json = boost::json;

constexpr unsigned kOk = 200;
constexpr unsigned kNotFound = 404;
/// A standby sends the first if it cannot forward a request, and the second while it is behind.
constexpr unsigned kRedirect = 307, kNotYetReplicated = 412;
constexpr std::chrono::seconds kVaultTimeout{5};
constexpr std::size_t kVaultErrorBytesMax = 200;

Error unavailable(const std::string& why) { return error(Errc::kms_unavailable, "Vault: " + why); }

std::string base_path(std::string path, const std::string& mount) {
  if (!path.ends_with('/')) path += '/';
  return path + "v1/" + outbound::percent_encode(mount, "/");
}

Result<std::string> text_member(const json::object& data, std::string_view name) {
  if (const auto text = find_string(data, name)) return std::string(*text);
  return unavailable(fmt::format("the response has no {}", name));
}

/// The first of the response's `errors`. A key that does not exist has none.
std::string error_text(const outbound::Response& response) {
  boost::system::error_code failure;
  const json::value parsed = json::parse(response.body, failure);
  const json::value* first = parsed.find_pointer("/errors/0", failure);
  if (first == nullptr || !first->is_string()) return {};
  return outbound::percent_encode(first->get_string().subview(0, kVaultErrorBytesMax), " \"'*,/:()");
}

outbound::Target vault_target(const outbound::Origin& origin, const VaultOptions& options) {
  return {.origin = origin, .ca_pem = options.ca_pem, .stall_timeout = kVaultTimeout, .timeout = kVaultTimeout};
}

/// Repeats the request at the active node, but never without the TLS that the first one had.
Task<outbound::Response> follow_redirect(outbound::Request request, std::string location, bool needs_tls,
                                         const VaultOptions& options) {
  const auto url = outbound::parse_url_with_query(location);
  if (!url || (needs_tls && !url->origin.tls))
    co_return error(Errc::io_error, "a standby redirects to an unusable URL");
  outbound::Client client(co_await boost::asio::this_coro::executor, vault_target(url->origin, options));
  request.path = url->path;
  co_return co_await client.send(request);
}

bool reports_no_key(const outbound::Response& response, bool reads_key) {
  return reads_key && response.status == kNotFound && error_text(response).empty();
}

Counter& requests(const std::string& outcome) {
  return metrics().counter("firn_kms_requests_total", "Requests to Vault", MetricLabels(1, {"outcome", outcome}));
}

Counter& counter_for(const Result<outbound::Response>& response, bool reads_key) {
  const RequestCounters& counters = request_counters();
  if (!response) return counters.failed;
  if (response->status == kOk) return counters.succeeded;
  if (reports_no_key(*response, reads_key)) return counters.no_such_key;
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
      uses_tls_(url.origin.tls),
      client_(runtime, vault_target(url.origin, options_)) {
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
                            .idempotent = true,
                            .transient_status = kNotYetReplicated};
  CO_TRY_LET(std::string secret, co_await token());
  request.headers.emplace_back("X-Vault-Token", std::move(secret));
  if (!options_.name_space.empty()) request.headers.emplace_back("X-Vault-Namespace", options_.name_space);
  Result<outbound::Response> response = co_await client_.send(request);
  if (response && response->status == kRedirect) {
    std::string location(response->header("location"));
    response = co_await follow_redirect(std::move(request), std::move(location), uses_tls_, options_);
  }
  counter_for(response, body.empty()).add();
  if (!response) co_return unavailable(response.error().detail);
  if (reports_no_key(*response, body.empty())) co_return no_such_key(key);
  if (response->status != kOk) {
    const std::string text = error_text(*response);
    co_return unavailable(
        fmt::format("{} of key {} returned {}{}{}", operation, key, response->status, text.empty() ? "" : ": ", text));
  }
  json::value parsed = parse_json(response->body);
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
