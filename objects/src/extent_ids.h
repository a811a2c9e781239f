#pragma once

#include <chrono>
#include <cstdint>
#include <memory>
#include <mutex>
#include <utility>
#include <vector>

#include "firn/base/result.h"
#include "firn/metadata/client.h"

namespace firn::objects {

/// Names new extents: the process's write lease and a counter under it.
///
/// An open lease protects its extents from the orphan sweep, so leases are rotated: after `extents_per_lease` ids, or
/// by `renew` when old. The old lease is reported closed at the first rotation after its writes have ended. After an
/// interrupted upload it stays open for another `late_append_max`, because an append that arrives after the sweep would
/// stay until the drive's next full sweep.
///
/// Threads: all calls from any io thread; a mutex is held for a few instructions, never across an await. Memory: the
/// current lease and `kDrainingMax` old ones, however long it runs: a rotation that finds an old one drained closes it.
class ExtentIds {
 public:
  struct Options {
    std::uint64_t extents_per_lease = 0;
    std::chrono::milliseconds lease_age_max{0};
    std::chrono::milliseconds late_append_max{0};
  };
  ExtentIds(metadata::Client& metadata, Uuid gateway, Options options);

  Task<> start();
  /// Closes at most one lease older than `lease_age_max`. Call it periodically.
  Task<> renew();
  void stop();
  LeaseId current() const;
  /// The lowest lease of this process under which something may still be written.
  LeaseId first_open() const;

  /// Leases that can't be closed yet after their rotation. One slow upload holds one; past this many, rotation waits
  /// and the current lease serves on.
  static constexpr std::size_t kDrainingMax = 8;
  /// A lease is rotated after this many interrupted uploads. Each may have left up to 5 GiB behind.
  static constexpr std::uint64_t kAbandonedMax = 16;

 private:
  using Time = std::chrono::steady_clock::time_point;
  struct Lease {
    LeaseId id;
    Time granted_at = std::chrono::steady_clock::now();
    std::uint64_t next_counter = 1;
    std::uint64_t under_way = 0;
    std::uint64_t abandoned = 0;  ///< Extents whose commit failed or never came: orphans to be collected.
    Time abandoned_at{};          ///< The last of them.
  };

 public:
  /// The right to write one extent. Held until its metadata commit returns or is abandoned.
  class Ticket {
   public:
    Ticket(ExtentIds& ids, Lease& lease, std::uint64_t counter);
    Ticket(Ticket&& other) noexcept
        : ids_(std::exchange(other.ids_, nullptr)),
          lease_(other.lease_),
          extent_(other.extent_),
          committed_(other.committed_) {}
    Ticket& operator=(Ticket&&) = delete;
    ~Ticket();
    ExtentId extent() const { return extent_; }
    /// The extent is now referenced. A ticket destroyed before this leaves an abandoned extent.
    void committed() { committed_ = true; }

   private:
    ExtentIds* ids_;
    Lease* lease_;
    ExtentId extent_;
    bool committed_ = false;
  };
  /// The next name. Errc::cancelled once stopped.
  Task<Ticket> take();

 private:
  Task<> rotate();
  bool rotation_due() const;
  bool has_old() const;
  bool is_drained(const Lease& lease) const;
  bool begin_rotation(LeaseId& closing);

  metadata::Client& metadata_;
  const Uuid gateway_;
  const Options options_;
  mutable std::mutex mutex_;                      // Any io thread takes names.
  std::unique_ptr<Lease> current_;                // GUARDED_BY(mutex_)
  std::vector<std::unique_ptr<Lease>> draining_;  // GUARDED_BY(mutex_)
  std::uint64_t retry_at_ = 0;                    // GUARDED_BY(mutex_): no rotation before this name.
  bool rotating_ = false;                         // GUARDED_BY(mutex_)
  bool stopped_ = false;                          // GUARDED_BY(mutex_)
};

}  // namespace firn::objects
