#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "firn/metadata/client.h"
#include "firn/volume/drive_service.h"

namespace firn::server {

/// The shard records of an extent that may be a pack.
struct OrphanPack {
  struct Record {
    volume::DriveService* drive = nullptr;
    volume::RecordKey key;
    std::uint32_t stored_bytes = 0;
  };
  ExtentId extent;
  std::uint64_t extent_bytes = 0;
  std::vector<Record> records;
};

/// Decodes the pack without the cluster map, which may not know its stripe set. Nothing if the extent is an object's.
/// Errc::not_found if too few of its shards are valid.
Task<std::optional<std::string>> read_orphan_pack(const OrphanPack& pack);

/// Merges the indexes of drives, and yields the unreferenced extents that have the length of a pack.
class OrphanPacks {
 public:
  OrphanPacks(metadata::Client& metadata, const std::vector<std::shared_ptr<volume::DriveService>>& drives,
              std::function<bool()> stopping);

  /// Nothing at the end.
  Task<std::optional<OrphanPack>> next();

 private:
  struct Walk {
    volume::DriveService* drive = nullptr;
    volume::RecordKey after;
    std::deque<volume::RecordInfo> page;  ///< Only records that may be a pack's.
    bool ended = false;
  };
  /// Puts the walk into `heads_`, unless it has ended.
  Task<> enqueue(Walk& walk);

  metadata::Client& metadata_;
  const std::function<bool()> stopping_;
  std::vector<Walk> walks_;
  std::multimap<volume::RecordKey, Walk*> heads_;
  bool started_ = false;
};

}  // namespace firn::server
