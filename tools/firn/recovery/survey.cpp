#include "recovery/survey.h"

#include <fmt/format.h>

#include <future>
#include <map>
#include <utility>

#include "firn/base/try.h"
#include "json_fields.h"

namespace firn::cli {
namespace {

SurveyedNode read_surveyed_node(const boost::json::object& response) {
  const boost::json::object mark = object_at(response, "mark");
  SurveyedNode node{.number = number_in(response, "node"),
                    .cluster = text_at(response, "cluster"),
                    .is_ready = flag_in(response, "ready"),
                    .has_leader = flag_in(response, "has_leader"),
                    .is_opening = flag_in(response, "has_metadata") && !response.contains("groups"),
                    .history = number_in(response, "history"),
                    .plan = text_at(mark, "plan"),
                    .state = text_at(mark, "state"),
                    .failure = text_at(mark, "failure"),
                    .has_recovered = flag_in(mark, "has_recovered") || text_at(mark, "state") == "done",
                    .can_undo = flag_in(mark, "can_undo")};
  for (const auto& each : array_at(response, "groups")) {
    SurveyedNode::Group& group = node.groups.emplace_back();
    group.last_entry = number_in(each.as_object(), "last_entry");
    for (const auto& voter : array_at(each.as_object(), "voters")) {
      group.voters.push_back(voter.to_number<std::uint64_t>());
    }
    node.has_failed |= flag_in(each.as_object(), "failed");
  }
  return node;
}

Result<> check_one_cluster(const Survey& survey) {
  const SurveyedNode* first = nullptr;
  for (const SurveyedNode& node : survey) {
    if (node.log_entries() == 0) continue;
    if (first == nullptr) first = &node;
    if (node.cluster == first->cluster) continue;
    return client_error(
        Errc::invalid_request,
        fmt::format("{} has the drives of cluster {}, and {} those of cluster {}. Give each node the drives of the "
                    "cluster that you want to keep, or empty ones",
                    first->name(), first->cluster, node.name(), node.cluster));
  }
  return {};
}

}  // namespace

std::uint64_t SurveyedNode::log_entries() const {
  std::uint64_t entries = 0;
  for (const Group& group : groups) entries += group.last_entry;
  return entries;
}

AdminClient client_of(const AdminClient& server, const SurveyedNode& node) {
  return node.address.empty() ? server : server.at(node.address);
}

Result<Survey> survey_nodes(const AdminClient& server, const Survey& earlier) {
  TRY_LET(const boost::json::object first, server.call("GET", "recovery", {}));
  Survey survey{read_surveyed_node(first)};
  std::vector<std::future<Result<boost::json::object>>> responses;
  std::map<std::uint64_t, std::string> addresses;
  for (const auto& each : array_at(first, "members")) {
    addresses.emplace(number_in(each.as_object(), "node"), text_at(each.as_object(), "address"));
  }
  for (const SurveyedNode& node : earlier) {
    if (node.responds()) addresses.emplace(node.number, node.address);
  }
  addresses.erase(survey.front().number);
  for (const auto& [number, address] : addresses) {
    const SurveyedNode peer{.number = number, .address = address};
    survey.push_back(peer);
    responses.push_back(std::async(std::launch::async,
                                   [client = server.at(peer.address)] { return client.call("GET", "recovery", {}); }));
  }
  for (std::size_t at = 1; at < survey.size(); ++at) {
    SurveyedNode& peer = survey[at];
    const auto response = responses[at - 1].get();
    if (!response) {
      peer.why_silent = response.error().message.empty() ? "no response" : response.error().message;
    } else if (SurveyedNode found = read_surveyed_node(*response); found.number != peer.number) {
      peer.why_silent = found.name() + " responds at its address";
    } else {
      found.address = peer.address;
      peer = std::move(found);
    }
  }
  TRY(check_one_cluster(survey));
  return survey;
}

std::string describe(const SurveyedNode& node) {
  if (!node.responds()) return "does not respond: " + node.why_silent;
  if (node.is_ready) return "serves";
  if (node.is_opening) return "is opening its metadata";
  if (node.log_entries() == 0) return "has no metadata";
  const char* const state = node.has_failed   ? "has failed or is stale"
                            : node.has_leader ? "has a leader"
                                              : "has no leader";
  return fmt::format("has metadata up to log entry {}, which {}", node.log_entries(), state);
}

}  // namespace firn::cli
