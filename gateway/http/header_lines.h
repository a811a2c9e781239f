#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "s3/request.h"

namespace firn::gateway {

/// The value of all lines of one header, joined by commas (RFC 9110, 5.3). A header that holds a single value and
/// repeats it in every line has that value. Empty if the header is absent.
std::string combined_value(const Fields& headers, std::string_view name);

/// A copy with one line for each header. Nothing if no header is repeated.
std::optional<Fields> with_combined_lines(const Fields& headers);

}  // namespace firn::gateway
