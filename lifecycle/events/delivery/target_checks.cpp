#include "target_checks.h"

#include <algorithm>
#include <string>
#include <string_view>
#include <utility>

#include "firn/base/try.h"
#include "firn/outbound/address_rule.h"

namespace firn::events {
namespace {

constexpr std::size_t kTextBytesMax = 8 << 10;
constexpr std::size_t kCertificatesBytesMax = 64 << 10;
constexpr std::size_t kTopicBytesMax = 249;  // Kafka's limit.

Error invalid(std::string message) { return client_error(Errc::invalid_argument, std::move(message)); }

Result<> check_host(const std::string& host) {
  if (!outbound::is_numeric_host(host) || outbound::is_allowed_address(host)) return Unit{};
  return invalid(std::string(outbound::kAddressRule));
}

}  // namespace

Result<outbound::Origin> parse_broker(std::string_view text, std::string_view form) {
  const std::size_t colon = text.rfind(':');
  const std::string_view port = colon == std::string_view::npos ? "" : text.substr(colon + 1);
  const auto url = outbound::parse_url("http://" + std::string(text));
  if (!url || text.find_first_of("/%") != std::string_view::npos || port != std::to_string(url->origin.port)) {
    return invalid(std::string(form));
  }
  TRY(check_host(url->origin.host));
  return url->origin;
}

Result<> check_webhook(const Target& target) {
  if (!target.brokers.empty() || !target.topic.empty() || target.tls || !target.sasl.empty()) {
    return invalid("a webhook has no brokers, topic, TLS flag or SASL mechanism");
  }
  TRY_LET(const outbound::Url url, outbound::parse_url_with_query(target.url + target.query));
  if (!url.origin.tls && !target.ca_pem.empty()) return invalid("a CA file needs an https URL");
  return check_host(url.origin.host);
}

Result<> check_kafka(const Target& target) {
  if (!target.url.empty()) return invalid("a Kafka target has no URL");
  for (std::size_t begin = 0; begin <= target.brokers.size();) {
    const std::size_t end = std::min(target.brokers.find(',', begin), target.brokers.size());
    TRY(parse_broker(std::string_view(target.brokers).substr(begin, end - begin),
                     "brokers must have the form HOST:PORT,HOST:PORT"));
    begin = end + 1;
  }
  constexpr std::string_view kLetters = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-";
  const std::string& topic = target.topic;
  if (topic.empty() || topic.size() > kTopicBytesMax || topic.find_first_not_of(kLetters) != std::string::npos) {
    return invalid("a topic has 1 to 249 letters, digits, dots, hyphens and underscores");
  }
  if (!target.tls && !target.ca_pem.empty()) return invalid("a CA file needs TLS");
  const std::string& sasl = target.sasl;
  if (!sasl.empty() && sasl != "plain" && sasl != "scram-sha-256" && sasl != "scram-sha-512") {
    return invalid("the SASL mechanism must be plain, scram-sha-256 or scram-sha-512");
  }
  if (sasl.empty() != target.user.empty() || sasl.empty() != target.secret.empty()) {
    return invalid("SASL needs a mechanism, a user name and a password");
  }
  return Unit{};
}

Result<> check_redis(const Target& target) {
  if (!target.url.empty() || !target.brokers.empty() || !target.topic.empty() || !target.sasl.empty()) {
    return invalid("a Redis target has no URL, brokers, topic or SASL mechanism");
  }
  TRY(parse_broker(target.address, "the address of Redis must have the form HOST:PORT"));
  if (target.key.empty()) return invalid("a Redis target needs a key");
  if (target.format != kRedisNamespaceFormat && target.format != kRedisAccessFormat) {
    return invalid("the format must be namespace or access");
  }
  if (!target.tls && !target.ca_pem.empty()) return invalid("a CA file needs TLS");
  if (!target.user.empty() && target.secret.empty()) return invalid("a user name needs a password");
  return Unit{};
}

Result<> check_texts(const Target& target) {
  for (const std::string* text : {&target.brokers, &target.key, &target.user, &target.secret}) {
    if (text->size() > kTextBytesMax ||
        std::ranges::any_of(*text, [](unsigned char byte) { return byte < ' ' || byte == 0x7f; })) {
      return invalid("brokers, keys and credentials have at most 8 KiB, and no control characters");
    }
  }
  if (target.ca_pem.size() > kCertificatesBytesMax) return invalid("the CA file is larger than 64 KiB");
  return Unit{};
}

}  // namespace firn::events
