#pragma once

#include <cstddef>
#include <functional>
#include <string>

#include "firn/base/metrics.h"
#include "firn/base/runtime.h"
#include "firn/objects/store.h"
#include "firn/push/destination.h"

namespace firn::push {

/// The services of one bucket's transfers to one target. They outlive the transfers.
struct Link {
  Runtime& runtime;
  objects::Store& store;
  BucketId bucket;
  Destination& destination;
  Counter& sent_bytes;
  Counter& sent_versions;
  std::function<bool()> stopping;
};

/// The parts of one upload that are sent at once.
inline constexpr std::int64_t kPartsAtOnce = 4;

bool is_sent_in_parts(const metadata::Object& version);

/// A version as the target has stored it.
struct Replica {
  std::string version_id;
  std::string etag;  ///< Without quotes.
};
/// From the response to a PUT or a HEAD.
Replica replica_of(const outbound::Response& response);

/// Stores the bytes of a version as a new version of `key` at the target, which verifies them by MD5. A multipart
/// upload that fails is aborted.
/// Memory: 2 MiB for each part that is being sent.
Task<Replica> upload_version(const Link& link, const std::string& key, const metadata::Object& version, Fields headers);

/// The version's checksum over all its bytes. If it has none, reads it for a CRC64NVME.
Task<metadata::Checksum> whole_checksum(const Link& link, const metadata::Object& version);

}  // namespace firn::push
