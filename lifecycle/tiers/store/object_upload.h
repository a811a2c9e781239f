#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "firn/tiers/remote_tiers.h"
#include "session.h"

namespace firn::tiers {

/// Writes one tier object. Errors of the store are those of S3Client.
///
/// Threads: one coroutine. The session and the upload must outlive it.
class ObjectUpload {
 public:
  ObjectUpload(Session& session, const TierUpload& upload, std::string key);

  /// One PUT, repeated after a transient failure. `falsify` sends a wrong checksum, which the store should reject.
  Task<> put(UploadChecksum checksum, bool falsify = false);
  /// Errc::corrupt unless the stored object has the right size and footer.
  Task<> read_back();

  std::uint64_t stored_bytes() const;
  /// Set if the last failure came from reading the payload.
  const std::optional<Error>& payload_failure() const { return payload_failure_; }

 private:
  class Body;
  Task<std::string> compute_md5();

  Session& session_;
  const TierUpload& upload_;
  const std::string key_, footer_;
  std::optional<Error> payload_failure_;
};

}  // namespace firn::tiers
