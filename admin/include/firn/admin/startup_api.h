#pragma once

#include "firn/gateway/admin.h"

namespace firn::server {

class Node;

/// The admin routes that work while the node waits for its metadata. The gateway passes only the root's requests.
///
/// Threads: any io thread; the routes run on io thread 0.
class StartupApi final : public gateway::AdminHandler {
 public:
  explicit StartupApi(Node& node) : node_(node) {}
  Task<gateway::AdminReply> handle(gateway::AdminRequest request) override;

 private:
  Node& node_;
};

}  // namespace firn::server
