#include "routes/feature_level.h"

#include "firn/base/refusal.h"
#include "firn/metadata/node.h"
#include "firn/node/cluster.h"

namespace firn::server {

Result<> check_releases(const std::map<NodeId, Result<Hello>>& others) {
  for (const auto& [node, heartbeat] : others) {
    const std::string name = "Node " + std::to_string(node.value);
    if (!heartbeat) return denial(name + " is unreachable: start it or retire it.");
    if (heartbeat->feature_level < metadata::kFeatureLevel)
      return denial(name + " runs an older release: upgrade it first.");
  }
  return {};
}

Task<> raise_level(metadata::Node& metadata, Cluster* cluster) {
  if (cluster != nullptr) {
    CO_TRY(check_releases(co_await cluster->heartbeats().ask_all()));
  }
  CO_TRY(co_await metadata.raise_level());
  co_return Unit{};
}

}  // namespace firn::server
