#include "server/served_drives.h"

#include <span>
#include <string>
#include <utility>

#include "firn/base/digest.h"
#include "firn/base/spelled.h"

namespace firn::volume {

void ServedDrives::serve(std::shared_ptr<DriveService> service, Uuid uuid) {
  Entry entry{.drive = {.index = service->index(), .uuid = uuid, .opening = 0},
              .service = std::move(service),
              .load = std::make_shared<std::atomic<std::uint64_t>>(0)};
  fill_random(std::as_writable_bytes(std::span(&entry.drive.opening, 1)));
  const std::lock_guard lock(mutex_);
  drives_.insert_or_assign(entry.drive.index, std::move(entry));
}

void ServedDrives::withdraw(DriveIndex drive) {
  const std::lock_guard lock(mutex_);
  drives_.erase(drive);
}

std::vector<wire::ServedDrive> ServedDrives::list() const {
  std::vector<wire::ServedDrive> all;
  const std::lock_guard lock(mutex_);
  all.reserve(drives_.size());
  for (const auto& [index, entry] : drives_) all.push_back(entry.drive);
  return all;
}

Result<std::shared_ptr<DriveService>> ServedDrives::use(DriveIndex drive, std::uint64_t record_bytes,
                                                        bool refusable) const {
  const std::lock_guard lock(mutex_);
  const auto found = drives_.find(drive);
  if (found != drives_.end()) return use(found->second, record_bytes, refusable);
  return error(Errc::drive_out, spelled(drive) + " is not served by this node");
}

Result<std::shared_ptr<DriveService>> ServedDrives::use(const wire::DriveRequest& target, std::uint64_t record_bytes,
                                                        bool refusable) const {
  const std::lock_guard lock(mutex_);
  const auto found = drives_.find(target.drive);
  if (found != drives_.end() && found->second.drive.opening == target.opening)
    return use(found->second, record_bytes, refusable);
  return error(Errc::drive_out, spelled(target.drive) + " was reopened or removed");
}

Result<std::shared_ptr<DriveService>> ServedDrives::use(const Entry& entry, std::uint64_t record_bytes,
                                                        bool refusable) const {
  const std::uint64_t weight = wire::weight(record_bytes);
  if (refusable && entry.load->load() + weight > drive_bytes_max_) {
    return error(Errc::slow_down, spelled(entry.drive.index) + " is overloaded");
  }
  entry.load->fetch_add(weight);
  return std::shared_ptr<DriveService>(entry.service.get(), [service = entry.service, load = entry.load,
                                                             weight](DriveService*) { load->fetch_sub(weight); });
}

}  // namespace firn::volume
