#pragma once

#include <filesystem>

namespace firn::metadata {

/// The file with which the metadata keeps space free on a drive. It holds no data.
inline std::filesystem::path reserve_file(const std::filesystem::path& drive) { return drive / "meta" / "reserve"; }

}  // namespace firn::metadata
