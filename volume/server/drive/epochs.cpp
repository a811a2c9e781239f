#include "server/drive/epochs.h"

#include <algorithm>

#include "firn/base/sleep.h"
#include "firn/base/spelled.h"

namespace firn::volume {
namespace {

/// Between attempts to write a small file while the process has no descriptor left.
constexpr std::chrono::milliseconds kDescriptorPause{50};
/// Enough for the epochs file and the file system's overhead.
constexpr std::size_t kReserveFileBytes = 64U << 10;

}  // namespace

Result<> DriveEpochs::admits(SetId set, SetEpoch epoch) const {
  const auto known = epochs_.find(set);
  if (known == epochs_.end() || epoch >= known->second) return {};
  return error(Errc::stale_epoch, spelled(core_.identity.index) + ": append to set " + std::to_string(set.value) +
                                      " with stale epoch " + std::to_string(epoch.value) + ", the drive has " +
                                      std::to_string(known->second.value));
}

Task<> DriveEpochs::raise(SetId set, SetEpoch epoch) {
  const DriveCore::Pass pass(core_);
  {
    const std::lock_guard lock(core_.mutex);
    if (core_.is_closed()) co_return core_.refusal();
    SetEpoch& known = epochs_[set];
    // Reject older epochs from now on, even if the file cannot be written. They never become valid again.
    owed_ |= epoch > known;
    known = std::max(known, epoch);
  }
  const AsyncTurn::Pass turn = co_await turn_.enter();
  {
    const std::lock_guard lock(core_.mutex);
    if (core_.fence_reason) co_return core_.refusal();
    if (!owed_) co_return Unit{};  // An earlier caller has already written and flushed this epoch.
  }
  CO_TRY(co_await write_epochs());
  // Indexes all appends admitted so far, so that the next listing includes every record of older epochs.
  co_return co_await flusher_.flush_now();
}

/// Requires the turn. A full drive uses its reserve. If that is not enough, the write waits for space.
Task<> DriveEpochs::write_epochs() {
  const std::string path = core_.directory + "/" + kEpochsFile;
  std::string content;
  {
    const std::lock_guard lock(core_.mutex);
    if (!owed_) co_return Unit{};
    if (core_.fence_reason) co_return core_.refusal();
    content = make_epochs_file(core_.identity.drive, epochs_);
    owed_ = false;  // Others may be raised while this is written.
  }
  auto written = co_await core_.disk->replace_small(path, content);
  if (written.code() == Errc::drive_full) {
    (void)co_await core_.disk->remove(core_.directory + "/" + kReserveFile);
    written = co_await core_.disk->replace_small(path, content);
  }
  while (written.code() == Errc::slow_down && !core_.stopping) {
    co_await async_sleep(kDescriptorPause);
    written = co_await core_.disk->replace_small(path, content);
  }
  if (written) core_.run_in_background([this] { return keep_reserve(); });
  const std::lock_guard lock(core_.mutex);
  owed_ |= !written;
  if (written.code() == Errc::drive_full) {
    core_.owner.found_no_space();
  } else if (!written && written.code() != Errc::slow_down) {
    core_.fence_locked(written.error());
  }
  co_return written;
}

Task<> DriveEpochs::keep_reserve() {
  const AsyncTurn::Pass turn = co_await turn_.enter();
  const std::string path = core_.directory + "/" + kReserveFile;
  const auto held = co_await core_.disk->read_small(path);
  if (held || core_.fenced()) co_return Unit{};
  const auto taken = co_await core_.disk->replace_small(path, std::string(kReserveFileBytes, '\0'));
  // Retried with the next epoch. Remove the partial file, or it would use up the remaining space.
  if (taken.code() == Errc::drive_full) co_return co_await core_.disk->remove(path + ".tmp");
  co_return taken;
}

Task<> DriveEpochs::probe() {
  const AsyncTurn::Pass turn = co_await turn_.enter();
  std::string content;
  {
    const std::lock_guard lock(core_.mutex);
    if (core_.is_closed()) co_return core_.refusal();
    content = make_epochs_file(core_.identity.drive, epochs_);
  }
  co_return co_await core_.disk->replace_small(core_.directory + "/" + kEpochsFile, content);
}

Task<> DriveEpochs::catch_up() {
  const AsyncTurn::Pass turn = co_await turn_.enter();
  co_return co_await write_epochs();
}

SetEpoch DriveEpochs::highest() const {
  SetEpoch highest = {};
  for (const auto& [set, epoch] : epochs_) highest = std::max(highest, epoch);
  return highest;
}

}  // namespace firn::volume
