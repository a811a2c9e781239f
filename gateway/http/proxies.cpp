#include "http/proxies.h"

#include <algorithm>
#include <boost/asio/ip/address.hpp>
#include <optional>

#include "firn/base/ascii.h"
#include "firn/base/numbers.h"
#include "http/header_lines.h"

namespace firn::gateway {
namespace {

namespace ip = boost::asio::ip;

constexpr unsigned kVersion6Bits = 128;
constexpr unsigned kVersion4Bits = 32;

std::optional<ip::address_v6> parse_address(std::string_view text) {
  boost::system::error_code failure;
  if (text.find_first_not_of("0123456789abcdefABCDEF.:") != std::string_view::npos) return std::nullopt;
  const ip::address address = ip::make_address(text, failure);
  if (failure) return std::nullopt;
  return address.is_v4() ? ip::make_address_v6(ip::v4_mapped, address.to_v4()) : address.to_v6();
}

/// Some proxies append the port: "10.0.0.1:4711", "[::1]:4711".
std::string_view without_port(std::string_view entry) {
  if (entry.starts_with('[')) return entry.substr(1, entry.find(']') - 1);
  return std::ranges::count(entry, ':') == 1 ? entry.substr(0, entry.find(':')) : entry;
}

/// Removes the last member of a comma-separated list, and returns it.
std::string_view take_last(std::string_view& list) {
  const std::size_t comma = list.rfind(',');
  const std::string_view last = comma == std::string_view::npos ? list : list.substr(comma + 1);
  list = list.substr(0, comma == std::string_view::npos ? 0 : comma);
  return trimmed(last);
}

}  // namespace

Result<TrustedProxies> TrustedProxies::parse(std::span<const std::string> ranges) {
  TrustedProxies proxies;
  for (const std::string_view text : ranges) {
    const std::string_view host = text.substr(0, text.find('/'));
    const auto address = parse_address(host);
    const unsigned bits_max = host.find(':') == std::string_view::npos ? kVersion4Bits : kVersion6Bits;
    const auto bits = host.size() < text.size() ? parse_number<unsigned>(text.substr(host.size() + 1)) : bits_max;
    if (!address || !bits || *bits > bits_max) {
      return error(Errc::invalid_argument, "trusted proxy " + std::string(text) + " is not an address or a CIDR range");
    }
    proxies.ranges_.push_back({address->to_bytes(), *bits + kVersion6Bits - bits_max});
  }
  return proxies;
}

bool TrustedProxies::contains(std::string_view address) const {
  if (ranges_.empty()) return false;
  const auto parsed = parse_address(address);
  if (!parsed) return false;
  const auto bytes = parsed->to_bytes();
  return std::ranges::any_of(ranges_, [&bytes](const Range& range) {
    const std::size_t whole = range.bits / 8;
    const unsigned rest = range.bits % 8;
    return std::equal(bytes.begin(), bytes.begin() + whole, range.address.begin()) &&
           (rest == 0 || (bytes[whole] ^ range.address[whole]) >> (8 - rest) == 0);
  });
}

std::string TrustedProxies::client_of(const Fields& headers, std::string_view peer) const {
  const std::string forwarded = combined_value(headers, "X-Forwarded-For");
  std::string client(peer);
  for (std::string_view rest = forwarded; !rest.empty() && contains(client);) {
    const auto address = parse_address(without_port(take_last(rest)));
    if (!address) return {};
    client = address->is_v4_mapped() ? ip::make_address_v4(ip::v4_mapped, *address).to_string() : address->to_string();
  }
  return client;
}

bool TrustedProxies::contains_forwarded(const Fields& headers) const {
  constexpr std::string_view kFor = "for=";
  std::string pairs = combined_value(headers, "Forwarded");
  // Quotes do not group, so that a client's open quote cannot hide the address that a proxy appends.
  std::ranges::replace(pairs, ';', ',');
  for (std::string_view rest = pairs; !rest.empty();) {
    const std::string_view pair = take_last(rest);
    if (!starts_with_ignoring_case(pair, kFor)) continue;
    if (!contains(without_port(trimmed(pair.substr(kFor.size()), "\"")))) return false;
  }
  return true;
}

TrustedProxies private_networks() {
  const std::vector<std::string> ranges{"127.0.0.0/8",    "10.0.0.0/8",    "172.16.0.0/12", "192.168.0.0/16",
                                        "169.254.0.0/16", "100.64.0.0/10", "::1",           "fc00::/7",
                                        "fe80::/10"};
  return TrustedProxies::parse(ranges).value();
}

bool was_forwarded_securely(const Fields& headers, bool otherwise) {
  const std::string protocols = combined_value(headers, "X-Forwarded-Proto");
  if (protocols.empty()) return otherwise;
  for (std::string_view rest = protocols; !rest.empty();) {
    if (!boost::beast::iequals(take_last(rest), "https")) return false;
  }
  return true;
}

}  // namespace firn::gateway
