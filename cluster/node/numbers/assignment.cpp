#include "firn/node/numbers/assignment.h"

#include <fmt/format.h>
#include <fnmatch.h>

#include <algorithm>
#include <utility>

#include "firn/base/log.h"
#include "firn/base/refusal.h"
#include "firn/cluster/map/map_keeper.h"
#include "firn/node/cluster.h"
#include "firn/node/services.h"

namespace firn::server {
namespace {

/// The configuration entry that lets a retired node's address join again.
std::string readmission_entry(NodeId node) { return "readmit/" + std::to_string(node.value); }

Task<bool> is_readmitted(metadata::Client& metadata, NodeId node) {
  const auto entry = co_await metadata.find_config(readmission_entry(node));
  if (!entry && entry.code() != Errc::not_found) co_return entry.error();
  co_return !entry.value_or("").empty();
}

Task<Numbering> find_or_assign_number(const Cluster& cluster, AssignNumber assign, NumberRequest request) {
  Numbering numbering = cluster.numbering();
  if (cluster.roster().retired(cluster.own())) co_return denial("the node that responded is retired");
  const bool has_previous = request.previous.value != 0;
  if (has_previous && !assign) co_return denial("no node serves yet");
  if (has_previous && request.previous_cluster != numbering.cluster) {
    co_return denial("its drives belong to another cluster");
  }
  numbering.own = number_at(numbering.nodes, request.address);
  if (has_previous && !cluster.roster().retired(request.previous)) numbering.own = request.previous;
  if (numbering.own.value == 0) {
    if (!request.may_be_new) co_return denial("its address is not that of a member");
    if (!assign) co_return denial("no node serves yet");
    CO_TRY_LET(numbering.own, co_await assign(request));
  }
  numbering.nodes.emplace(numbering.own, request.address);
  co_return numbering;
}

}  // namespace

Task<std::string> answer_number_request(const Cluster& cluster, AssignNumber assign, std::string message) {
  CO_TRY_LET(NumberRequest request, decode_number_request(message));
  const bool is_retired = cluster.roster().retired(request.previous);
  auto numbering = co_await find_or_assign_number(cluster, std::move(assign), std::move(request));
  if (numbering) co_return encode(NumberResponse{.numbering = *std::move(numbering), .why_waiting = {}});
  const Error& failure = numbering.error();
  const std::string why = failure.message.empty() ? "the cluster map cannot be changed now" : failure.message;
  co_return encode(NumberResponse{.numbering = {}, .why_waiting = why, .is_retired = is_retired});
}

Task<NodeId> assign_number(const NodeServices& node, NumberRequest request) {
  CO_TRY(co_await check_reconciled(node));
  if (const NodeId retired = last_retired_at(node.keeper.current(), request.address); retired.value != 0) {
    CO_TRY_LET(const bool is_wanted, co_await is_readmitted(node.metadata, retired));
    if (!is_wanted) {
      co_return denial(fmt::format(
          "node {} at this address was retired. To add the address again, run `firn prepare --pool '*' --members '*'`",
          retired.value));
    }
  }
  Result<NodeId> number = Errc::internal;
  const auto record = [&](MapChange& change) {
    number =
        choose_number(change.map(), node.cluster->roster().nodes(), request, node.metadata.applied_feature_level());
    if (number) change.add_node({.node = *number, .host = request.address.host, .port = request.address.port}, 0);
  };
  CO_TRY(co_await node.keeper.change(record));
  if (number) log::info("{}:{} is node {}", request.address.host, request.address.port, number->value);
  co_return number;
}

Task<std::vector<std::string>> declare_members(const NodeServices& node, std::string pool,
                                               std::vector<std::string> members) {
  CO_TRY_LET(const metadata::MapRecord map, co_await node.metadata.cluster_map());
  const auto living = node.cluster->roster().addresses();
  std::vector<std::string> returning;
  for (const auto& record : map.nodes) {
    const NodeAddress address{record.host, record.port, {}};
    if (record.host.empty() || last_retired_at(map, address) != record.node) continue;
    const std::string text = fmt::format("{}:{}", record.host, record.port);
    const auto matches = [&text](const std::string& pattern) { return fnmatch(pattern.c_str(), text.c_str(), 0) == 0; };
    if (!matches(pool) || number_at(living, address).value != 0) continue;
    const bool is_wanted = std::ranges::any_of(members, matches);
    CO_TRY_LET(const bool was_wanted, co_await is_readmitted(node.metadata, record.node));
    if (is_wanted != was_wanted) {
      CO_TRY(co_await node.metadata.put_config(readmission_entry(record.node), std::string(is_wanted ? "1" : "")));
    }
    if (is_wanted) returning.push_back(text);
  }
  co_return returning;
}

}  // namespace firn::server
