#pragma once

#include <string>
#include <string_view>

#include "rows/key_values.h"

namespace firn::metadata::query {

/// The common prefix that `key`, which starts with `prefix`, rolls up into: up to and including the first delimiter
/// after `prefix`. Empty if the key is listed individually.
std::string common_prefix(std::string_view key, std::string_view prefix, std::string_view delimiter);

/// Moves a cursor past all rows with a prefix: by stepping, or by a seek if the previous prefix had many rows. The
/// cursor must be on such a row.
class PrefixSkipper {
 public:
  void skip(Cursor& cursor, std::string_view prefix);

 private:
  bool seek_at_once_ = false;
};

}  // namespace firn::metadata::query
