#pragma once

#include <cstdint>
#include <functional>
#include <string>

#include "firn/metadata/checksum.h"
#include "services.h"

/// Finding a version and reading all of its bytes.
namespace firn::tiers {

/// Compares a version's stored bytes with its length, and with its CRC if it is plain and has one of the whole object.
class VersionVerifier {
 public:
  explicit VersionVerifier(const metadata::Object& object);
  /// Runs may repeat, but must leave no gap.
  void update(std::uint64_t offset, ByteView bytes);
  /// Errc::corrupt if bytes are missing or wrong. Once.
  Result<> finish();

 private:
  std::uint64_t size_bytes_;
  std::string expected_;
  metadata::RunningChecksum checksum_;
  std::uint64_t seen_bytes_ = 0;
};

/// With inline bodies. Errc::precondition_failed if the version is gone.
Task<metadata::FoundObject> find_referred(const Services& services, const metadata::VersionRef& ref);

/// Reads and verifies all of a version. `sink` may end the read with an error.
Task<> read_verified(objects::ObjectReader& reader, const metadata::Object& object,
                     std::function<Result<>(ByteView)> sink);

/// Writes the verified bytes of a version to the drives.
Task<objects::StagedBody> stage_copy(const Services& services, BucketId bucket, const metadata::FoundObject& found,
                                     std::function<bool()> stopping);

}  // namespace firn::tiers
