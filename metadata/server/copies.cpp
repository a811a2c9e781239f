#include "server/copies.h"

#include <algorithm>
#include <system_error>

#include "files/crash_point.h"
#include "files/posix_file.h"
#include "firn/base/invariant.h"
#include "firn/base/log.h"
#include "firn/base/spare_threads.h"
#include "firn/base/spelled.h"
#include "firn/base/try.h"
#include "firn/metadata/reserve_file.h"
#include "log/raft_log.h"
#include "log/single_node_log.h"

namespace firn::metadata {
namespace {

Result<> remove_copy_of_former_member(const LogSet::Drive& drive) {
  TRY_LET(const std::optional<LogSetRecord> record, read_log_set(drive.directory));
  TRY(FIRN_INVARIANT(!record || !record->has(drive.index)));
  return remove_copy(drive.directory);
}

}  // namespace

Result<> remove_copy(const std::filesystem::path& drive) {
  for (const auto& path : {state_path(drive), log_path(drive), raft_path(drive), reserve_file(drive)}) {
    std::error_code code;
    std::filesystem::remove_all(path, code);
    if (code) return system_error(code.value(), "clear " + drive.string());
  }
  return {};
}

bool Copies::arrange(const std::set<DriveIndex>& retiring) {
  bool has_joined = false;
  while (!parts_.stopping) {
    const Layout layout = read_layout(retiring);
    if (const auto surplus = choose_surplus_member(layout)) {
      const Result<> released = release(*surplus);
      if (released) continue;
      log::warn("metadata: cannot move off {}: {}", spelled(*surplus), released.error().detail);
      break;
    }
    const auto candidate = choose_new_member(layout);
    if (!candidate) {
      remove_leftovers(layout);
      break;
    }
    const Result<> joined = join(*candidate);
    has_joined |= joined.has_value();
    if (joined.code() == Errc::cancelled) break;
    if (!joined) join_failed(candidate->index, joined.error());
  }
  return has_joined;
}

Copies::Layout Copies::read_layout(const std::set<DriveIndex>& retiring) const {
  const auto stays = [&retiring](DriveIndex drive) { return !retiring.contains(drive); };
  const LogSetRecord record = parts_.set.record();
  Layout layout;
  for (const LogSet::Drive& drive : parts_.set.candidates()) {
    if (stays(drive.index)) (record.has(drive.index) ? layout.members : layout.others).push_back(drive);
  }
  layout.recorded = static_cast<std::size_t>(std::ranges::count_if(record.members, stays));
  layout.wanted = record.full_size(layout.members.size() + layout.others.size());
  return layout;
}

std::optional<LogSet::Drive> Copies::choose_new_member(const Layout& layout) const {
  const auto best = std::ranges::find_if(layout.others, [this](const auto& it) { return !unfit_.contains(it.index); });
  if (best == layout.others.end()) return std::nullopt;
  if (layout.recorded < layout.wanted) return *best;
  // A newer record would hide the absent drive that may have the newest log.
  if (parts_.set.perhaps_old() || layout.members.empty()) return std::nullopt;
  const bool is_better = parts_.set.is_preferred(best->index) && !parts_.set.is_preferred(layout.members.back().index);
  return is_better ? std::optional(*best) : std::nullopt;
}

std::optional<DriveIndex> Copies::choose_surplus_member(const Layout& layout) const {
  if (parts_.set.perhaps_old() || layout.members.size() <= layout.wanted) return std::nullopt;
  if (!parts_.set.is_preferred(layout.members.front().index)) return std::nullopt;
  return layout.members.back().index;
}

/// State first, log next, membership last: until then the drive counts for nothing.
Result<> Copies::join(const LogSet::Drive& drive) {
  TRY_LET(std::unique_ptr<StateDirectory> state, open_state_directory(state_path(drive.directory)));
  parts_.reserve.watch(drive.index, drive.directory);
  TRY(parts_.guard.join({drive.index, std::move(state)}));
  crash_point("join: state copied");
  return parts_.log.join_drive(drive);
}

void Copies::join_failed(DriveIndex drive, const Error& why) {
  parts_.mirror.drop(drive);
  parts_.reserve.forget(drive);
  if (why.code == Errc::drive_out) return;  // The source failed, not this drive. Try the next source.
  log::error("metadata: cannot copy the log and state to {}: {}", spelled(drive), why.detail);
  unfit_.insert(drive);
  if (why.code != Errc::io_error) return;
  if (const Result<> dropped = parts_.set.drop(drive, why); !dropped) {
    log::warn("metadata: cannot remove a drive from the log set: {}", dropped.error().detail);
  }
}

/// The record comes first: until it is durable, a start may rely on this drive's copy.
Result<> Copies::release(DriveIndex drive) {
  crash_point("move: before the record");
  TRY(parts_.set.release(drive));
  crash_point("move: recorded");
  parts_.mirror.drop(drive);
  parts_.mirror.let_go();
  parts_.reserve.forget(drive);
  return parts_.log.release_drive(drive);
}

/// Only beside a full set that has a preferred drive. Other nodes keep the outdated copy of a drive that was out.
void Copies::remove_leftovers(const Layout& layout) {
  if (parts_.set.perhaps_old() || layout.members.empty() || layout.members.size() < layout.wanted) return;
  if (!parts_.set.is_preferred(layout.members.front().index)) return;
  for (const LogSet::Drive& drive : layout.others) {
    if (unfit_.contains(drive.index)) continue;
    const Result<> removed =
        call_drive<Unit>(drive.directory.string(), [drive] { return remove_copy_of_former_member(drive); });
    crash_point("move: copy removed");
    if (removed) continue;
    log::warn("metadata: cannot remove the old copy on {}: {}", spelled(drive.index), removed.error().detail);
    unfit_.insert(drive.index);  // The removal may still be running.
  }
}

}  // namespace firn::metadata
