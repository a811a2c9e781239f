#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "firn/replication/calls.h"
#include "firn/replication/feed.h"

/// The bytes of the versions in a page.
namespace firn::replication {

/// FedBody::token. It names only rows of the caller's bucket, never a location, so it needs no signature.
struct BodyToken {
  BucketId bucket;
  metadata::Position position;  ///< The change's, or the page's if `key` is set.
  std::string key;
  metadata::VersionId version;
  VersionOrder order;
};

/// Whether this site has no bytes for a version that should have some.
inline bool is_hole(const metadata::Object& record) {
  return record.size_bytes > 0 && record.slices.empty() && !record.tiered;
}

/// Whether the body may travel with the page. One in a tier does not, because an outage would delay the page.
inline bool is_embeddable(const metadata::Object& record) {
  constexpr std::uint64_t kEmbeddedBytesMax = 256 << 10;
  return record.stored_bytes() <= kEmbeddedBytesMax && (record.size_bytes == 0 || !record.slices.empty());
}

/// A body without its bytes.
FedBody refer_to_body(const Uuid& site, std::string_view key, const metadata::Object& record, const BodyToken& token);

/// Reads small bodies concurrently. A body that cannot be read is unset: the read by its token then reports the error.
boost::asio::awaitable<std::vector<std::optional<std::string>>> read_small_bodies(
    const Services& services, BucketId bucket, std::vector<metadata::Object> records);

/// Serves ReadBytes.
Task<std::unique_ptr<objects::ObjectReader>> read_bytes(const Services& services, const Caller& caller,
                                                        std::string_view bytes);
Task<BodyBatch> read_bodies(const Services& services, const Caller& caller, const ReadBodies& request);
Task<BodyDelta> read_delta(const Services& services, const Caller& caller, const ReadDelta& request);

/// The base of a delta for a body of `body_bytes`. Empty if this site cannot read it from its drives, or it is too
/// large.
boost::asio::awaitable<std::string> read_delta_base(const Services& services, BucketId bucket,
                                                    const std::optional<VersionName>& base, std::uint64_t body_bytes);

}  // namespace firn::replication
