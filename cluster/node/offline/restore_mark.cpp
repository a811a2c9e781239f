#include "offline/restore_mark.h"

#include <algorithm>

#include "firn/base/synced_files.h"
#include "firn/node/drives/drives.h"
#include "firn/volume/drive.h"

namespace firn::server {
namespace {

std::filesystem::path mark_of(const std::filesystem::path& drive) { return drive / volume::kRestoreMark; }
bool is_marked(const std::filesystem::path& drive) { return is_present(mark_of(drive)); }

}  // namespace

bool RestoreMark::stands() const {
  const auto is_whole = [](const auto& drive) { return !is_marked(drive) && holds_metadata(drive); };
  return std::ranges::any_of(drives_, is_marked) && std::ranges::none_of(drives_, is_whole);
}

Result<> RestoreMark::refuse() const {
  if (!stands()) return {};
  return client_error(
      Errc::invalid_argument,
      "`firn metadata restore` was interrupted on these drives: move `meta` away on each and repeat it");
}

Result<> RestoreMark::set() const {
  for (const auto& drive : drives_) {
    std::error_code code;
    std::filesystem::create_directories(drive, code);
    if (code) return failed_file("make", drive, code.value());
    if (auto done = make_file(mark_of(drive)); !done) return done;
  }
  return {};
}

Result<> RestoreMark::remove() const {
  Result<> outcome;
  for (const auto& drive : drives_) {
    if (auto done = remove_path(mark_of(drive)); !done && outcome) outcome = std::move(done);
  }
  return outcome;
}

}  // namespace firn::server
