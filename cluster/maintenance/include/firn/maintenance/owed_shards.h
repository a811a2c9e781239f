#pragma once

#include <functional>
#include <map>
#include <string>
#include <vector>

#include "firn/base/result.h"
#include "firn/metadata/client.h"
#include "firn/volume/record.h"

namespace firn::server {

/// Marks one shard as missing in every extent of a set, because its drive is lost. Scans extents, not keys. Idempotent.
/// Errc::cancelled once `ends` returns true.
Task<> record_owed_shard(metadata::Client& metadata, SetId set, std::uint8_t shard, std::function<bool()> ends);

/// The same for one damaged record, which repair rebuilds from the other shards.
Task<> record_owed_record(metadata::Client& metadata, SetId set, const volume::RecordKey& record);

/// Compares the drives present at startup with the map. Returns the replacement drives, including those from an
/// interrupted start. Records that their shards are pending repair, and that they may hold freed extents.
Task<std::vector<DriveIndex>> note_replacements(metadata::Client& metadata, const metadata::MapRecord& map,
                                                const std::map<DriveIndex, Uuid>& found);
/// The same for a drive that is replaced while the node runs.
Task<> note_replacement(metadata::Client& metadata, DriveIndex drive, Uuid uuid);

/// Whether the drive, which the map has, is a replacement whose list was not recorded to its end.
Task<bool> owes_its_list(metadata::Client& metadata, const metadata::DriveRecord& drive);

/// Records all shards of a replacement drive as missing. The drive stays out until then, so the count of degraded
/// objects is never too low. It is then marked in, and repair rebuilds the shards. The task stays recorded until it is
/// done. Errc::cancelled once `ends` returns true.
Task<> settle_replacement(metadata::Client& metadata, DriveIndex drive, std::function<bool()> ends = {});

/// The configuration entry that marks a replacement whose shards are not yet queued for repair. Its value is the
/// drive's UUID.
std::string replacement_entry(DriveIndex drive);

}  // namespace firn::server
