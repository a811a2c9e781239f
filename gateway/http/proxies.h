#pragma once

#include <array>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "firn/base/result.h"
#include "s3/request.h"

namespace firn::gateway {

/// The proxies whose X-Forwarded-For and X-Forwarded-Proto headers count. Immutable.
class TrustedProxies {
 public:
  /// Addresses and CIDR ranges. Errc::invalid_argument.
  static Result<TrustedProxies> parse(std::span<const std::string> ranges);

  bool contains(std::string_view address) const;
  /// The client of a request that the trusted proxy `peer` has sent: the last address in X-Forwarded-For that is not a
  /// trusted proxy. Earlier ones are the client's own claims. Empty if that entry is not an address.
  std::string client_of(const Fields& headers, std::string_view peer) const;
  /// Whether it contains every "for" address in the Forwarded header (RFC 7239). A hidden address is outside.
  bool contains_forwarded(const Fields& headers) const;

 private:
  struct Range {
    std::array<unsigned char, 16> address;  ///< IPv4 is mapped to IPv6.
    unsigned bits;
  };
  std::vector<Range> ranges_;
};

/// Loopback, link-local and private addresses, and those of carrier-grade NAT, which overlay networks use.
TrustedProxies private_networks();

/// Whether every hop in X-Forwarded-Proto used TLS. `otherwise` if there is no such header.
bool was_forwarded_securely(const Fields& headers, bool otherwise);

}  // namespace firn::gateway
