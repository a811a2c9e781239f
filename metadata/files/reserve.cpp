#include "files/reserve.h"

#include <fcntl.h>

#include <algorithm>
#include <bit>

#include "files/posix_file.h"
#include "firn/base/log.h"
#include "firn/base/spelled.h"
#include "firn/metadata/reserve_file.h"

namespace firn::metadata {
namespace {

/// Enough for a small log file and for flushing a new store's state.
constexpr std::uint64_t kInitialBytes = 4 << 20;

}  // namespace

Reserve::Reserve(std::uint64_t bytes_max) : bytes_max_(bytes_max), bytes_(std::min(bytes_max, kInitialBytes)) {}

/// An I/O error changes nothing: the drive is about to leave the log set, and must not make the others look full.
void Reserve::take(Drive& drive) const {
  Result<PosixFile> file = PosixFile::open(drive.file, O_RDWR | O_CREAT);
  if (!file) return;
  const Result<std::uint64_t> size = file->size();
  if (!size) return;
  const Result<> allocated = *size >= bytes_ ? Result<>() : file->allocate(bytes_);
  if (!allocated && allocated.code() != Errc::insufficient_storage) return;
  // A partial allocation would keep space from those who need it now.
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

bool Reserve::release(DriveIndex drive) {
  const std::lock_guard lock(mutex_);
  const auto found = drives_.find(drive);
  if (found == drives_.end() || !found->second.held) return false;
  found->second.held = found->second.complete = false;
  count();
  log::warn("metadata: {} is full; released its reserved space", spelled(drive));
  Result<PosixFile> file = PosixFile::open(found->second.file, O_RDWR);
  return file && file->truncate(0);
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
