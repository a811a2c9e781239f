#pragma once

#include <chrono>
#include <string>
#include <vector>

#include "firn/base/ids.h"
#include "firn/base/result.h"

namespace firn::objects {

/// Releases the pins of files that catalog tables no longer reach. The Store calls it when a delete, overwrite or
/// rename fails with Errc::table_unsettled, and then repeats the write.
///
/// Threads: callable from any io thread; completes on the caller's.
class PinReleaser {
 public:
  struct Wait {
    BucketId bucket;
    std::vector<std::string> keys;
    std::chrono::steady_clock::time_point since;  ///< When the write first failed.
    std::chrono::steady_clock::time_point deadline;
  };

  virtual ~PinReleaser() = default;
  /// Waits for a release of each unsettled table that pins one of the keys. True if all of them began after `since`:
  /// a key that is still pinned was then in use during the request. Errc::slow_down at the deadline.
  virtual Task<bool> await_release(Wait wait) = 0;
};

}  // namespace firn::objects
