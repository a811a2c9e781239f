#pragma once

#include <memory>
#include <optional>
#include <vector>

#include "firn/gateway/service.h"
#include "s3/request.h"

namespace firn::gateway {

struct ServerContext;

/// The HTTP services besides S3. A request that no mount matches is an S3 request.
///
/// Threads: `add` from the main thread before the server is serving; `find` from any io thread.
class MountTable {
 public:
  /// Narrows a mount to some of the requests below its prefix. The others go to S3.
  using Filter = bool (*)(const Request&);

  /// Mounts the health probes and the metrics endpoint, which also respond while the server starts.
  explicit MountTable(const ServerContext& context);

  void add(Mount mount, Filter filter = nullptr);
  /// Null for an S3 request. `virtual_hosted`: the Host header names a bucket.
  const Mount* find(const Request& request, bool virtual_hosted, bool serving) const;

 private:
  struct Row {
    Mount mount;
    Filter filter;
  };
  static const Mount* find_in(const std::vector<Row>& rows, const Request& request, bool virtual_hosted);

  std::unique_ptr<Service> health_;
  std::unique_ptr<Service> metrics_;
  std::vector<Row> built_in_;
  std::optional<Mount> query_api_;
  std::vector<Row> added_;  // Not read before the server is serving, so it needs no lock.
};

}  // namespace firn::gateway
