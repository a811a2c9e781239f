#include "firn/node/offline/recovery.h"

#include <cerrno>
#include <chrono>
#include <cstdio>
#include <string>
#include <utility>

#include "firn/base/log.h"
#include "firn/base/refusal.h"
#include "firn/base/spare_threads.h"
#include "firn/base/synced_files.h"
#include "firn/base/try.h"
#include "firn/node/offline/changeover.h"
#include "firn/node/offline/force_membership.h"
#include "offline/restore_mark.h"

namespace firn::server {
namespace {

using MarkPhase = RecoveryMark::Phase;

constexpr std::string_view kRecoveryMarkFile = "firn.recovery";
constexpr std::string_view kAsidePrefix = "meta.before-";
constexpr std::string_view kStagedBackupPrefix = "firn.backup-";
constexpr std::size_t kRecoveryMarkBytesMax = 64 << 10;
/// The mark's drive may be missing at the next start, and return when the plan is long out of date.
constexpr std::chrono::milliseconds kAcceptedPlanLifetime = std::chrono::hours(1);

std::string aside_name(const std::string& plan) { return std::string(kAsidePrefix) + plan; }

std::filesystem::path aside_of(const std::filesystem::path& drive, const RecoveryMark& mark) {
  return drive / aside_name(mark.plan);
}

Result<> rename_synced(const std::filesystem::path& from, const std::filesystem::path& to) {
  if (std::rename(from.c_str(), to.c_str()) != 0) return failed_file("cannot rename", from, errno);
  return sync_folder(to.parent_path());
}

}  // namespace

Result<std::filesystem::path> RecoveryFiles::roomiest_drive() const {
  std::optional<std::pair<std::uintmax_t, std::filesystem::path>> best;
  for (const auto& drive : drives_) {
    std::error_code failure;
    const auto space = std::filesystem::space(drive, failure);
    if (!failure && is_present(drive / "firn.drive"))
      best = std::max(best, std::optional(std::pair(space.available, drive)));
  }
  if (!best) return refusal("none of this node's directories is a Firn drive");
  return best->second;
}

std::optional<RecoveryFiles::StoredMark> RecoveryFiles::find_mark() const {
  std::optional<StoredMark> newest;
  for (const auto& drive : drives_) {
    const auto file = drive / kRecoveryMarkFile;
    const auto text =
        call_drive<std::string>(file.string(), [file] { return read_small_file(file, kRecoveryMarkBytesMax); });
    if (!text) continue;
    const auto mark = decode_recovery_mark(*text);
    if (!mark) log::warn("{} is ignored: {}", file.string(), mark.error().detail);
    if (mark && (!newest || mark->accepted_ms > newest->mark.accepted_ms)) newest = StoredMark{file, *mark};
  }
  return newest;
}

std::optional<RecoveryMark> RecoveryFiles::read_mark() const {
  const auto stored = find_mark();
  return stored ? std::optional(stored->mark) : std::nullopt;
}

Result<> RecoveryFiles::stage(const std::filesystem::path& backup, const std::string& plan) const {
  TRY(remove_entries(kStagedBackupPrefix));
  TRY_LET(const std::filesystem::path drive, roomiest_drive());
  return copy_file_synced(backup, drive / (std::string(kStagedBackupPrefix) + plan));
}

Result<> RecoveryFiles::accept(RecoveryMark mark) const {
  if (mark.role == RecoveryMark::Role::restore) {
    for (const auto& drive : drives_) {
      const auto staged = drive / (std::string(kStagedBackupPrefix) + mark.plan);
      if (is_present(staged)) mark.backup = staged.string();
    }
    if (mark.backup.empty()) return denial("No drive of this node has the backup. Run `firn recover` on this node.");
  }
  if (const auto last = read_mark()) mark.earlier_plan = last->undoable_plan();
  if (mark.role == RecoveryMark::Role::undo && mark.earlier_plan.empty()) {
    return denial("This node has no metadata that a restore has set aside.");
  }
  if (const auto stored = find_mark()) return replace_file(stored->file, encode(mark));
  TRY_LET(const std::filesystem::path drive, roomiest_drive());
  return replace_file(drive / kRecoveryMarkFile, encode(mark));
}

Result<> RecoveryFiles::enter(StoredMark& stored, MarkPhase phase) {
  stored.mark.phase = phase;
  return replace_file(stored.file, encode(stored.mark));
}

Result<> RecoveryFiles::set_metadata_aside(StoredMark& stored) const {
  for (const auto& drive : drives_) {
    if (!is_present(drive / "meta")) continue;
    // A node that rejoins twice in one plan keeps what it had first.
    const auto aside = aside_of(drive, stored.mark);
    TRY(is_present(aside) ? remove_path(drive / "meta") : rename_synced(drive / "meta", aside));
  }
  return enter(stored, MarkPhase::set_aside);
}

Result<> RecoveryFiles::remove_partial_metadata() const {
  for (const auto& drive : drives_) TRY(remove_path(drive / "meta"));
  return RestoreMark(drives_).remove();
}

/// Leaves out the drives that have no `from`, or that have `to` already.
Result<> RecoveryFiles::rename_on_drives(const std::string& from, const std::string& to) const {
  for (const auto& drive : drives_) {
    if (is_present(drive / from) && !is_present(drive / to)) TRY(rename_synced(drive / from, drive / to));
  }
  return {};
}

// The drives have seen newer epochs and leases since, so the former metadata returns as a recovery of its own.
Result<> RecoveryFiles::undo(StoredMark& stored, const RestoredNode& node) const {
  const std::string former = aside_name(stored.mark.earlier_plan);
  TRY(rename_on_drives(former, "meta"));
  if (node.node.value != 0) {
    TRY(force_membership(drives_, true));
    return {};
  }
  TRY_LET(const std::filesystem::path drive, roomiest_drive());
  const auto staged = drive / (std::string(kStagedBackupPrefix) + stored.mark.plan);
  TRY(remove_entries(kStagedBackupPrefix));
  TRY(back_up_stopped(drives_, staged));
  TRY(rename_on_drives("meta", former));
  stored.mark.role = RecoveryMark::Role::restore;
  stored.mark.backup = staged.string();
  TRY(enter(stored, MarkPhase::set_aside));
  return apply(stored, node);
}

Result<> RecoveryFiles::apply(StoredMark& stored, const RestoredNode& node) const {
  if (stored.mark.phase == MarkPhase::accepted) {
    const std::chrono::milliseconds age(system_clock_source().now_unix_ms() - stored.mark.accepted_ms);
    if (std::chrono::abs(age) > kAcceptedPlanLifetime) return refusal("the plan was accepted more than an hour ago");
    TRY(enter(stored, MarkPhase::begun));
  }
  if (stored.mark.role == RecoveryMark::Role::force) {
    TRY(force_membership(drives_, true));
    return {};
  }
  if (stored.mark.phase == MarkPhase::begun) TRY(set_metadata_aside(stored));
  if (stored.mark.role == RecoveryMark::Role::rejoin) return {};
  if (stored.mark.role == RecoveryMark::Role::undo) return undo(stored, node);
  TRY(remove_partial_metadata());
  TRY(restore_metadata(drives_, stored.mark.backup, node));
  return {};
}

Result<> RecoveryFiles::revert(StoredMark& stored) const {
  if (stored.mark.phase == MarkPhase::accepted) return enter(stored, MarkPhase::failed);
  if (stored.mark.phase == MarkPhase::set_aside) {
    if (stored.mark.role == RecoveryMark::Role::undo)
      TRY(rename_on_drives("meta", aside_name(stored.mark.earlier_plan)));
    TRY(remove_partial_metadata());
  }
  TRY(enter(stored, MarkPhase::reverting));
  TRY(rename_on_drives(aside_name(stored.mark.plan), "meta"));
  return enter(stored, MarkPhase::failed);
}

Result<> RecoveryFiles::carry_out(const RestoredNode& node) const {
  auto stored = find_mark();
  if (!stored || !stored->mark.is_pending()) return {};
  if (!Changeover(drives_).lock()) return refusal("the drives are in use by another process");
  RecoveryMark& mark = stored->mark;
  if (mark.phase != MarkPhase::reverting) {
    log::warn("carrying out the recovery plan {}: {}", mark.plan, to_string(mark.role));
    const Result<> applied = apply(*stored, node);
    if (applied) return enter(*stored, MarkPhase::done);
    mark.failure = applied.error().message.empty() ? applied.error().detail : applied.error().message;
  }
  log::error("the recovery plan {} has failed: {}", mark.plan, mark.failure);
  return revert(*stored);
}

Result<> RecoveryFiles::remove_entries(std::string_view prefix) const {
  std::vector<std::filesystem::path> leftovers;
  for (const auto& drive : drives_) {
    std::error_code ignored;  // A missing drive has nothing to remove.
    for (const auto& entry : std::filesystem::directory_iterator(drive, ignored)) {
      if (entry.path().filename().string().starts_with(prefix)) leftovers.push_back(entry.path());
    }
  }
  for (const auto& path : leftovers) TRY(remove_path(path));
  return {};
}

Result<> RecoveryFiles::finish() const {
  TRY(remove_entries(kAsidePrefix));
  TRY(remove_entries(kStagedBackupPrefix));
  while (const auto stored = find_mark()) TRY(remove_path(stored->file));
  return {};
}

}  // namespace firn::server
