#pragma once

#include <string_view>

#include "firn/base/result.h"
#include "firn/events/target.h"
#include "firn/outbound/url.h"

/// The parts of `check_target`.
namespace firn::events {

/// The limits that apply to every type.
Result<> check_texts(const Target& target);

Result<> check_webhook(const Target& target);
Result<> check_kafka(const Target& target);
Result<> check_redis(const Target& target);

/// Parses HOST:PORT, and applies the address rule to a numeric host. `form` is the message for malformed text.
Result<outbound::Origin> parse_broker(std::string_view text, std::string_view form);

}  // namespace firn::events
