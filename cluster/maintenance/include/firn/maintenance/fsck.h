#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "firn/metadata/client.h"
#include "firn/volume/client.h"

namespace firn::server {

/// The result of comparing the metadata with the drives.
struct FsckReport {
  std::uint64_t extents = 0;  ///< Referenced extents.
  std::uint64_t records = 0;  ///< Seen on drives.
  /// Extents with a record that should be on a drive and is not; recorded for repair.
  std::uint64_t missing_extents = 0;
  std::uint64_t missing_records = 0;
  std::uint64_t unreadable = 0;  ///< Referenced extents with fewer than k shards of some stripe on drives.
  /// Extents on drives that have no reference and can never get one, counted once per drive, with their records and
  /// bytes. The orphan sweep removes them.
  std::uint64_t orphaned_extents = 0;
  std::uint64_t orphaned_records = 0;
  std::uint64_t orphaned_bytes = 0;
  /// Drives that are out or could not be scanned completely. The report does not cover their records.
  std::vector<DriveIndex> unchecked_drives;
  std::vector<ExtentId> unreadable_extents;  ///< The ids behind `unreadable`, up to kUnreadableExtentsMax.
  std::vector<std::string> details;          ///< The first of them.
};

/// Compares the metadata's extent references with the drives' indexes in both directions, merging by extent id. Reads
/// no shard data: scrub and verify check that.
///
/// Clients may keep writing and deleting. Each mismatch is rechecked before it is reported, to exclude extents that
/// have an open lease, are in the free queue, or were freed after being listed.
///
/// Threads: one coroutine, on an io thread. Memory: a page of extents for each stripe set and a page of records for
/// each drive, whatever there is.
class Fsck {
 public:
  struct Parts {
    metadata::Client& metadata;
    volume::Client& volumes;
    /// Null when it is absent.
    std::function<std::shared_ptr<volume::DriveService>(DriveIndex)> drive;
    std::function<bool()> closing;
  };
  struct Options {
    std::size_t extents_per_page = 100;
    std::size_t records_per_page = 1'000;
    std::optional<DriveIndex> only = {};  ///< Restricts the report to this drive.
  };
  Fsck(Parts parts, Options options) : parts_(std::move(parts)), options_(options) {}

  /// Errc::cancelled when `closing` begins to hold.
  Task<FsckReport> run();

 private:
  using Extents = std::map<ExtentId, metadata::DegradedExtent>;
  struct SetPages;
  class DriveWalk;
  /// All referenced extents up to `end`.
  struct Window {
    Extents extents;
    ExtentId end;
    std::map<ExtentId, erasure::ShardMask> missing;  ///< Found so, on any drive.
  };
  Task<> compare(DriveWalk& walk, Window& window);
  Task<> pass_over(DriveWalk& walk, const Window& window, const volume::RecordKey& key);
  Task<> record_missing(const DriveWalk& walk, Window& window, const metadata::DegradedExtent& extent,
                        const volume::RecordKey& key);
  Task<bool> is_there(const DriveWalk& walk, SetId set, volume::RecordKey key);
  Task<> extra_records(DriveWalk& walk, const Window& window);
  Task<> settle(const Window& window);
  void tell(std::string line);

  const Parts parts_;
  const Options options_;
  FsckReport report_;
};

}  // namespace firn::server
