#pragma once

#include <map>
#include <mutex>
#include <optional>
#include <set>
#include <vector>

#include "firn/base/ids.h"
#include "firn/config/config.h"
#include "firn/metadata/model.h"

namespace firn::server {

/// The cluster's nodes and their addresses: the configured list, plus later nodes from the map, minus retired ones.
///
/// Threads: any.
class Roster {
 public:
  explicit Roster(const std::vector<config::Config::Node>& listed);

  struct Change {
    std::vector<NodeId> joined, retired;
  };
  /// Applies the map and returns the changes. Addresses in the configured list take precedence.
  Change learn(const metadata::MapRecord& map);

  std::vector<NodeId> nodes() const;
  std::vector<NodeId> others(NodeId own) const;
  std::map<NodeId, config::Config::Node> addresses() const;
  std::size_t size() const;
  /// Nothing for a node that is not of the cluster.
  std::optional<config::Config::Node> find(NodeId node) const;
  bool retired(NodeId node) const;

 private:
  mutable std::mutex mutex_;
  std::map<NodeId, config::Config::Node> nodes_;  // Guarded by mutex_.
  std::set<NodeId> retired_;                      // Guarded by mutex_.
};

}  // namespace firn::server
