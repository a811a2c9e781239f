#pragma once

#include <atomic>
#include <cstdint>
#include <map>
#include <memory>
#include <mutex>
#include <vector>

#include "firn/volume/drive_service.h"
#include "wire/messages.h"

namespace firn::volume {

/// The drives that a shard server serves, each with its opening number and its pending work.
///
/// Threads: any.
class ServedDrives {
 public:
  /// `drive_bytes_max`: of one drive's requests together, by their wire::weight.
  explicit ServedDrives(std::uint64_t drive_bytes_max) : drive_bytes_max_(drive_bytes_max) {}

  void serve(std::shared_ptr<DriveService> service, Uuid uuid);
  void withdraw(DriveIndex drive);
  std::vector<wire::ServedDrive> list() const;
  /// The drive for one request, which counts against it until the pointer is released. Errc::drive_out if it is not
  /// served; slow_down if it is overloaded and the request is `refusable`.
  Result<std::shared_ptr<DriveService>> use(DriveIndex drive, std::uint64_t record_bytes, bool refusable = true) const;
  /// Errc::drive_out for another opening too.
  Result<std::shared_ptr<DriveService>> use(const wire::DriveRequest& target, std::uint64_t record_bytes,
                                            bool refusable = true) const;

 private:
  struct Entry {
    wire::ServedDrive drive;
    std::shared_ptr<DriveService> service;
    std::shared_ptr<std::atomic<std::uint64_t>> load;  // Shared with requests that outlive the opening.
  };
  Result<std::shared_ptr<DriveService>> use(const Entry& entry, std::uint64_t record_bytes,
                                            bool refusable) const;  ///< mutex_ held.

  const std::uint64_t drive_bytes_max_;
  mutable std::mutex mutex_;
  std::map<DriveIndex, Entry> drives_;
};

}  // namespace firn::volume
