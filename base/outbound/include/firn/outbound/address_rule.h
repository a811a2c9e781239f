#pragma once

#include <string>

namespace firn::outbound {

/// Whether Firn may connect to this numeric IPv4 or IPv6 address. Loopback and private addresses are allowed.
/// Link-local, multicast and unspecified addresses and the clouds' instance metadata services are not, even inside an
/// IPv6 address.
bool is_allowed_address(const std::string& address);

}  // namespace firn::outbound
