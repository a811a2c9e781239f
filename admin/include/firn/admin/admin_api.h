#pragma once

#include <memory>
#include <optional>
#include <string_view>

#include "firn/admin/mounted_services.h"
#include "firn/gateway/admin.h"

namespace firn::server {

class Node;
class OnDemandJobs;

/// Serves the admin API from the route table (admin/route_table.cpp). docs/operations/administration.md lists the
/// routes. The gateway authenticates each request and authorises its `action` before it calls `handle`.
///
/// Threads: any io thread, once the node is open. Handlers run on io thread 0.
class AdminApi final : public gateway::AdminHandler {
 public:
  explicit AdminApi(Node& node);
  ~AdminApi() override;

  /// Before the first request.
  void mount(const MountedServices& services) { mounted_.emplace(services); }

  std::string_view action(std::string_view method, std::string_view path) const override;
  Task<gateway::AdminReply> handle(gateway::AdminRequest request) override;

  /// Waits for the jobs that requests have started. On io thread 0, after the node has begun to close.
  boost::asio::awaitable<void> close();

 private:
  Node& node_;
  const std::unique_ptr<OnDemandJobs> jobs_;
  std::optional<MountedServices> mounted_;
};

}  // namespace firn::server
