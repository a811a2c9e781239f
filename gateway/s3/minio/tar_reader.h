#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "firn/base/result.h"

// libarchive would bring libxml2 and ICU into the release's tarball.
namespace firn::gateway {

inline constexpr std::size_t kTarMembersMax = 10'000;
/// PATH_MAX. It is more than a key's limit, because "./" and the like do not count there.
inline constexpr std::size_t kTarNameBytesMax = 4096;

struct TarMember {
  std::string name;          ///< A name that is too long is cut one byte past the limit.
  std::string_view content;  ///< A part of the archive.
  bool is_directory = false;
  std::vector<std::pair<std::string_view, std::string_view>> records;  ///< From its pax header.
};

/// Finds the files and directories of an archive in the ustar, pax or GNU format. Links and devices are left out.
class TarReader {
 public:
  /// `archive` must outlive the reader and its members.
  explicit TarReader(std::string_view archive) : rest_(archive) {}

  /// Reads about `bytes` further, and returns whether more is left. An error is final: Errc::invalid_request, or
  /// not_implemented for a sparse file.
  Result<bool> advance(std::size_t bytes);
  std::vector<TarMember> take_members() { return std::move(members_); }

 private:
  Result<> read_entry();

  std::string_view rest_;
  std::vector<TarMember> members_;
  TarMember next_;
  bool has_ended_ = false;  // Only zeros may follow.
};

}  // namespace firn::gateway
