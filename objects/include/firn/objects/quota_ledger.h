#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <memory>
#include <mutex>

#include "firn/base/ids.h"
#include "firn/base/result.h"
#include "firn/metadata/client.h"

namespace firn::objects {

class Store;

/// The bytes of one bucket that its stored usage lacks: this node's writes in progress, and the parts of open uploads.
/// The metadata has no sum of the parts, so they are counted again from time to time.
///
/// Threads: any io thread.
class QuotaLedger : public std::enable_shared_from_this<QuotaLedger> {
 public:
  enum class Write : std::uint8_t {
    object,
    part,
    completion,  ///< Its bytes are those of its parts, so no open upload counts against it.
  };

  /// Counts the bytes of a write until it has ended.
  class Reservation {
   public:
    Reservation(std::shared_ptr<QuotaLedger> ledger, std::uint64_t bytes);
    Reservation(Reservation&&) noexcept = default;
    Reservation& operator=(Reservation&&) = delete;
    ~Reservation();

   private:
    friend class QuotaLedger;
    std::shared_ptr<QuotaLedger> ledger_;
    std::uint64_t bytes_;
    std::uint64_t with_others_ = 0;  ///< The bytes of all writes in progress when this one began.
    bool leaves_part_ = false;
  };

  explicit QuotaLedger(BucketId bucket) : bucket_(bucket) {}

  /// Errc::quota_exceeded.
  Task<Reservation> reserve(Store& store, std::uint64_t quota_bytes, std::uint64_t bytes, Write write,
                            metadata::ReadToken token = {});

  /// The warehouse's namespaces at the last count, plus those that this node has created since. 0: not counted yet.
  std::atomic<std::uint64_t>& namespaces() { return namespaces_; }

 private:
  using Time = std::chrono::steady_clock::time_point;

  /// The bytes of the parts, if the last count is recent, and is still exact or leaves them within `room_bytes`.
  /// Otherwise counts them.
  Task<std::uint64_t> part_bytes(metadata::Client& client, std::uint64_t room_bytes, std::uint64_t uploads);

  const BucketId bucket_;
  std::atomic<std::uint64_t> namespaces_ = 0;
  std::mutex mutex_;
  std::uint64_t in_progress_ = 0;
  std::uint64_t ended_parts_ = 0;  ///< Only rises.
  std::uint64_t counted_parts_ = 0, ended_parts_at_count_ = 0, uploads_at_count_ = 0, room_at_count_ = 0;
  Time count_valid_until_;
};

}  // namespace firn::objects
