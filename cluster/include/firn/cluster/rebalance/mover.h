#pragma once

#include <atomic>
#include <boost/asio/steady_timer.hpp>
#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <tuple>
#include <utility>
#include <vector>

#include "firn/base/gate.h"
#include "firn/base/rate_meter.h"
#include "firn/base/request_load.h"
#include "firn/base/result.h"
#include "firn/base/runtime.h"
#include "firn/cluster/map/map_keeper.h"
#include "firn/metadata/client.h"
#include "firn/volume/drive_service.h"

namespace firn::server {

/// Copies incoming shards to this node's drives, and deletes shards that have moved off them.
///
/// The map lists the moves. Each node pulls its own incoming shards, which spreads the work. The remaining work is
/// found by comparing the source drive with the target, so a move resumes after a restart.
/// Threads: io thread 0; `poke` and `progress` from any.
/// Durability: a move is recorded as done when a scan, started after the source was fenced against older epochs, finds
/// every record verified and synced on the target, or listed as missing. The source's records are deleted later, each
/// only after its new copy has been read and verified. After a restore or a forced membership change, nothing is copied
/// or deleted until the reconciliation is done.
/// Memory: `kCopiesAtOnce` records.
class Mover {
 public:
  struct Parts {
    Runtime& runtime;
    metadata::Client& metadata;
    MapKeeper& keeper;
    /// Null when it is not one of this node's, or absent.
    std::function<std::shared_ptr<volume::DriveService>(DriveIndex)> own;
    /// volume::Drive::remove_left of one of this node's.
    std::function<Task<>(DriveIndex, std::vector<volume::RecordKey>, SetEpoch)> remove_left;
    /// Finds a drive on any node.
    std::function<std::shared_ptr<volume::DriveService>(DriveIndex)> find;
  };
  struct Options {
    /// This node's copy rate limit, which leaves most drive bandwidth to clients.
    std::uint64_t bytes_per_second = 100ULL << 20;
    RequestLoad* yields_to = nullptr;
    /// How long readers and writers with an older map may still use the source of a finished move.
    std::chrono::milliseconds grace{30'000};
  };
  struct Progress {
    std::uint64_t bytes = 0;  ///< Since the start.
    std::uint64_t bytes_per_second = 0;
  };

  Mover(Parts parts, Options options);
  void start();
  boost::asio::awaitable<void> stop();
  /// The map has changed.
  void poke();
  Progress progress() const;

 private:
  static constexpr std::size_t kCopiesAtOnce = 8;
  using Clock = std::chrono::steady_clock;

  /// A shard on its way to one of this node's drives.
  struct Incoming {
    SetId set;
    std::uint8_t shard = 0;
    SetEpoch epoch;
    DriveIndex to;
    Uuid from_uuid;
    std::shared_ptr<volume::DriveService> target;
  };
  /// All incoming moves from one drive. They share one scan of it.
  struct Source {
    DriveIndex drive;
    std::shared_ptr<volume::DriveService> service;
    std::vector<Incoming> incoming;
    const Incoming* find(const volume::RecordInfo& record) const;
  };
  struct Copy {
    volume::RecordInfo record;
    const Incoming* incoming = nullptr;
  };

  /// Shards that have left a drive, and where to.
  using Gone = std::set<std::tuple<SetId, std::uint8_t, DriveIndex>>;
  /// The shard slots that a drive does not have, each with its set's epoch in the same map.
  using Left = std::map<std::pair<SetId, std::uint8_t>, SetEpoch>;

  boost::asio::awaitable<void> run();
  boost::asio::awaitable<void> sleep(Clock::duration duration);
  boost::asio::awaitable<bool> is_reconciled();
  /// Reads a whole record and verifies it.
  static Task<volume::RecordBytes> read_whole(std::shared_ptr<volume::DriveService> from, volume::RecordInfo record);
  std::vector<Source> sources() const;
  Task<> pull(const Source& source);
  Task<> refuse_older_epochs(const Source& source);
  Task<> pull_page(const Source& source, volume::RecordKey before, const std::vector<volume::RecordInfo>& page);
  Task<> copy_all(const Source& source, const std::vector<Copy>& copies);
  Task<> record_damage(const volume::RecordInfo& record);
  Task<std::uint64_t> copy(std::shared_ptr<volume::DriveService> from, Copy wanted);
  Task<> forget_freed(const std::vector<Copy>& copies);
  Task<> sync_targets(const Source& source);
  Task<> record_done(const Source& source);

  boost::asio::awaitable<void> remove_leftovers();
  /// False where some had to stay: of extents that are short of a shard. Also of a page.
  Task<bool> remove_leftovers_of(volume::DriveService& drive);
  Task<bool> remove_page(DriveIndex drive, const std::vector<volume::RecordInfo>& page, const Left& left,
                         const metadata::MapRecord& map);
  /// For each leftover record: success if it may be removed, else why its new copy could not be read.
  Task<std::vector<Result<>>> check_new_copies(const std::vector<volume::RecordInfo>& records,
                                               const metadata::MapRecord& map);
  static Task<> read_any(std::vector<std::shared_ptr<volume::DriveService>> drives, volume::RecordInfo record);

  Parts parts_;
  const Options options_;
  Gate gate_;
  boost::asio::steady_timer timer_;
  bool stopping_ = false;
  bool poked_ = false;
  std::uint64_t reconciled_version_ = 0;  // A reconciliation restarts only together with a change of the map.
  /// Slots with a damaged record that cannot be queued for repair yet.
  std::set<std::pair<SetId, std::uint8_t>> damaged_uploads_;
  struct Leaving {
    Gone gone;  ///< The shards that had moved off the drive at the last check.
    Clock::time_point due{};
    bool removed = false;
  };
  std::map<DriveIndex, Leaving> leaving_;  // Only drives that are in.
  RateMeter copied_;
};

}  // namespace firn::server
