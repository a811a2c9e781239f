#pragma once

#include <vector>

#include "firn/metadata/client.h"
#include "firn/objects/pin_releaser.h"

namespace firn::objects {

/// The metadata writes that can replace or remove an object. Each waits for `releaser`, which may be null, and is
/// repeated while it meets a pin of an unsettled table. After 20 s it fails with Errc::slow_down.
struct GuardedWrite {
  metadata::Client& metadata;
  PinReleaser* releaser;

  Task<metadata::Committed> put(metadata::PutObject put) const;
  Task<metadata::Committed> rename(metadata::RenameObject rename) const;
  Task<metadata::Completed> complete(metadata::CompleteUpload complete) const;
  Task<std::vector<metadata::Deleted>> remove(BucketId bucket, std::vector<metadata::DeleteObject> keys) const;
};

}  // namespace firn::objects
