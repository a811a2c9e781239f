#include "firn/cluster/membership/numbering.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>
#include <utility>

#include "firn/base/refusal.h"
#include "firn/base/try.h"
#include "firn/placement/map_lookup.h"
#include "membership/checked_json.h"

namespace firn::server {
namespace {

/// The admin API names nodes by 16 bits.
constexpr std::uint32_t kNodeNumberMax = UINT16_MAX;

NodeId read_node(JsonFields& fields, std::string_view name) {
  return NodeId{static_cast<std::uint32_t>(fields.number(name, kNodeNumberMax))};
}

NodeAddress read_address(JsonFields& fields) {
  NodeAddress address{fields.text("host"), static_cast<std::uint16_t>(fields.number("port", UINT16_MAX)), {}};
  if (address.host.empty()) fields.fail("host");
  return address;
}

bool is_same_address(const NodeAddress& one, const NodeAddress& other) {
  return one.host == other.host && one.port == other.port;
}

bool has_address(const metadata::NodeRecord& record, const NodeAddress& address) {
  return record.host == address.host && record.port == address.port;
}

/// As a pod's name does when the namespace or the cluster domain changes.
bool differs_in_domain(const NodeAddress& one, const NodeAddress& other) {
  const auto first_label = [](const std::string& host) { return host.substr(0, host.find('.')); };
  const std::string label = first_label(one.host);
  const bool is_name = label.find_first_not_of("0123456789") != std::string::npos;
  return is_name && one.port == other.port && label == first_label(other.host);
}

}  // namespace

std::string encode(const Numbering& numbering) {
  boost::json::array nodes;
  for (const auto& [node, address] : numbering.nodes) {
    nodes.push_back(boost::json::object{{"node", node.value}, {"host", address.host}, {"port", address.port}});
  }
  return encode_checked({{"cluster", to_string(numbering.cluster)},
                         {"own", numbering.own.value},
                         {"state", static_cast<unsigned>(numbering.state)},
                         {"map_version", numbering.map_version},
                         {"nodes", std::move(nodes)}});
}

Result<Numbering> decode_numbering(std::string_view text) {
  TRY_LET(const boost::json::object object, decode_checked(text));
  JsonFields fields(object);
  constexpr auto kLastState = static_cast<std::uint64_t>(Numbering::State::retired);
  Numbering numbering{.cluster = fields.uuid("cluster"),
                      .own = read_node(fields, "own"),
                      .state = static_cast<Numbering::State>(fields.number("state", kLastState)),
                      .nodes = {},
                      .map_version = fields.number("map_version", UINT64_MAX)};
  read_objects(fields, "nodes", kNodeNumberMax, [&numbering](JsonFields& row) {
    const NodeId node = read_node(row, "node");
    if (node.value == 0) row.fail("node");
    numbering.nodes[node] = read_address(row);
  });
  if (!numbering.nodes.contains(numbering.own)) fields.fail("own");
  TRY(check_fields(fields));
  return numbering;
}

Result<> apply_numbering(const Numbering& numbering, config::Config::Cluster& cluster) {
  const NodeAddress own = cluster.nodes.at(cluster.own - 1);
  std::vector<NodeAddress> nodes(numbering.nodes.rbegin()->first.value);
  for (const auto& [node, stored] : numbering.nodes) {
    auto listed = std::ranges::find_if(cluster.nodes, [&](const auto& each) { return is_same_address(each, stored); });
    if (listed == cluster.nodes.end()) {
      listed = std::ranges::find_if(cluster.nodes, [&](const NodeAddress& each) {
        return differs_in_domain(each, stored) && number_at(numbering.nodes, each).value == 0;
      });
    }
    nodes[node.value - 1] = listed == cluster.nodes.end() ? stored : *listed;
  }
  if (const NodeAddress& stored = nodes[numbering.own.value - 1]; !is_same_address(stored, own)) {
    return refusal(fmt::format(
        "these drives belong to node {} at {}:{}, but this node is {}:{}. Give it its own drives. To move a node to "
        "another address instead, delete "
        "firn.node on each drive of every node, and list each node at the position of its number in --nodes",
        numbering.own.value, stored.host, stored.port, own.host, own.port));
  }
  cluster.nodes = std::move(nodes);
  cluster.own = numbering.own.value;
  return {};
}

std::string encode(const NumberRequest& request) {
  return encode_versioned({{"host", request.address.host},
                           {"port", request.address.port},
                           {"position", request.position},
                           {"may_be_new", request.may_be_new},
                           {"previous_cluster", to_string(request.previous_cluster)},
                           {"previous", request.previous.value}});
}

Result<NumberRequest> decode_number_request(std::string_view text) {
  TRY_LET(const boost::json::object object, decode_versioned(text));
  JsonFields fields(object);
  NumberRequest request{.address = read_address(fields),
                        .position = read_node(fields, "position").value,
                        .may_be_new = fields.flag("may_be_new"),
                        .previous_cluster = fields.uuid("previous_cluster"),
                        .previous = read_node(fields, "previous")};
  if (request.position == 0) fields.fail("position");
  TRY(check_fields(fields));
  return request;
}

std::string encode(const NumberResponse& response) {
  return encode_versioned({{"numbering", response.numbering ? encode(*response.numbering) : ""},
                           {"why_waiting", response.why_waiting},
                           {"is_retired", response.is_retired}});
}

Result<NumberResponse> decode_number_response(std::string_view text) {
  TRY_LET(const boost::json::object object, decode_versioned(text));
  JsonFields fields(object);
  NumberResponse response{
      .numbering = {}, .why_waiting = fields.text("why_waiting"), .is_retired = fields.flag("is_retired")};
  const std::string numbering = fields.text("numbering");
  TRY(check_fields(fields));
  if (numbering.empty()) return response;
  TRY_LET(response.numbering, decode_numbering(numbering));
  return response;
}

NodeId number_at(const std::map<NodeId, NodeAddress>& nodes, const NodeAddress& address) {
  const auto found =
      std::ranges::find_if(nodes, [&](const auto& each) { return is_same_address(each.second, address); });
  return found == nodes.end() ? NodeId{} : found->first;
}

NodeId last_retired_at(const metadata::MapRecord& map, const NodeAddress& address) {
  NodeId last;
  for (const auto& record : map.nodes) {
    if (record.retired && has_address(record, address)) last = std::max(last, record.node);
  }
  return last;
}

Result<NodeId> choose_number(const metadata::MapRecord& map, const std::vector<NodeId>& members,
                             const NumberRequest& request, std::uint32_t feature_level) {
  std::set<NodeId> used(members.begin(), members.end());
  for (const auto& drive : map.drives) used.insert(node_of(drive.domain));
  for (const auto& record : map.nodes) {
    if (!record.retired && has_address(record, request.address)) return record.node;
    used.insert(record.node);
  }
  if (!used.contains(NodeId{request.position})) return NodeId{request.position};
  if (feature_level < kLevelOfAssignedNumbers) {
    return client_error(Errc::feature_level_required,
                        fmt::format("node number {} is taken or retired, and another one needs feature level {}: run "
                                    "`firn raise-level`",
                                    request.position, kLevelOfAssignedNumbers));
  }
  if (used.rbegin()->value >= kNodeNumberMax) return denial("all node numbers are used");
  return NodeId{used.rbegin()->value + 1};
}

}  // namespace firn::server
