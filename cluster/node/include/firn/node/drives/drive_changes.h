#pragma once

#include <filesystem>
#include <string>

#include "firn/node/services.h"

namespace firn::server {

class BackgroundJobs;

/// Replaces, adds and releases drives while the node runs, and keeps the cluster map and the metadata tier in step.
/// One replacement or addition runs at a time; a second gets Errc::conditional_request_conflict.
///
/// Threads: io thread 0.
/// Durability: a replacement is recorded before it is used, so the next start finishes one that was interrupted.
class DriveChanges {
 public:
  DriveChanges(const NodeServices& node, BackgroundJobs& jobs) : node_(node), jobs_(jobs) {}

  /// Opens what is in the drive's directory now: the same drive, or an empty replacement. A non-empty `directory`
  /// becomes the drive's directory, and must be in --drives at the next start. Rejected while the drive is healthy.
  Task<> replace(DriveIndex drive, std::filesystem::path directory);
  /// Makes an empty directory a new drive of a cluster's node. One of --metadata-drives is always `for_metadata`.
  Task<> add(std::filesystem::path directory, bool for_metadata);
  /// Closes the drives that the cluster has retired, so that they can be unmounted. Does not wait for them.
  void release_retired();
  /// In the background: queues a replacement's missing shards for repair, then marks it in.
  void finish_replacement(DriveIndex drive);
  bool busy() const { return busy_; }

 private:
  Task<> exchange(DriveIndex index, std::filesystem::path directory);
  Task<> open_added(std::filesystem::path directory, bool for_metadata);
  Task<> open(DrivePlan::Place place);
  Task<> admit(DriveIndex index, Uuid uuid);
  boost::asio::awaitable<void> close(DriveIndex index);
  boost::asio::awaitable<void> close_retired(DrivePlan::Place place);
  boost::asio::awaitable<void> queue_missing_shards(DriveIndex drive);
  boost::asio::awaitable<void> mark_in_and_repair(DriveIndex drive);

  const NodeServices& node_;
  BackgroundJobs& jobs_;
  bool busy_ = false;
};

}  // namespace firn::server
