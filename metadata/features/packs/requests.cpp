// The commands of packing, and the table of its requests.

#include "packs/requests.h"

#include <array>
#include <utility>

#include "apply/entries.h"
#include "apply/extents.h"
#include "changes/change_log.h"
#include "changes/change_rows.h"
#include "packs/pack_rows.h"
#include "typed/define.h"
#include "versions/key_versions.h"
#include "versions/version_editor.h"

namespace firn::metadata {

extern const QueryType kFindPackable, kFindRecoveredSlices, kListTrackedSlices, kListPackBuckets, kIsExtentReferenced;

namespace {

/// The move has no sequence number, so the old bytes are held only for a consumer that can still meet the old record.
Result<> keep_old_bytes(Context& context, const PackVersion& version, Object before) {
  TRY_LET(const LogHead head, load_head(context.state, version.bucket));
  if (head.holders == 0) return {};
  TRY_LET(const std::vector<Consumer> consumers, load_consumers(context.state, version.bucket));
  if (!needs_earlier_bytes(head, consumers)) return {};
  before.tiered.reset();
  return keep_for_consumers(context, version.bucket, version.key, before);
}

/// Returns false if the version has none of the slices any more.
Result<bool> move_slices(Context& context, const CommitPack& command, const PackMove& move) {
  const PackVersion& version = move.version;
  TRY_LET(const auto before, load_version(context.state, version.bucket, version.key, version.version));
  if (!before || before->object.order != version.order) return false;
  Object after = before->object;
  for (const SliceMove& each : move.slices) {
    // A recovery can list a slice twice. That must not keep the version's other slices from moving.
    if (each.index >= after.slices.size() || after.slices[each.index] != each.from) continue;
    Slice& slice = after.slices[each.index] = command.pack.slices.front();
    if (each.offset > slice.extent_bytes || each.from.length > slice.extent_bytes - each.offset) {
      return error(Errc::invalid_argument, "a slice exceeds its pack");
    }
    slice.offset = each.offset;
    slice.length = each.from.length;
  }
  if (after.slices == before->object.slices) return false;
  if (!command.sources_lost) TRY(keep_old_bytes(context, version, before->object));
  TRY(VersionEditor(context, version.bucket).relocate(version.key, before->object, after));
  return true;
}

Result<std::uint64_t> commit_pack(Context& context, const CommitPack& command) {
  TRY(check_limit(command.moves.size(), kPackSlicesMax, "versions in one command"));
  if (command.pack.extents.size() != 1 || command.pack.slices.size() != 1) {
    return error(Errc::invalid_argument, "a pack must be one new extent");
  }
  const NewExtent& extent = command.pack.extents.front();
  if (!has_pack_length(extent.extent_bytes) || command.payload_bytes >= extent.extent_bytes) {
    return error(Errc::invalid_argument, "a pack has an invalid length");
  }
  const std::string key = pack_key(extent.extent);
  TRY_LET(const auto committed, load<PackRow>(context.state, kPackFamily, key));
  if (committed) return error(Errc::precondition_failed, "the pack is committed already");
  TRY(take_body(context, BodyRef(command.pack), extent.extent_bytes));
  store(context.state, kPackFamily, key, PackRow{.payload_bytes = command.payload_bytes});
  std::uint64_t moved = 0;
  for (const PackMove& move : command.moves) {
    TRY_LET(const bool changed, move_slices(context, command, move));
    moved += changed ? 1 : 0;
  }
  if (moved == 0) return error(Errc::precondition_failed, "all versions of the pack have changed");
  TRY_LET(auto row, load<PackRow>(context.state, kPackFamily, key));
  if (!row) return error(Errc::invalid_argument, "no version refers to the pack");
  // The bytes of a skipped version are in the pack, and may be deleted data.
  row->released_ms = moved < command.moves.size() ? context.now_ms : 0;
  store(context.state, kPackFamily, key, *row);
  return moved;
}

Result<bool> track_copies(Context& context, const TrackCopies& command) {
  if (command.on) {
    store(context.state, kPackFamily, kTrackingKey, std::uint64_t{1});
    return true;
  }
  std::vector<std::string> rows;
  const auto cursor = context.state.scan(kPackFamily, kTrackedPrefix, end_of_prefix(kTrackedPrefix));
  for (; cursor->valid() && rows.size() < 10 * kPageRowsMax; cursor->next()) rows.emplace_back(cursor->key());
  TRY(cursor->status());
  const bool all = !cursor->valid();
  for (const std::string& row : rows) context.state.erase(kPackFamily, row);
  if (all) context.state.erase(kPackFamily, kTrackingKey);
  return all;
}

const CommandType kCommitPack = command_type<commit_pack>(2, never_grows);
const CommandType kTrackCopies = command_type<track_copies>(2, never_grows);
constexpr auto kPackCommands = std::to_array<CommandRow>({{90, &kCommitPack}, {91, &kTrackCopies}});
constexpr std::array kPackQueries{&kFindPackable, &kFindRecoveredSlices, &kListTrackedSlices, &kListPackBuckets,
                                  &kIsExtentReferenced};

}  // namespace

RequestTable pack_requests() { return {kPackCommands, kPackQueries}; }

}  // namespace firn::metadata
