#include "firn/maintenance/owed_shards.h"

#include "firn/erasure/codec.h"
#include "firn/maintenance/maintenance.h"
#include "firn/placement/map_lookup.h"

namespace firn::server {
namespace {

/// One list and one command: enough to share a flush, little enough not to hold up clients' commits.
constexpr std::size_t kOwedBatch = 1'000;

erasure::ShardMask recorded_shards_on(const metadata::SetRecord& set, DriveIndex drive) {
  erasure::ShardMask mask = 0;
  for (std::size_t shard = 0; shard < set.members.size(); ++shard) {
    if (set.members[shard] == drive) mask |= erasure::ShardMask{1} << shard;
  }
  for (const auto& move : set.moves) {
    if (!move.done && move.from == drive) mask |= erasure::ShardMask{1} << move.shard;
  }
  return mask;
}

Task<> record_owed(metadata::Client& metadata, SetId set, erasure::ShardMask owed, const std::function<bool()>& ends) {
  ExtentId after;
  bool more = owed != 0;
  while (more) {
    if (ends && ends()) co_return error(Errc::cancelled, "stopping");
    CO_TRY_LET(auto extents, co_await metadata.list_extents(set, after, kOwedBatch));
    more = extents.size() == kOwedBatch;
    if (extents.empty()) break;
    after = extents.back().extent;
    for (auto& extent : extents) extent.missing = owed;
    CO_TRY(co_await metadata.mark_missing(std::move(extents)));
  }
  co_return Unit{};
}

}  // namespace

std::string replacement_entry(DriveIndex drive) { return "replacement/" + std::to_string(drive.value); }

Task<bool> owes_its_list(metadata::Client& metadata, const metadata::DriveRecord& drive) {
  auto entry = co_await metadata.find_config(replacement_entry(drive.index));
  if (!entry && entry.error().code != Errc::not_found) co_return std::move(entry).error();
  co_return entry && *entry == to_string(drive.uuid);
}

Task<> record_owed_shard(metadata::Client& metadata, SetId set, std::uint8_t shard, std::function<bool()> ends) {
  co_return co_await record_owed(metadata, set, erasure::ShardMask{1} << shard, ends);
}

Task<> record_owed_record(metadata::Client& metadata, SetId set, const volume::RecordKey& record) {
  std::vector<metadata::DegradedExtent> extents(1);
  extents[0].extent = record.extent;
  extents[0].set = set;
  extents[0].missing = erasure::ShardMask{1} << record.shard;
  co_return co_await metadata.mark_missing(std::move(extents));
}

Task<> note_replacement(metadata::Client& metadata, DriveIndex drive, Uuid uuid) {
  CO_TRY(co_await objects::sweep_again_from(metadata, drive, LeaseId{0}));
  co_return co_await metadata.put_config(replacement_entry(drive), to_string(uuid));
}

Task<std::vector<DriveIndex>> note_replacements(metadata::Client& metadata, const metadata::MapRecord& map,
                                                const std::map<DriveIndex, Uuid>& found) {
  std::vector<DriveIndex> replacements;
  for (const auto& recorded : map.drives) {
    const auto drive = found.find(recorded.index);
    if (drive == found.end()) continue;
    bool owes = drive->second != recorded.uuid;
    if (owes) {
      CO_TRY(co_await note_replacement(metadata, recorded.index, drive->second));
    } else if (recorded.out) {
      // On a standalone server, the previous release scheduled a drive's sweep only at this point.
      if (node_of(recorded.domain) == NodeId{})
        CO_TRY(co_await objects::sweep_again_from(metadata, recorded.index, LeaseId{0}));
      CO_TRY_LET(owes, co_await owes_its_list(metadata, recorded));
    }
    if (owes) replacements.push_back(recorded.index);
  }
  co_return replacements;
}

Task<> settle_replacement(metadata::Client& metadata, DriveIndex drive, std::function<bool()> ends) {
  CO_TRY_LET(const auto map, co_await metadata.cluster_map());
  for (const auto& set : map.sets) CO_TRY(co_await record_owed(metadata, set.id, recorded_shards_on(set, drive), ends));
  co_return co_await metadata.put_config(replacement_entry(drive), {});
}

}  // namespace firn::server
