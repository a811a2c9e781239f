#pragma once

#include <filesystem>
#include <string>
#include <string_view>

#include "firn/base/result.h"

namespace firn {

// Marker files. Creation and removal are durable on return. All functions block. Failures are Errc::io_error and name
// the path.

/// Also false on an error.
bool is_present(const std::filesystem::path& path);
/// An empty file. There already: nothing to do.
Result<> make_file(const std::filesystem::path& path);
/// Removes recursively. Succeeds if the path does not exist.
Result<> remove_path(const std::filesystem::path& path);
Result<> sync_folder(const std::filesystem::path& path);

/// Creates a file that only its owner can read, and syncs its content but not its folder. Fails if the path exists, and
/// leaves no partial file.
Result<> write_private_file(const std::filesystem::path& path, std::string_view bytes);

/// Replaces the file atomically, by way of PATH.tmp.
Result<> replace_file(const std::filesystem::path& path, std::string_view bytes);
/// The copy must not exist, and only its owner can read it. A failure may leave a part of it.
Result<> copy_file_synced(const std::filesystem::path& from, const std::filesystem::path& to);
/// Errc::not_found if there is no such file.
Result<std::string> read_small_file(const std::filesystem::path& path, std::size_t bytes_max);

Error failed_file(const char* doing, const std::filesystem::path& path, int code);

}  // namespace firn
