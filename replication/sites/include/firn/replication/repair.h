#pragma once

#include <string>

#include "firn/metadata/model.h"
#include "firn/replication/services.h"

/// An operator's repairs of a replica. They run on any node, and the bucket's follower does the rest.
///
/// Errors have a message for the operator. Errc::site_conflict: the bucket's state does not allow the repair.
namespace firn::replication {

/// Identifies the bytes of a version at all sites. Stored by position (wire.h): append only.
struct VersionName {
  std::string key;
  metadata::VersionId version;
  UnixMs modified_ms = 0;
  friend bool operator==(const VersionName&, const VersionName&) = default;
};

/// Lets the replica pass the version whose bytes the source cannot read, and returns that version.
Task<VersionName> skip_stuck_version(const Services& services, std::string bucket);

struct StartedResync {
  std::string source;
  bool keeps_own_changes = false;  ///< The replica has changes that the source does not have.
};

/// Starts a scan of the writer's bucket into a shadow. With `refetch` the shadow shares no bytes with the replica.
Task<StartedResync> start_resync(const Services& services, std::string bucket, bool refetch);

}  // namespace firn::replication
