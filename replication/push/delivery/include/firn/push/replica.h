#pragma once

#include <string>

#include "firn/metadata/model.h"
#include "firn/push/upload.h"

namespace firn::push {

/// The work that brings one change to the target.
struct Delivery {
  std::string key;
  metadata::Object version;   ///< May be a delete marker.
  std::string storage_class;  ///< The rule's.
  /// The target may have it already. Costs a HEAD request.
  bool compare_first = false;
  /// Only the tags or the lock have changed. The replica is looked for among all versions of the key.
  bool attributes_only = false;
  bool send_if_missing = true;    ///< For `attributes_only`.
  std::string kms_key = {};       ///< The rule's, for an SSE-KMS object.
  bool distrusts_target = false;  ///< Sends it even if the target's current version seems to be its replica.
};

/// Safe to repeat, but a repeat may add the same version to the target again. The result is empty for a delete
/// marker, and if nothing was sent or found.
Task<Replica> deliver(const Link& link, const Delivery& delivery);

}  // namespace firn::push
