#include "auth/signing_time.h"

#include <algorithm>

#include "firn/base/time_formats.h"

namespace firn::gateway {

std::optional<SigningTime> SigningTime::from_amz_date(std::string_view text) {
  const auto unix_ms = parse_amz_date(text);
  if (!unix_ms || *unix_ms < 0) return std::nullopt;
  SigningTime time;
  time.unix_ms_ = *unix_ms;
  std::copy(text.begin(), text.end(), time.text_.begin());
  return time;
}

std::optional<SigningTime> SigningTime::from_date_header(std::string_view text) {
  if (text.size() == kTextBytes) return from_amz_date(text);
  constexpr std::size_t kZoneAt = std::string_view("Fri, 24 May 2013 00:00:00").size();
  constexpr auto kZones = std::to_array<std::string_view>({" GMT", " UTC", " +0000", " -0000"});  // The last: botocore.
  if (text.size() < kZoneAt) return std::nullopt;
  if (std::find(kZones.begin(), kZones.end(), text.substr(kZoneAt)) == kZones.end()) return std::nullopt;
  const auto unix_ms = parse_date(std::string(text.substr(0, kZoneAt)).append(kZones.front()));
  return unix_ms ? from_amz_date(amz_date(*unix_ms)) : std::nullopt;
}

}  // namespace firn::gateway
