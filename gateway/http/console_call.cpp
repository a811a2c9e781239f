#include "http/console_call.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "auth/claim.h"
#include "auth/signature_v4.h"
#include "auth/uri_encoding.h"
#include "firn/base/digest.h"
#include "firn/base/time_formats.h"
#include "firn/base/try.h"
#include "firn/gateway/explain.h"
#include "firn/objects/names.h"
#include "s3/request_access.h"
#include "s3/request_body.h"
#include "s3/version_ids.h"

namespace firn::gateway {
namespace {

using boost::beast::iequals;

constexpr std::string_view kSessionCookie = "firn_session";

std::string session_cookie_name(std::size_t part) {
  return part == 0 ? std::string(kSessionCookie) : fmt::format("{}{}", kSessionCookie, part + 1);
}

/// The CSRF token is derived from the cookie's random seal.
identity::SignIn sign_in_of(const identity::Principal* principal, const std::string& csrf_token, UnixMs expires_ms) {
  return {principal != nullptr ? principal->id : std::string(), csrf_token, expires_ms};
}

/// The ":9001" of a Host header. Empty if it has no port.
std::string_view port_suffix(std::string_view host) {
  const std::size_t colon = host.find_last_not_of("0123456789");
  return colon != std::string_view::npos && host[colon] == ':' ? host.substr(colon) : std::string_view();
}

/// The Host header that a browser sends to this origin. Empty for the origin "null".
std::string_view host_of(std::string_view origin) {
  const std::size_t scheme_end = origin.find("://");
  if (scheme_end == std::string_view::npos) return {};
  const std::string_view host = origin.substr(scheme_end + 3);
  const std::string_view usual_port = origin.starts_with("https:") ? ":443" : ":80";
  return host.ends_with(usual_port) ? host.substr(0, host.size() - usual_port.size()) : host;
}

/// Browsers remove the segments "." and ".." from a path, so such a key has its slashes encoded.
std::string object_path(const LinkRequest& link) {
  const std::string enclosed = '/' + link.key + '/';
  const bool has_dots = enclosed.find("/./") != std::string::npos || enclosed.find("/../") != std::string::npos;
  std::string path = '/' + link.bucket + '/';
  append_percent_encoded(path, link.key, has_dots ? "" : "/");
  return path;
}

Result<std::string> presigned_url(const Request& request, const CallerCredential& caller, const std::string& endpoint,
                                  const LinkRequest& link) {
  const auto time = SigningTime::from_amz_date(amz_date(request.received_ms));
  if (!time) return error(Errc::internal, "the clock is out of range");
  const std::string scope = fmt::format("{}/{}/s3/aws4_request", time->day(), request.region);
  std::string query = "X-Amz-Algorithm=AWS4-HMAC-SHA256";
  const auto add = [&query](std::string_view name, std::string_view value) {
    if (!value.empty()) append_percent_encoded(query.append("&").append(name).append("="), value);
  };
  add("X-Amz-Credential", caller.credential->access_key + '/' + scope);
  add("X-Amz-Date", time->text());
  add("X-Amz-Expires", std::to_string(link.lifetime.count()));
  add("X-Amz-Security-Token", caller.token);
  add("X-Amz-SignedHeaders", "host");
  add("versionId", link.version_id);

  const std::string path = object_path(link);
  Fields headers;
  headers.set("Host", host_of(endpoint));
  const Query decoded;
  const RequestToSign sent{.method = "GET", .raw_path = path, .raw_query = query, .query = decoded, .headers = headers};
  std::string canonical, to_sign;
  if (!append_canonical_request(canonical, sent, "host", "UNSIGNED-PAYLOAD", PathSpelling::reencoded)) {
    return client_error(Errc::invalid_argument, "The link would be too long.");
  }
  append_string_to_sign(to_sign, *time, scope, canonical);
  const SigningKey key = derive_signing_key(caller.credential->secret_key, {scope, time->day(), request.region, "s3"});
  return fmt::format("{}{}?{}&X-Amz-Signature={}", endpoint, path, query, sign(key, to_sign));
}

}  // namespace

std::string url_of_port(const Request& request, std::uint16_t port) {
  std::string_view host = request.host;
  host.remove_suffix(port_suffix(host).size());
  return fmt::format("{}://{}:{}", request.tls ? "https" : "http", host, port);
}

std::string_view ConsoleCall::method() const { return boost::beast::http::to_string(request_.method); }

std::string_view ConsoleCall::parameter(std::string_view name) const {
  const std::string* const value = request_.query.find(name);
  return value != nullptr ? std::string_view(*value) : std::string_view();
}

Access& ConsoleCall::access() { return *request_.access; }

bool ConsoleCall::is_public(std::string_view action, const Resource& resource) const {
  const KnownBucket* const bucket = request_.access->buckets().loaded(resource.bucket);
  if (bucket == nullptr || bucket->access == nullptr) return false;
  const Need need{action, resource};
  const ConditionKeys keys(request_, request_.access->arrival(), need, nullptr, bucket->access->owner_account());
  return explain_decision(nullptr, action, resource, bucket->access, keys).allowed;
}

Task<std::string> ConsoleCall::read_body(std::size_t bytes_max) {
  CO_TRY_LET(Document document, co_await read_whole_body(*request_.body, context_.unverified_documents, bytes_max));
  co_return std::move(document.text);
}

bool ConsoleCall::is_secure() const {
  const std::string& url = port_.options.url;
  return request_.access->arrival().secure || (url.starts_with("https:") && iequals(host_of(url), request_.host));
}

std::string ConsoleCall::console_url() const {
  if (!port_.options.url.empty()) return port_.options.url + port_.options.path;
  return (is_secure() ? "https://" : "http://") + request_.host;
}

std::string ConsoleCall::s3_url() const {
  return port_.options.s3_url.empty() ? url_of_port(request_, port_.s3_port) : port_.options.s3_url;
}

/// Cookies ignore ports, so the name tells the consoles of one host apart. No subdomain can set a __Host- cookie.
std::string ConsoleCall::cookie_name(std::string_view name) const {
  const std::string_view port = port_suffix(request_.host);
  return fmt::format("{}{}{}{}", is_secure() ? "__Host-" : "", name, port.empty() ? "" : "_",
                     port.substr(port.empty() ? 0 : 1));
}

std::string_view ConsoleCall::cookie(std::string_view name) const {
  return find_cookie(request_.header("Cookie"), cookie_name(name));
}

void ConsoleCall::set_cookie(std::string_view name, std::string_view value, std::chrono::seconds lifetime,
                             std::string_view same_site) {
  cookies_.emplace_back("Set-Cookie",
                        fmt::format("{}={}; Path=/; Max-Age={}; HttpOnly; SameSite={}{}", cookie_name(name), value,
                                    lifetime.count(), same_site, is_secure() ? "; Secure" : ""));
}

void ConsoleCall::set_lax_cookie(std::string_view name, std::string_view value, std::chrono::seconds lifetime) {
  set_cookie(name, value, lifetime, "Lax");
}

/// Only a full part is continued, so a part that an earlier session has left is ignored.
std::string ConsoleCall::session_cookie() const {
  std::string value;
  for (std::size_t part = 0; part < kCookiePartsMax && value.size() == part * kCookiePartBytesMax; ++part) {
    value += cookie(session_cookie_name(part));
  }
  return value;
}

void ConsoleCall::set_session_parts(std::string_view value, std::chrono::seconds lifetime) {
  for (std::size_t part = 0; part < kCookiePartsMax; ++part) {
    const std::string name = session_cookie_name(part);
    const std::string_view own = value.substr(std::min(value.size(), part * kCookiePartBytesMax), kCookiePartBytesMax);
    if (part == 0 || !own.empty() || !cookie(name).empty()) {
      set_cookie(name, own, own.empty() ? std::chrono::seconds(0) : lifetime, "Strict");
    }
  }
}

void ConsoleCall::delete_session_cookie() { set_session_parts({}, std::chrono::seconds(0)); }

Task<> ConsoleCall::end_session(const ConsoleSession& session) {
  if (request_.directory == nullptr) co_return Unit{};
  const identity::SignIn ended = sign_in_of(session.principal.get(), session.csrf_token, session.expires_ms);
  const Result<> stored = co_await request_.directory->sign_out(ended);
  if (stored.code() == Errc::feature_level_required) co_return Unit{};
  co_return stored;
}

/// SameSite does not stop a page on the S3 port. Browsers send Sec-Fetch-Site only to https and loopback addresses.
Result<> ConsoleCall::check_origin() const {
  const std::string_view site = request_.header("Sec-Fetch-Site");
  const std::string_view origin = request_.header("Origin");
  if (site == "same-origin" || site == "none" || (site.empty() && origin.empty())) return {};
  const std::string_view host = host_of(origin);
  if (site.empty() && !host.empty() && (iequals(host, request_.host) || iequals(host, host_of(port_.options.url)))) {
    return {};
  }
  return client_error(Errc::access_denied,
                      "The request comes from another origin. If a proxy changes the Host header, set --console-url.");
}

ConsoleSession ConsoleCall::adopt(CookieSession session) {
  const CredentialPtr credential = session.caller.credential;
  assign_identity(request_.identity, credential->access_key, credential->principal);
  RequestAccess& access = *request_.access;
  access.credentials().set_caller(std::move(session.caller));
  // Policies that demand Signature V4 in a header, or a recent one, hold as they do for the key itself.
  access.arrival().signature = Arrival::Signed::in_header;
  access.arrival().signed_ms = request_.received_ms;
  access.arrival().is_console = true;
  return {credential->principal, session.expires_ms, std::move(session.csrf_token)};
}

Task<ConsoleSession> ConsoleCall::authenticate(bool changes_state) {
  CO_TRY(check_origin());
  RequestCredentials& credentials = request_.access->credentials();
  const std::string sent = session_cookie();
  auto session = open_session_cookie(credentials, sent, request_.received_ms);
  if (credentials.missed()) {
    CO_TRY(co_await credentials.load());
    session = open_session_cookie(credentials, sent, request_.received_ms);
  }
  if (!session) co_return session.error();
  if (request_.directory != nullptr) {
    const identity::SignIn own =
        sign_in_of(session->caller.credential->principal.get(), session->csrf_token, session->expires_ms);
    CO_TRY_LET(const bool has_ended, co_await request_.directory->is_signed_out(own));
    if (has_ended) co_return client_error(Errc::unauthenticated, "The session has ended. Sign in again.");
  }
  const bool is_read = request_.method == Verb::get || request_.method == Verb::head;
  if ((changes_state || !is_read) && !equal_in_constant_time(request_.header("X-Firn-CSRF"), session->csrf_token)) {
    co_return client_error(Errc::access_denied, "The header X-Firn-CSRF is missing or wrong. Reload the page.");
  }
  co_return adopt(*std::move(session));
}

Result<ConsoleSession> ConsoleCall::set_session_cookie(const CallerCredential& caller) {
  const UnixMs now = request_.received_ms;
  UnixMs expires_ms = now + kConsoleSessionLifetime.count();
  if (caller.credential->expires_ms != 0) expires_ms = std::min(expires_ms, caller.credential->expires_ms);
  const std::string value = seal_session_cookie(caller, expires_ms);
  if (value.size() > kSessionCookieBytesMax) {
    return client_error(Errc::packed_policy_too_large, "The session's claims are too large for a cookie.");
  }
  TRY_LET(CookieSession session, open_session_cookie(request_.access->credentials(), value, now));
  const auto lifetime = std::chrono::ceil<std::chrono::seconds>(std::chrono::milliseconds(expires_ms - now));
  set_session_parts(value, lifetime);
  return adopt(std::move(session));
}

Task<ConsoleSession> ConsoleCall::sign_in(std::string access_key, std::string secret_key) {
  CO_TRY(check_origin());
  CO_TRY_LET(const CredentialPtr found,
             co_await request_.access->credentials().find_or_load(access_key, std::string()));
  // Nothing is awaited from here on, so concurrent guesses cannot overtake the count.
  const auto now = context_.clock.steady_now();
  const std::string_view address = request_.source_address;
  const std::string guesser = fmt::format("{} {}", address, access_key);
  if (!port_.key_guesses.allows(guesser, now) || !port_.address_guesses.allows(address, now)) {
    co_return Errc::too_many_attempts;
  }
  const std::string& expected = found ? found->secret_key : nobody().secret_key;
  if (equal_in_constant_time(sha256(as_bytes(secret_key)), sha256(as_bytes(expected))) && found) {
    co_return set_session_cookie({found});
  }
  port_.key_guesses.count_failure(guesser, now);
  port_.address_guesses.count_failure(address, now);
  co_return client_error(Errc::unauthenticated, "The access key or the secret key is wrong.");
}

Task<ConsoleSession> ConsoleCall::begin_session(const identity::TemporaryCredentials& issued) {
  CO_TRY_LET(const CredentialPtr found,
             co_await request_.access->credentials().find_or_load(issued.access_key, issued.token));
  if (!found) co_return Errc::unauthenticated;
  co_return set_session_cookie({found, issued.token});
}

Task<SharedLink> ConsoleCall::share(LinkRequest link) {
  RequestAccess& access = *request_.access;
  CO_TRY_LET(const CallerCredential caller, access.credentials().of_caller(request_.identity));
  CO_TRY(objects::check_bucket_name(link.bucket));
  CO_TRY(objects::check_key(link.key));
  if (link.lifetime.count() < 1 || link.lifetime > kPresignedMax) {
    co_return client_error(Errc::invalid_argument, "A link lasts between one second and seven days.");
  }
  CO_TRY_LET(const AskedVersion version, parse_asked_version(link.version_id));
  const Need need{version ? "s3:GetObjectVersion" : "s3:GetObject", {.bucket = link.bucket, .name = link.key}, version};
  CO_TRY(co_await access.require(need));

  const UnixMs signed_ms = request_.received_ms / 1000 * 1000;
  if (const UnixMs end_ms = caller.credential->expires_ms; end_ms != 0) {
    link.lifetime = std::min(link.lifetime, std::chrono::seconds(std::max<UnixMs>((end_ms - signed_ms) / 1000, 1)));
  }
  CO_TRY_LET(std::string url, presigned_url(request_, caller, s3_url(), link));
  co_return SharedLink{std::move(url), signed_ms + link.lifetime.count() * 1000};
}

}  // namespace firn::gateway
