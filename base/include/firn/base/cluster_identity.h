#pragma once

#include <cstddef>
#include <optional>
#include <string>

#include "firn/base/ids.h"

namespace firn {

/// PEM files for mutual TLS between nodes. Each side presents `certificate_path` and trusts certificates signed by
/// `authority_path`.
struct PeerTls {
  std::string certificate_path;
  std::string key_path;
  std::string authority_path;
  friend bool operator==(const PeerTls&, const PeerTls&) = default;
};

/// Shorter cluster keys are rejected: proofs of the key cross the network and allow an offline brute-force search.
inline constexpr std::size_t kClusterKeyBytesMin = 16;

/// A node's identity and credentials for peer authentication. The key itself is never sent.
struct ClusterIdentity {
  Uuid cluster;     ///< All zero before a cluster is formed.
  NodeId node;      ///< The local node.
  std::string key;  ///< FIRN_CLUSTER_KEY.
  std::optional<PeerTls> tls;
  std::string accepted_key = {};  ///< FIRN_ACCEPTED_CLUSTER_KEY: as good as `key`, unless it is empty.
};

}  // namespace firn
