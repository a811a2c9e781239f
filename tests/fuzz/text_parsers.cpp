// The text parsers of base: a parsed value survives formatting and parsing again, and the variants of a parser agree.
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "firn/base/ascii.h"
#include "firn/base/assert.h"
#include "firn/base/numbers.h"
#include "firn/base/percent_decoding.h"
#include "firn/base/percent_encoding.h"
#include "firn/base/time_formats.h"
#include "firn/base/trace.h"

namespace firn {
namespace {

void check_escapes(std::string_view text, PlusSign plus) {
  if (const auto decoded = percent_decoded(text, plus)) FIRN_ASSERT(*decoded == percent_decoded_leniently(text, plus));
  FIRN_ASSERT(percent_decoded(percent_encoded(text, kUnreservedMarks), plus) == text);
}

void check_times(std::string_view text) {
  if (const auto time = parse_rfc3339(text)) FIRN_ASSERT(parse_rfc3339(rfc3339(*time)) == time);
  constexpr UnixMs kYear10000 = 253'402'300'800'000;  // Reached by a leap second at the end of 9999.
  for (const auto time : {parse_date(text), parse_amz_date(text)}) {
    if (!time || *time >= kYear10000) continue;
    FIRN_ASSERT(parse_date(http_date(*time)) == time);
    FIRN_ASSERT(parse_amz_date(amz_date(*time)) == time);
  }
}

void check_numbers(std::string_view text) {
  const auto number = parse_number<std::int64_t>(text);
  if (!number) return;
  FIRN_ASSERT(parse_number<std::int64_t>(std::to_string(*number)) == number);
  FIRN_ASSERT(parse_leading_number<std::int64_t>(std::string(text) + "x") == number);
}

}  // namespace
}  // namespace firn

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const std::string_view text(reinterpret_cast<const char*>(data), size);
  firn::check_escapes(text, firn::PlusSign::plus);
  firn::check_escapes(text, firn::PlusSign::space);
  firn::check_times(text);
  firn::check_numbers(text);
  if (const auto parent = firn::trace::parse_traceparent(text)) {
    FIRN_ASSERT(parent->span != 0 && firn::trace::to_string(parent->trace) == text.substr(3, 32));
  }
  FIRN_ASSERT(firn::trimmed(text) == firn::trimmed(text, " \t"));
  FIRN_ASSERT(firn::equal_ignoring_case(text, firn::lower_case(text)));
  return 0;
}
