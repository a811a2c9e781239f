#pragma once

#include <algorithm>
#include <chrono>
#include <map>
#include <string>

#include "firn/base/metrics.h"
#include "firn/base/mutex.h"
#include "firn/base/runtime.h"
#include "firn/base/transfer_window.h"
#include "firn/jobs/brake.h"
#include "firn/metadata/tiers.h"
#include "firn/objects/store.h"
#include "firn/tiers/mover.h"
#include "firn/tiers/remote_tiers.h"
#include "owners.h"

namespace firn::tiers {

/// One transfer window for each tier, which all uploads of this node share.
///
/// Threads: any.
class UploadWindows {
 public:
  Budget& of(const std::string& tier) {
    const MutexLock lock(mutex_);
    return windows_.try_emplace(tier, kTransferWindowBytes).first->second;
  }

 private:
  Mutex mutex_;
  std::map<std::string, Budget> windows_ FIRN_GUARDED_BY(mutex_);
};

/// The dependencies of the mover's parts.
struct Services {
  Runtime& runtime;
  objects::Store& store;
  metadata::Client& metadata;
  RemoteTiers& remotes;
  MoverOptions options;
  Owners& owners;
  UploadWindows& upload_windows;

  /// An upload that is not renewed for this long is abandoned.
  std::chrono::milliseconds upload_timeout() const {
    return std::clamp(options.delete_after, std::chrono::seconds(10), std::chrono::seconds(600));
  }
  /// Between two looks at a tier's owner marks. Several fit into the wait of an unreferenced object.
  std::chrono::milliseconds owner_period() const {
    using std::chrono::milliseconds;
    return std::clamp<milliseconds>(milliseconds(options.delete_after) / 4, milliseconds(250),
                                    std::chrono::minutes(10));
  }
  /// How often idle jobs poll their queues. Shorter only if a setting is.
  std::chrono::milliseconds poll_interval() const {
    using std::chrono::milliseconds;
    const auto shortest = std::min<milliseconds>({options.day, options.delete_after, options.sweep_period});
    return std::clamp(shortest / 4, milliseconds(250), milliseconds(5'000));
  }
};

/// A counter with the label `tier`.
inline Counter& tier_counter(const std::string& name, const std::string& help, const std::string& tier) {
  return metrics().counter(name, help, {{"tier", tier}});
}

}  // namespace firn::tiers
