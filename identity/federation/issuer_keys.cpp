#include "issuer_keys.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/asio/this_coro.hpp>

#include "firn/base/log.h"
#include "firn/base/sleep.h"
#include "firn/outbound/client.h"

namespace firn::federation {
namespace {

using std::chrono::steady_clock;

constexpr std::chrono::seconds kTimeout{5};
constexpr std::chrono::seconds kAttemptPause{3};
constexpr std::chrono::minutes kRefreshAge{10};
/// While the issuer is down, its keys stay valid for this long.
constexpr std::chrono::hours kAgeMax{1};
constexpr std::chrono::milliseconds kWaitStep{10};
constexpr unsigned kOk = 200;

Error unavailable(std::string why) { return error(Errc::identity_provider_unavailable, std::move(why)); }

Task<std::string> download(std::string url, std::string ca_pem) {
  const outbound::Request get;
  CO_TRY_LET(outbound::Response response, co_await ask_issuer(url, std::move(ca_pem), get));
  if (response.status != kOk) {
    const bool needs_credentials = response.status == 401 || response.status == 403;
    co_return unavailable(fmt::format(
        "{} returned {}{}", url.substr(0, url.find('?')), response.status,
        needs_credentials ? "; allow anonymous reads of it, or give firn oidc add the option --keys-file" : ""));
  }
  co_return std::move(response.body);
}

Task<PublishedKeys> fetch_keys(identity::OidcProvider provider) {
  PublishedKeys published;
  if (!provider.key_set.empty()) {
    published.keys = parse_key_set(provider.key_set);
    co_return published;
  }
  CO_TRY_LET(const boost::json::object discovery, co_await discover(provider));
  const std::string keys_url = backend_url(provider, discovery, "jwks_uri"), named(text_in(discovery, "jwks_uri"));
  const std::string& source = provider.discovery_url.empty() ? provider.url : provider.discovery_url;
  if (!source.starts_with("http://") && !keys_url.starts_with("https:")) {
    co_return unavailable("its jwks_uri is not https");
  }
  Result<std::string> document = co_await download(keys_url, provider.ca_pem);
  // An ingress may also change the path.
  if (!document && named != keys_url && named.starts_with("https:"))
    document = co_await download(named, provider.ca_pem);
  if (!document) co_return document.error();
  published.issuer = text_in(discovery, "issuer");
  published.keys = parse_key_set(*document);
  co_return published;
}

}  // namespace

Task<outbound::Response> ask_issuer(std::string url, std::string ca_pem, outbound::Request request) {
  // Some issuers name a query in their jwks_uri.
  const auto parsed = outbound::parse_url_with_query(url);
  if (!parsed) co_return unavailable(parsed.error().message);
  const outbound::Target target{
      .origin = parsed->origin, .ca_pem = std::move(ca_pem), .stall_timeout = kTimeout, .timeout = kTimeout};
  const auto executor = co_await boost::asio::this_coro::executor;
  outbound::Client client(executor, target);
  request.path = parsed->path;
  Result<outbound::Response> response = co_await client.send(request);
  if (!response) co_return unavailable(response.error().detail);
  co_return response;
}

Task<boost::json::object> discover(identity::OidcProvider provider) {
  const std::string issuer = issuer_url(provider.url);
  const bool is_given = !provider.discovery_url.empty();
  const std::string url = is_given ? provider.discovery_url : issuer + "/.well-known/openid-configuration";
  CO_TRY_LET(const std::string text, co_await download(url, provider.ca_pem));
  boost::json::object discovery = parse_object(text);
  if (!is_given && issuer_url(text_in(discovery, "issuer")) != issuer)
    co_return unavailable("its configuration names another issuer");
  co_return discovery;
}

std::size_t origin_bytes(std::string_view url) {
  const std::size_t scheme = url.find("://");
  return scheme == std::string_view::npos ? 0 : std::min(url.find_first_of("/?", scheme + 3), url.size());
}

std::string backend_url(const identity::OidcProvider& provider, const boost::json::object& discovery,
                        std::string_view member) {
  const std::string_view url = text_in(discovery, member), issuer = text_in(discovery, "issuer");
  const std::size_t origin = origin_bytes(url);
  if (provider.discovery_url.empty() || url.substr(0, origin) != issuer.substr(0, origin_bytes(issuer))) {
    return std::string(url);
  }
  return provider.discovery_url.substr(0, origin_bytes(provider.discovery_url)).append(url.substr(origin));
}

std::string issuer_url(std::string_view url) {
  return fmt::format("{}://{}", url.starts_with("http://") ? "http" : "https", issuer_name(url));
}

IssuerKeys::Step IssuerKeys::next_step(const std::string& name, const std::string& key_id) {
  const Time now = steady_clock::now();
  const std::lock_guard lock(mutex_);
  Issuer& issuer = issuers_[name];
  if (now - issuer.fetched > kAgeMax) issuer.keys = nullptr;
  const bool has_key =
      issuer.keys && (key_id.empty() || std::ranges::count(issuer.keys->keys, key_id, &PublicKey::id) != 0);
  if (issuer.fetching) return has_key ? Step::answer : Step::wait;
  if (now < issuer.next_attempt || (has_key && now - issuer.fetched < kRefreshAge)) return Step::answer;
  issuer.fetching = true;
  return Step::fetch;
}

Task<std::shared_ptr<const PublishedKeys>> IssuerKeys::find(identity::OidcProvider provider, std::string key_id) {
  const std::string name =
      fmt::format("{}\n{}\n{}\n{}", provider.url, provider.discovery_url, provider.ca_pem, provider.key_set);
  Step step = next_step(name, key_id);
  for (; step == Step::wait; step = next_step(name, key_id)) {
    (void)co_await try_sleep(kWaitStep);
  }
  Result<PublishedKeys> fetched;
  if (step == Step::fetch) fetched = co_await fetch_keys(provider);
  const std::lock_guard lock(mutex_);
  Issuer& issuer = issuers_[name];
  if (step == Step::fetch) {
    issuer.fetching = false;
    issuer.next_attempt = steady_clock::now() + kAttemptPause;
    if (fetched) {
      issuer.keys = std::make_shared<const PublishedKeys>(*std::move(fetched));
      issuer.fetched = steady_clock::now();
    } else {
      issuer.problem = fmt::format("cannot fetch the keys of {}: {}", provider.url, fetched.error().detail);
      log::warn("{}", issuer.problem);
    }
  }
  if (!issuer.keys) co_return unavailable(issuer.problem);
  co_return issuer.keys;
}

}  // namespace firn::federation
