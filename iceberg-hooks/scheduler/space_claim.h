#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <list>
#include <memory>
#include <optional>
#include <string>

#include "firn/base/ids.h"
#include "firn/iceberg/job_space.h"
#include "firn/iceberg/scheduler.h"
#include "firn/iceberg/table_job.h"

namespace firn::iceberg {

/// The room that the jobs of this node have claimed.
///
/// Threads: io thread 0.
struct SpaceClaims {
  struct Claim {
    BucketId bucket;
    std::uint64_t reserved_bytes = 0;  ///< Not written yet.
    std::uint64_t written_bytes = 0;
  };
  /// A write that a measurement may not show yet.
  struct RecentWrite {
    BucketId bucket;
    std::uint64_t bytes = 0;
    std::optional<std::chrono::steady_clock::time_point> ended = {};
  };

  std::function<DriveRoom()> drive_room;
  std::list<Claim> claims = {};
  std::list<RecentWrite> writes = {};
  std::uint64_t grants = 0;  ///< Counts the reservations.
};

/// The room of one job. A node's jobs leave a tenth of a quota and a twentieth of the drives free, and reserve at most
/// half of the free room. Automatic copies stop at 70 % of a quota. Other nodes see only written bytes, and see them
/// late. A node therefore waits if all nodes could exceed the limits by writing as much as it has within that delay.
/// See docs/internals/decisions/0100.
class SpaceClaim final : public JobSpace {
 public:
  /// `all` is shared because a stopping server may destroy a job after the scheduler. `job` must outlive this object.
  SpaceClaim(std::shared_ptr<SpaceClaims> all, const TableJob& job);
  ~SpaceClaim() override;
  SpaceClaim(const SpaceClaim&) = delete;
  SpaceClaim& operator=(const SpaceClaim&) = delete;

  Task<> reserve(std::uint64_t bytes, bool manual) override;
  void release_unused() override;
  Task<std::unique_ptr<Write>> begin_write(std::uint64_t bytes) override;
  void note_deleted(std::uint64_t bytes) override;

 private:
  struct Request {
    std::uint64_t reserve_bytes = 0, write_bytes = 0;  ///< Either is 0.
    bool is_automatic_copy = false;
  };
  /// The free bytes that a request needs.
  struct Need {
    std::uint64_t bytes = 0;
    std::uint64_t safe_bytes = 0;  ///< With the writes that the measurement may not show.
    bool shrinks = false;          ///< Whether `safe_bytes` falls with time.
  };

  /// Waits until the request fits, and reserves what it lacks. Returns the bucket's quota, or 0.
  Task<std::uint64_t> admit(Request request);
  std::uint64_t lacking_bytes(Request request) const;
  Need need_of(Request request, const DriveRoom& room, std::optional<std::uint64_t> quota_bytes) const;
  std::string describe(const Need& need) const;
  /// These return false if the request must wait.
  Result<bool> fits_drives(Request request, const DriveRoom& room) const;
  Task<bool> fits_quota(Request request, const DriveRoom& room, std::uint64_t quota_bytes) const;
  Task<bool> quota_has(std::uint64_t free_bytes, std::uint64_t quota_bytes) const;

  std::shared_ptr<SpaceClaims> all_;
  const TableJob& job_;
  std::list<SpaceClaims::Claim>::iterator own_;
  bool copies_automatically_ = false;  // From such a reservation until `release_unused`.
};

}  // namespace firn::iceberg
