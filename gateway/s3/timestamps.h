#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "firn/base/clock.h"

namespace firn::gateway {

/// "2026-02-12T09:30:00.000Z", as S3's XML spells times: in whole seconds, since clients compare them with those of
/// HTTP headers. 24 characters.
std::string iso8601(UnixMs time);
/// "Thu, 12 Feb 2026 09:30:00 GMT", as HTTP spells them.
std::string http_date(UnixMs time);
/// "20260212T093000Z", as x-amz-date spells them. 16 characters.
std::string amz_date(UnixMs time);
/// Any of HTTP's three spellings, or ISO 8601 as some S3 headers use it. Nothing if it is none of them.
std::optional<UnixMs> parse_date(std::string_view text);
/// `iso8601` with milliseconds, for retention dates.
std::string rfc3339(UnixMs time);
/// ISO 8601 with "Z" or an offset, from 1970 to 9999. Keeps milliseconds.
std::optional<UnixMs> parse_rfc3339(std::string_view text);
/// What `amz_date` writes, and nothing else.
std::optional<UnixMs> parse_amz_date(std::string_view text);
/// HTTP dates have whole seconds: comparisons with them must too.
constexpr UnixMs to_whole_seconds(UnixMs time) { return time - time % 1000; }

}  // namespace firn::gateway
