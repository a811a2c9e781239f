#include "status/status.h"

#include "firn/cluster/recovery/status.h"
#include "firn/node/node.h"

namespace firn::server {

Task<boost::json::object> get_status(Node& node) {
  CO_TRY_LET(auto status, co_await node_status(node));
  co_await add_reconciliation(status, node.services().metadata, node.services().keeper.current());
  co_return status;
}

}  // namespace firn::server
