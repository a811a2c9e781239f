#include "scrub.h"

#include <boost/json/array.hpp>
#include <future>
#include <utility>

#include "report.h"

namespace firn::cli {
namespace {

/// Orders scrub results by their count of unreadable objects. An unknown count ranks above zero: it may hide some.
std::pair<std::uint64_t, bool> unreadable_rank(const boost::json::object& scrub) {
  const auto* const count = scrub.if_contains("objects_unreadable");
  return {number_at(scrub, "objects_unreadable"), count == nullptr || count->is_null()};
}

}  // namespace

std::vector<NodeScrub> nodes_to_scrub(const boost::json::object& status) {
  std::vector<NodeScrub> nodes;
  for (const auto& each : array_at(status, "nodes")) {
    const auto& node = each.as_object();
    if (number_at(node, "drives") == 0) continue;
    const bool here = text_at(node, "state") == "here";
    nodes.push_back({number_at(node, "node"), here ? std::string() : text_at(node, "address"), {}});
  }
  return nodes;
}

void scrub_each(std::vector<NodeScrub>& nodes,
                const std::function<Result<boost::json::object>(const NodeScrub&)>& scrub) {
  std::vector<std::future<void>> scrubs;
  for (auto& node : nodes) {
    scrubs.push_back(std::async(std::launch::async, [&node, &scrub] { node.answer = scrub(node); }));
  }
  for (auto& each : scrubs) each.get();
}

boost::json::object merge_scrubs(const std::vector<NodeScrub>& nodes) {
  std::uint64_t damaged = 0;
  boost::json::array drives, unchecked;
  const boost::json::object* worst = nullptr;  // Each node counts for the whole cluster; the last to finish knows most.
  for (const auto& node : nodes) {
    if (!node.answer) {
      unchecked.push_back(boost::json::object{{"node", node.node}, {"why", node.answer.error().message}});
      continue;
    }
    damaged += number_at(*node.answer, "damaged");
    if (worst == nullptr || unreadable_rank(*node.answer) > unreadable_rank(*worst)) worst = &*node.answer;
    for (auto& drive : array_at(*node.answer, "drives")) {
      drive.as_object()["node"] = node.node;
      drives.push_back(std::move(drive));
    }
  }
  boost::json::object merged{
      {"damaged", damaged}, {"drives", std::move(drives)}, {"unchecked_nodes", std::move(unchecked)}};
  for (const char* const field : {"objects_unreadable", "objects_lost", "more_are_unreadable"}) {
    if (worst != nullptr && worst->contains(field)) merged[field] = worst->at(field);
  }
  return merged;
}

bool read_all(const boost::json::object& scrub) {
  const auto failed = [](const boost::json::value& drive) { return drive.as_object().contains("error"); };
  return array_at(scrub, "unchecked_nodes").empty() && std::ranges::none_of(array_at(scrub, "drives"), failed);
}

Result<boost::json::object> scrub_all(const AdminClient& server, const AdminClient::Parameters& parameters) {
  const auto status = server.ask("GET", "status", {});
  if (!status) return status.error();
  auto nodes = nodes_to_scrub(*status);
  if (nodes.empty()) return server.run_job("scrub", parameters);
  scrub_each(nodes, [&](const NodeScrub& node) {
    return (node.address.empty() ? server : server.at(node.address)).run_job("scrub", parameters);
  });
  return merge_scrubs(nodes);
}

}  // namespace firn::cli
