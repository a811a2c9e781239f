#include "s3/credentials.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdlib>
#include <fstream>
#include <iomanip>
#include <utility>

#include "firn/base/clock.h"

namespace firn::outbound {
namespace {

constexpr int kWebTokenBytesMax = 20'000;  // AWS's limit.
/// Also the pause after a failed renewal, while the former keys are valid.
constexpr std::chrono::seconds kRenewalTime{10};

Result<Url> sts_url_of(const std::string& region) {
  if (const char* const stated = secure_getenv("AWS_ENDPOINT_URL_STS")) return parse_url(stated);
  return parse_url(fmt::format("https://sts.{}.amazonaws.com{}", region, region.starts_with("cn-") ? ".cn" : ""));
}

Error role_failure(std::string_view reason) {
  return error(Errc::io_error, fmt::format("cannot assume the role: {}", reason));
}

/// Kubernetes replaces the file before its token expires. It is small, and in memory.
Result<std::string> read_web_token() {
  const char* const path = secure_getenv("AWS_WEB_IDENTITY_TOKEN_FILE");
  if (path == nullptr) return role_failure("the environment has no AWS_WEB_IDENTITY_TOKEN_FILE");
  std::string token;
  if (std::ifstream(path) >> std::setw(kWebTokenBytesMax) >> token) return token;
  return role_failure("cannot read AWS_WEB_IDENTITY_TOKEN_FILE");
}

}  // namespace

CredentialSource::CredentialSource(const boost::asio::any_io_executor& executor, const Target& store,
                                   const S3Bucket& bucket)
    : role_arn_(bucket.options.role_arn),
      credentials_{bucket.access_key, bucket.secret_key, bucket.options.session_token} {
  if (role_arn_.empty()) return;
  sts_url_ = sts_url_of(bucket.region);
  if (!sts_url_) return;
  // A request names the proxy and the CA, so the proxy may carry the token only in TLS that the server itself trusts.
  const auto proxy = sts_url_->origin.tls ? parse_proxy(bucket.options.proxy).value() : std::nullopt;
  const bool shares_ca = !proxy && sts_url_->origin == store.origin;
  sts_ = std::make_unique<Client>(executor, Target{.origin = sts_url_->origin,
                                                   .ca_pem = shares_ca ? store.ca_pem : "",
                                                   .proxy = proxy,
                                                   .waiting_max = store.connections_max,
                                                   .stall_timeout = store.stall_timeout});
}

Task<Credentials> CredentialSource::current() {
  const SteadyClock::time_point now = SteadyClock::now();
  if (role_arn_.empty() || now < std::min(renewal_, expiry_)) co_return credentials_;
  renewal_ = now + kRenewalTime;
  Result<Credentials> renewed = co_await assume_role();
  if (!renewed) {
    if (SteadyClock::now() < expiry_) co_return credentials_;
    co_return renewed;
  }
  credentials_ = *std::move(renewed);
  const std::chrono::milliseconds lifetime(credentials_.expires_ms - system_clock_source().now_unix_ms());
  expiry_ = now + lifetime;
  renewal_ = now + lifetime / 2;
  co_return credentials_;
}

Task<Credentials> CredentialSource::assume_role() {
  if (!sts_) co_return role_failure("the URL of the STS endpoint is invalid");
  CO_TRY_LET(const std::string token, read_web_token());
  Request request{.method = "POST", .path = sts_url_->path, .idempotent = true, .response_bytes_max = kErrorBytesMax};
  request.headers.emplace_back("Content-Type", "application/x-www-form-urlencoded");
  request.body = fmt::format(
      "Action=AssumeRoleWithWebIdentity&Version=2011-06-15&RoleSessionName=firn&RoleArn={}&WebIdentityToken={}",
      percent_encode(role_arn_), percent_encode(token));
  const auto response = co_await sts_->send(request);
  if (!response) co_return role_failure(response.error().message);
  if (response->status != 200) co_return role_failure(parse_error(response->status, response->body, token).message);
  auto credentials = parse_role_credentials(response->body);
  if (!credentials) co_return role_failure("the response has no credentials");
  co_return *std::move(credentials);
}

std::string CredentialSource::masked(std::string text) const {
  return mask(mask(std::move(text), credentials_.session_token), credentials_.secret_key);
}

void CredentialSource::close() {
  if (sts_) sts_->close();
}

}  // namespace firn::outbound
