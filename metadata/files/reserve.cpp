#include "files/reserve.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <sys/statvfs.h>

#include <algorithm>
#include <bit>
#include <limits>
#include <memory>
#include <vector>

#include "files/posix_file.h"
#include "firn/base/log.h"
#include "firn/base/spelled.h"
#include "firn/metadata/reserve_file.h"

namespace firn::metadata {
namespace {

/// Enough for a small log file and for flushing a new store's state.
constexpr std::uint64_t kInitialBytes = 4 << 20;

struct DriveRoom {
  dev_t device = 0;
  std::uint64_t free_bytes = 0, reserved_bytes = 0;
};

Result<DriveRoom> measure_room(const std::filesystem::path& reserve) {
  const auto room = std::make_shared<DriveRoom>();
  const Result<> measured = on_drive(reserve.parent_path(), [room, reserve]() -> Result<> {
    struct stat file{};
    struct statvfs space{};
    if (::stat(reserve.c_str(), &file) != 0 || ::statvfs(reserve.c_str(), &space) != 0) return Errc::io_error;
    *room = {file.st_dev, std::uint64_t{space.f_bavail} * space.f_frsize, static_cast<std::uint64_t>(file.st_size)};
    return {};
  });
  if (!measured) return measured.error();
  return *room;
}

}  // namespace

Reserve::Reserve(std::uint64_t bytes_max) : bytes_max_(bytes_max), bytes_(std::min(bytes_max, kInitialBytes)) {}

/// An I/O error changes nothing: the drive is about to leave the log set, and must not make the others look full.
void Reserve::take(Drive& drive) const {
  Result<PosixFile> file = PosixFile::open(drive.file, O_RDWR | O_CREAT);
  if (!file) return;
  const Result<std::uint64_t> size = file->size();
  if (!size) return;
  const Result<> allocated = file->allocate(bytes_);
  if (!allocated && allocated.code() != Errc::insufficient_storage) return;
  // A partial allocation would take space that writers need now.
  if (!allocated) (void)file->truncate(*size);
  drive.complete = allocated.has_value();
  drive.held = drive.complete || *size > 0;
}

void Reserve::count() {
  const auto complete = [](const auto& drive) { return drive.second.complete; };
  const std::size_t given_up = drives_.size() - static_cast<std::size_t>(std::ranges::count_if(drives_, complete));
  if (given_up != 0 && !short_of_space()) ++shortages_;
  given_up_.store(given_up, std::memory_order_release);
}

void Reserve::watch(DriveIndex drive, const std::filesystem::path& directory) {
  const std::lock_guard lock(mutex_);
  if (bytes_ == 0) return;
  Drive& entry = drives_[drive];
  entry = Drive{.file = reserve_file(directory)};
  take(entry);
  if (const Result<DriveRoom> room = measure_room(entry.file)) entry.device = room->device;
  count();
}

void Reserve::forget(DriveIndex drive) {
  const std::lock_guard lock(mutex_);
  drives_.erase(drive);
  count();
}

void Reserve::grow_to(std::uint64_t bytes) {
  const std::lock_guard lock(mutex_);
  if (covers(bytes)) return;
  bytes_ = std::min(std::bit_ceil(bytes), bytes_max_);
  for (auto& [index, drive] : drives_) take(drive);
  count();
}

void Reserve::shrink_to(std::uint64_t bytes) {
  const std::lock_guard lock(mutex_);
  const std::uint64_t wanted = std::bit_ceil(std::max(bytes, kInitialBytes));
  if (wanted >= bytes_) return;
  bytes_ = wanted;
  for (const auto& [index, drive] : drives_) {
    Result<PosixFile> file = PosixFile::open(drive.file, O_RDWR);
    if (file && file->size().value_or(0) > wanted) (void)file->truncate(wanted);
  }
}

bool Reserve::release(DriveIndex drive) {
  const std::lock_guard lock(mutex_);
  auto found = drives_.find(drive);
  if (found != drives_.end() && !found->second.held) {
    // The other copies wait for this one, so they would never release theirs.
    const auto device = found->second.device;
    found = std::ranges::find_if(
        drives_, [&device](const auto& other) { return other.second.held && device && other.second.device == device; });
  }
  if (found == drives_.end()) return false;
  found->second.held = found->second.complete = false;
  count();
  log::warn("metadata: {} is full; released its reserved space", spelled(found->first));
  Result<PosixFile> file = PosixFile::open(found->second.file, O_RDWR);
  return file && file->truncate(0);
}

std::uint64_t Reserve::room() const {
  std::vector<std::filesystem::path> files;
  {
    const std::lock_guard lock(mutex_);
    for (const auto& [index, drive] : drives_) files.push_back(drive.file);
  }
  std::vector<DriveRoom> rooms;
  for (const std::filesystem::path& file : files) {
    if (const Result<DriveRoom> room = measure_room(file)) rooms.push_back(*room);
  }
  std::uint64_t least = std::numeric_limits<std::uint64_t>::max();
  for (const DriveRoom& room : rooms) {
    std::uint64_t bytes = room.free_bytes, sharing = 0;
    for (const DriveRoom& other : rooms) {
      if (other.device != room.device) continue;
      bytes += other.reserved_bytes;
      ++sharing;
    }
    least = std::min(least, bytes / std::max<std::uint64_t>(sharing, 1));
  }
  return least;
}

void Reserve::refill() {
  const std::lock_guard lock(mutex_);
  for (auto& [index, drive] : drives_) {
    if (drive.complete) continue;
    take(drive);
    if (drive.complete) log::info("metadata: {} has free space again; restored its reserved space", spelled(index));
  }
  count();
}

}  // namespace firn::metadata
