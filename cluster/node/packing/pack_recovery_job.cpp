// Decides when the packs that recovered metadata does not know may be deleted.

#include <algorithm>
#include <string>
#include <utility>

#include "firn/base/log.h"
#include "firn/base/spelled.h"
#include "firn/cluster/recovery/state.h"
#include "firn/maintenance/kept_packs.h"
#include "firn/maintenance/unreadable_objects.h"
#include "firn/node/packing.h"
#include "packing/pack_recovery.h"

namespace firn::server {
namespace {

using DriveServices = std::vector<std::shared_ptr<volume::DriveService>>;

constexpr std::chrono::seconds kInterval{5};
/// A search reads every kept pack, so the pause after it is this many times as long.
constexpr int kPauseFactor = 20;

/// Why the packs may still be needed. Empty if they are not.
std::string reason_to_keep(const PackSearch& search, const metadata::MapRecord& map) {
  if (!search.rewritten) {
    return std::string(to_string(search.rewritten.error().code)) + " " + search.rewritten.error().detail;
  }
  if (search.incomplete > 0) return std::to_string(search.incomplete) + " packs have too few shards";
  return awaited_drives(map).empty() ? "" : "a drive is out";
}

std::vector<DriveIndex> online_drives(const metadata::MapRecord& map) {
  std::vector<DriveIndex> online;
  for (const auto& drive : map.drives) {
    if (!drive.out) online.push_back(drive.index);
  }
  return online;
}

/// Whether every version is known to be readable.
Task<bool> all_readable(const NodeServices& node, std::function<bool()> stopping) {
  CO_TRY_LET(FsckReport report, co_await run_fsck(node));
  if (!report.unchecked_drives.empty() || report.unreadable > report.unreadable_extents.size()) co_return false;
  CO_TRY_LET(const UnreadableObjects found,
             co_await find_unreadable_objects(node.metadata, std::move(report.unreadable_extents), stopping));
  co_return found.count == 0;
}

/// Returns why the packs are still kept, or nothing after it has released them.
Task<std::string> search_again(const NodeServices& node, jobs::Run& run) {
  const metadata::MapRecord map = node.keeper.current();
  const std::function<bool()> stopping = [&run] { return run.stopping(); };
  CO_TRY_LET(const bool readable, co_await all_readable(node, stopping));
  if (!readable) {
    DriveServices drives;
    for (const DriveIndex drive : online_drives(map)) {
      drives.push_back(node.drives.find_service(drive));
      if (!drives.back()) co_return error(Errc::drive_unreachable, spelled(drive));
    }
    CO_TRY_LET(const PackSearch search,
               co_await search_packs(run.context().store, node.volumes, std::move(drives), stopping));
    if (std::string reason = reason_to_keep(search, map); !reason.empty()) co_return reason;
  }
  // A returning node restarts the reconciliation, which then decides.
  CO_TRY(co_await check_reconciled(node));
  if (run.stopping() || online_drives(map) != online_drives(node.keeper.current())) {
    co_return std::string("the drives have changed");
  }
  CO_TRY(co_await objects::keep_packs(node.metadata, false));
  co_return std::string();
}

class RecoveryRetry {
 public:
  explicit RecoveryRetry(const NodeServices& node) : node_(node) {}

  Task<jobs::Outcome> operator()(jobs::Run& run) {
    jobs::Outcome outcome{jobs::Outcome::Kind::idle, "no packs are kept"};
    if (!was_recovered(node_.keeper.current())) co_return outcome;
    CO_TRY_LET(const Reconciliation state, co_await load_reconciliation(node_.metadata, node_.keeper.current()));
    if (state != Reconciliation::done) {
      outcome.reason = "waiting for the reconciliation";
      co_return outcome;
    }
    CO_TRY_LET(const bool kept, co_await objects::packs_are_kept(node_.metadata));
    if (!kept) co_return outcome;
    if (const auto began = run.context().clock.steady_now(); began >= due_ || reason_.empty()) {
      CO_TRY_LET(reason_, co_await search_again(node_, run));
      const auto ended = run.context().clock.steady_now();
      due_ = ended + kPauseFactor * (ended - began);
    }
    if (!reason_.empty()) outcome.reason = "packs are kept: " + reason_;
    co_return outcome;
  }

 private:
  const NodeServices& node_;
  std::chrono::steady_clock::time_point due_;
  std::string reason_;
};

}  // namespace

Task<std::size_t> recover_packs(const NodeServices& node, objects::Store& store, DriveServices drives,
                                std::function<bool()> stopping) {
  const metadata::MapRecord map = node.keeper.current();
  CO_TRY_LET(const PackSearch search, co_await search_packs(store, node.volumes, std::move(drives), stopping));
  if (stopping()) co_return error(Errc::cancelled, "stopping");
  if (!search.rewritten) log::warn("packed objects are not recovered yet: {}", reason_to_keep(search, map));
  CO_TRY(co_await objects::keep_packs(node.metadata, !reason_to_keep(search, map).empty()));
  co_return search.incomplete;
}

jobs::Job pack_recovery_job(const NodeServices& node) {
  return {.name = "pack-recovery",
          .scope = jobs::Scope::cluster_leader,
          .interval = kInterval,
          .step = RecoveryRetry(node),
          .fenced = false};
}

}  // namespace firn::server
