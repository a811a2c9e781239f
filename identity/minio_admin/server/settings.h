#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "call.h"

// The bodies in which mc describes other stores. An option that Firn would not honour is an error. Firn's admin API
// checks the values.

namespace firn::minio_admin {

struct RemoteCredentials {
  std::string access_key, secret_key;
};

struct TierRequest {
  std::string name, url, bucket, prefix, region, storage_class;
  RemoteCredentials credentials;
};
Result<TierRequest> read_tier(const json::object& body);
Result<RemoteCredentials> read_tier_credentials(const json::object& body);

struct TargetRequest {
  std::string arn;  ///< Only in an update.
  std::string url;  ///< Always with a port.
  std::string bucket, region;
  std::uint64_t bytes_per_second = 0;
  RemoteCredentials credentials;
};
Result<TargetRequest> read_target(const json::object& body);

struct SiteRequest {
  std::string name, url;
  RemoteCredentials credentials;
};
/// At least two sites, with different names and URLs.
Result<std::vector<SiteRequest>> read_sites(const json::array& list);

}  // namespace firn::minio_admin
