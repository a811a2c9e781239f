#pragma once

#include <cstddef>
#include <string>
#include <string_view>

#include "firn/base/result.h"
#include "firn/metadata/model.h"
#include "s3/request.h"

/// The multipart/form-data body of PostObject (RFC 7578). All functions are pure.
namespace firn::gateway {

/// The limit on the fields before the file, and on those after it. AWS allows 20 KB.
inline constexpr std::size_t kFormFieldBytesMax = 32 * 1024;

/// The part of a form before the bytes of its file.
struct FormHead {
  metadata::NameValues fields;  ///< Names are unique and in lower case. ${filename} is replaced.
  std::size_t bytes = 0;        ///< The file begins at this offset of the body.

  /// Null if there is no such field.
  const std::string* find(std::string_view name) const;
  /// Empty if there is no such field.
  std::string_view value(std::string_view name) const;
};

/// The bytes that end each part: CRLF, "--" and the boundary. Errc::malformed_post_request.
Result<std::string> form_delimiter(std::string_view content_type);

/// `start` is the first kFormFieldBytesMax of the body, or all of a shorter one.
/// Errc::malformed_post_request, invalid_argument, max_message_length_exceeded.
Result<FormHead> parse_form_head(std::string_view start, std::string_view delimiter);

struct FileRun {
  std::size_t bytes = 0;
  bool is_last = false;  ///< The delimiter follows.
};
/// The leading bytes of `window` that are certain to belong to the file.
FileRun file_run(std::string_view window, std::string_view delimiter);

/// `tail` is the body from the delimiter after the file. Its fields are ignored. Errc::malformed_post_request.
Result<> check_form_tail(std::string_view tail, std::string_view delimiter);

/// The headers of the PutObject that the form stands for. Errc::invalid_argument, malformed_xml, invalid_tag.
Result<Fields> headers_of_form(const FormHead& form);

}  // namespace firn::gateway
