#include "s3/error_elements.h"

#include <algorithm>
#include <iterator>
#include <utility>

namespace firn::gateway {
namespace {

/// Precedes each name and each text in the detail. XML cannot represent it, so removing it from a text loses nothing.
constexpr char kSeparator = '\0';

void append_piece(std::string& detail, std::string_view piece) {
  detail.push_back(kSeparator);
  std::remove_copy(piece.begin(), piece.end(), std::back_inserter(detail), kSeparator);
}

/// Removes a separator and the piece after it from the front of `rest`.
std::string_view take_element_piece(std::string_view& rest) {
  if (rest.empty()) return {};
  const std::size_t end = std::min(rest.find(kSeparator, 1), rest.size());
  const std::string_view piece = rest.substr(1, end - 1);
  rest.remove_prefix(end);
  return piece;
}

}  // namespace

Error with_elements(Error failure, std::initializer_list<ErrorElement> elements) {
  if (!failure.detail.starts_with(kSeparator)) failure.detail.clear();
  for (const ErrorElement& element : elements) {
    append_piece(failure.detail, element.name);
    append_piece(failure.detail, element.text);
  }
  return failure;
}

std::vector<ErrorElement> elements_of(const Error& failure) {
  std::vector<ErrorElement> elements;
  std::string_view rest = failure.detail;
  while (rest.starts_with(kSeparator)) {
    const std::string_view name = take_element_piece(rest);
    elements.push_back({name, std::string(take_element_piece(rest))});
  }
  return elements;
}

Error invalid_argument(std::string message, std::string_view name, std::string_view value) {
  return with_elements(client_error(Errc::invalid_argument, std::move(message)),
                       {{"ArgumentName", std::string(name)}, {"ArgumentValue", std::string(value)}});
}

Error unsupported_header(std::string_view name) {
  const std::string header(name);
  return with_elements(client_error(Errc::not_implemented,
                                    "A header you provided implies functionality that is not implemented: " + header),
                       {{"Header", header}});
}

Error missing_header(std::string_view name) {
  return with_elements(error(Errc::missing_security_header), {{"MissingHeaderName", std::string(name)}});
}

}  // namespace firn::gateway
