#pragma once

#include <boost/asio/steady_timer.hpp>
#include <deque>
#include <functional>
#include <memory>
#include <string>
#include <utility>

#include "firn/base/gate.h"
#include "firn/base/result.h"
#include "firn/base/runtime.h"
#include "firn/metadata/client.h"
#include "firn/placement/map_change.h"
#include "firn/volume/client.h"

namespace firn::server {

/// Maintains the cluster map: records which drives are out, and updates the volume tier.
///
/// A change is first recorded in the metadata, so that no commit with an older epoch can succeed. Writers then get the
/// new map. Last, the drives are fenced against appends of the older epoch, which may overlap with later changes.
/// Threads: `put_out` and `put_in` (mark out, mark in) from any; changes run one at a time on io thread 0.
class MapKeeper {
 public:
  struct Parts {
    Runtime& runtime;
    metadata::Client& metadata;
    volume::Client& volumes;
    /// Null when the drive is absent.
    std::function<std::shared_ptr<volume::DriveService>(DriveIndex)> drive;
    /// Called when a drive is marked out at run time, so that the metadata log drops it too.
    std::function<boost::asio::awaitable<void>(DriveIndex)> drive_lost;
  };
  explicit MapKeeper(Parts parts);

  /// Makes these changes and serves by the result. Before any client is served, on io thread 0.
  Task<> start(metadata::MapRecord recorded, std::function<void(MapChange&)> changes);
  boost::asio::awaitable<void> stop();

  /// Makes changes and returns when they are recorded and known. On io thread 0.
  Task<> change(std::function<void(MapChange&)> changes);
  /// Another node has recorded this map. From any thread; returns at once.
  void note(metadata::MapRecord map);
  /// The last recorded map. On io thread 0.
  const metadata::MapRecord& current() const { return current_; }

  /// The drive failed. Returns at once; the map follows as soon as metadata has recorded it.
  void put_out(DriveIndex drive, const Error& why);
  /// Marks the drive in, once it has all its shards again.
  void put_in(DriveIndex drive);

 private:
  struct Request {
    DriveIndex drive;
    bool out = false;
    std::string why;
  };
  void enqueue(Request request);
  boost::asio::awaitable<void> run();
  boost::asio::awaitable<void> carry_out(std::deque<Request> requests);
  Task<> record(const std::function<void(MapChange&)>& changes);
  void adopt(metadata::MapRecord map);
  void install(const metadata::MapRecord& map);
  boost::asio::awaitable<void> raise_epochs(metadata::MapRecord before, metadata::MapRecord after);

  /// Serialises map changes. Each awaits metadata and drives, and builds on the previous one.
  class Turn {
   public:
    static boost::asio::awaitable<Turn> take(MapKeeper& keeper);
    Turn(Turn&& other) noexcept : keeper_(std::exchange(other.keeper_, nullptr)) {}
    Turn& operator=(Turn&&) = delete;
    ~Turn();

   private:
    explicit Turn(MapKeeper& keeper) : keeper_(&keeper) {}
    MapKeeper* keeper_;
  };

  Parts parts_;
  Gate gate_;
  bool turn_taken_ = false;
  boost::asio::steady_timer turn_ends_;  // Never expires; cancelled when a turn ends.
  metadata::MapRecord current_;
  std::pair<std::size_t, std::size_t> told_;  // The last logged counts of drives in and of all drives.
  std::deque<Request> waiting_;
  bool running_ = false;
};

}  // namespace firn::server
