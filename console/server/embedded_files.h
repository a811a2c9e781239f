#pragma once

#include <span>
#include <string_view>

namespace firn::console {

/// One file of the built program.
struct EmbeddedFile {
  std::string_view path;  ///< "/index.html".
  std::string_view content_type, digest;
  std::string_view content, gzipped;
};

/// Defined by the source that bundle.py writes.
std::span<const EmbeddedFile> embedded_files();

}  // namespace firn::console
