#include "drives/start_space.h"

#include <filesystem>
#include <system_error>
#include <vector>

#include "firn/base/log.h"
#include "firn/metadata/reserve_file.h"

namespace firn::server {
namespace {

/// Twice the size of a new index.
constexpr std::uintmax_t kBytesToOpenDrive = 8 << 20;

bool lacks_space_to_open(const DrivePlan::Place& place) {
  std::error_code failure;
  const auto space = std::filesystem::space(place.path, failure);
  return !failure && space.available < kBytesToOpenDrive;
}

}  // namespace

bool release_reserves_for_start(const DrivePlan& plan, std::size_t may_fail) {
  std::vector<std::filesystem::path> full;
  std::size_t absent = 0;
  for (const auto& place : plan.places) {
    if (place.action != DrivePlan::Action::open) {
      ++absent;
    } else if (lacks_space_to_open(place)) {
      full.push_back(place.path);
    }
  }
  if (full.empty() || full.size() + absent <= may_fail) return false;
  log::warn("{} drives are full; releasing the metadata's reserved space to open them", full.size());
  for (const auto& drive : full) {
    std::error_code ignored;  // Only some drives have a reserve.
    std::filesystem::resize_file(metadata::reserve_file(drive), 0, ignored);
  }
  return true;
}

}  // namespace firn::server
