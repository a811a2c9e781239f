#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "firn/base/clock.h"

// Times as text, always in UTC. The formats of fixed width are for the years 1970 to 9999.
namespace firn {

/// "2026-02-12T09:30:00.000Z", for S3's XML. The fraction is always zero, because clients compare these times with
/// those of HTTP headers. 24 characters.
std::string iso8601(UnixMs time);
/// "2026-02-12T09:30:00.123Z". 24 characters.
std::string rfc3339(UnixMs time);
/// "Thu, 12 Feb 2026 09:30:00 GMT", for HTTP headers. 29 characters.
std::string http_date(UnixMs time);
/// "20260212T093000Z", the basic form of Signature V4. 16 characters.
std::string amz_date(UnixMs time);
/// "2026-02-12T09:30:00Z". The year has as many digits as it needs.
std::string iso8601_seconds(UnixMs time);
/// "2026-02-12 09:30:00 UTC", for people. The year has as many digits as it needs.
std::string readable_utc(UnixMs time);

/// Any of HTTP's three formats, or ISO 8601 with "Z". Drops a fraction of a second.
std::optional<UnixMs> parse_date(std::string_view text);
/// ISO 8601 with "Z" or an offset, from 1970 to 9999. Keeps milliseconds.
std::optional<UnixMs> parse_rfc3339(std::string_view text);
/// The format of `amz_date` only.
std::optional<UnixMs> parse_amz_date(std::string_view text);

/// HTTP dates have whole seconds: comparisons with them must too.
constexpr UnixMs to_whole_seconds(UnixMs time) { return time - time % 1000; }

}  // namespace firn
