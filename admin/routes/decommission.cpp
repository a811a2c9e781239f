// Stopping, draining and retiring drives and nodes.
#include <boost/json/object.hpp>

#include "firn/base/refusal.h"
#include "firn/iceberg/system_tables.h"
#include "firn/node/cluster.h"
#include "firn/node/controller.h"
#include "firn/node/planned_stop.h"
#include "route.h"

namespace firn::server {
namespace {

Leaving drive_of(const RouteRequest& request) {
  Leaving target;
  target.drives.push_back(drive_index(request.path.id));
  return target;
}

Leaving leaving_node_of(const RouteRequest& request) {
  Leaving target;
  target.node = NodeId{request.path.id};
  return target;
}

Task<> drain(const RouteRequest& request, Controller* controller, Leaving target) {
  if (controller == nullptr) co_return denial("Draining requires a cluster. This is a standalone server.");
  const bool undo = request.http.parameter("undo") == "1";
  co_return co_await controller->drain(std::move(target), undo);
}

Task<> retire(const RouteRequest& request, Controller* controller, Leaving target) {
  if (controller == nullptr) co_return denial("Retiring requires a cluster. This is a standalone server.");
  target.accept_loss = request.http.parameter("accept-loss") == "1";
  co_return co_await controller->retire(std::move(target));
}

}  // namespace

Task<boost::json::object> check_stop(const RouteRequest& request, const NodeServices& node) {
  if (node.cluster == nullptr) co_return denial("This is a standalone server.");
  const NodeId candidate{request.path.id};
  if (!node.cluster->roster().find(candidate)) co_return denial("There is no such node.");
  const Heartbeats heartbeats = co_await node.cluster->heartbeats().ask_all();
  const bool adds_nodes = request.http.parameter("adds-nodes") == "1";
  CO_TRY_LET(const StopVerdict verdict, co_await judge_stop(node, heartbeats, candidate, adds_nodes));
  co_return boost::json::object{{"may_stop", verdict.is_allowed()}, {"why", verdict.reason()}};
}

Task<> drain_drive(const RouteRequest& request, Controller* controller) {
  return drain(request, controller, drive_of(request));
}

Task<> retire_drive(const RouteRequest& request, Controller* controller) {
  return retire(request, controller, drive_of(request));
}

Task<> drain_node(const RouteRequest& request, Controller* controller) {
  return drain(request, controller, leaving_node_of(request));
}

Task<> retire_node(const RouteRequest& request, Controller* controller, iceberg::SystemTables* tables) {
  // A retired node can commit nothing.
  if (controller != nullptr && tables != nullptr) CO_TRY(co_await tables->await_audit_records(NodeId{request.path.id}));
  co_return co_await retire(request, controller, leaving_node_of(request));
}

}  // namespace firn::server
