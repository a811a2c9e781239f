#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "firn/metadata/registry.h"
#include "firn/outbound/s3_options.h"

namespace firn::push {

/// A bucket of an S3 store that an administrator has named. Stored as the entry (cluster, kTargetKind, name), by member
/// position (wire.h): append only.
struct Target {
  std::string url;
  std::string bucket;
  std::string region;
  std::string access_key, secret_key;
  std::string ca_pem;                  ///< Empty: the system's certificates.
  std::uint64_t bytes_per_second = 0;  ///< For each node. 0: no limit.
  bool allow_onward = false;           ///< The bucket may have replication rules of its own.
  bool local = false;                  ///< The probe found that the bucket belongs to this installation.
  outbound::S3Options options = {};
  friend bool operator==(const Target&, const Target&) = default;
};
inline constexpr std::string_view kTargetKind = "replication-target";
/// The limit bounds the memory and the connections of a node.
inline constexpr metadata::Registry kTargetRegistry{kTargetKind, "replication target",
                                                    "firn replication-target add {} --replace", 32};

inline std::string format_arn(const std::string& name, const Target& target) {
  return "arn:firn:replication::" + name + ":" + target.bucket;
}

}  // namespace firn::push
