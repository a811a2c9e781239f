#pragma once

#include <initializer_list>
#include <string>
#include <string_view>
#include <vector>

#include "firn/base/result.h"

namespace firn::gateway {

/// An additional element of an error document: {"ActualObjectSize", "11"}. Omitted when its text is empty.
struct ErrorElement {
  std::string_view name;
  std::string text;
};

/// Attaches elements for `error_reply` to write. They are stored in `Error::detail`, so use this for client errors
/// only: the detail of a server error is logged.
Error with_elements(Error failure, std::initializer_list<ErrorElement> elements);
/// The attached elements. The names are views into `failure`.
std::vector<ErrorElement> elements_of(const Error& failure);

/// InvalidArgument with ArgumentName and ArgumentValue.
Error invalid_argument(std::string message, std::string_view name, std::string_view value);
/// NotImplemented for a request header, which the message and the Header element name.
Error unsupported_header(std::string_view name);
/// MissingSecurityHeader with MissingHeaderName.
Error missing_header(std::string_view name);

}  // namespace firn::gateway
