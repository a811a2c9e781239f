#include "load/peer_figures.h"

#include <boost/json/serialize.hpp>
#include <chrono>
#include <cmath>
#include <utility>
#include <vector>

#include "firn/admin/traffic_history.h"
#include "firn/base/json_reader.h"
#include "firn/gateway/load_meters.h"
#include "firn/gateway/load_tally.h"
#include "firn/node/cluster.h"

namespace firn::server {
namespace {

using gateway::LoadMeters;

boost::json::object sample_json(const TrafficHistory::Sample& sample) {
  boost::json::object json{{"end_ms", sample.end_ms},
                           {"duration_ms", sample.duration.count()},
                           {"requests", sample.requests},
                           {"client_errors", sample.client_errors},
                           {"server_errors", sample.server_errors},
                           {"received_bytes", sample.received_bytes},
                           {"sent_bytes", sample.sent_bytes},
                           {"latency_ms", nullptr}};
  if (const auto& latency = sample.latency) {
    const auto ms = [](double seconds) { return std::round(seconds * 1e6) / 1e3; };
    json["latency_ms"] = boost::json::object{
        {"p50", ms(latency->p50_seconds)}, {"p90", ms(latency->p90_seconds)}, {"p99", ms(latency->p99_seconds)}};
  }
  return json;
}

boost::json::object own_demands() {
  boost::json::object demands;
  for (const auto& [name, demand] : gateway::load_meters().demands(std::chrono::steady_clock::now())) {
    demands[name] = demand;
  }
  return demands;
}

Task<jobs::Outcome> divide_limits(Cluster& cluster) {
  if (own_demands().empty()) co_return jobs::Outcome{};
  const boost::json::object question{{"about", "demands"}};
  const PeerFigures figures = co_await ask_peers(&cluster, question);
  std::vector<LoadMeters::Demands> peers;
  for (const auto& [node, answer] : figures.answers) {
    LoadMeters::Demands& demands = peers.emplace_back();
    for (const auto& each : answer) {
      const double demand = each.value().is_number() ? each.value().to_number<double>() : 0;
      if (demand > 0 && std::isfinite(demand)) demands.emplace(each.key(), demand);
    }
  }
  gateway::load_meters().divide(peers, std::chrono::steady_clock::now());
  co_return jobs::Outcome{.kind = jobs::Outcome::Kind::worked};
}

}  // namespace

boost::json::object own_top() {
  const auto reading = gateway::load_tally().read(std::chrono::steady_clock::now());
  boost::json::array rows;
  for (const auto& [source, counts] : reading.rows) {
    rows.push_back(boost::json::object{{"user", source.user},
                                       {"access_key", source.access_key},
                                       {"bucket", source.bucket},
                                       {"operation", source.operation},
                                       {"requests", counts.requests},
                                       {"delayed", counts.delayed},
                                       {"rejected", counts.rejected},
                                       {"received_bytes", counts.received_bytes},
                                       {"sent_bytes", counts.sent_bytes}});
  }
  return {{"duration_ms", reading.duration / std::chrono::milliseconds(1)}, {"rows", std::move(rows)}};
}

boost::json::array own_traffic(const TrafficHistory& history, std::uint64_t after_ms) {
  boost::json::array samples;
  for (const auto& sample : history.samples()) {
    if (static_cast<std::uint64_t>(sample.end_ms) > after_ms) samples.push_back(sample_json(sample));
  }
  return samples;
}

std::string answer_peer(std::string_view question, const TrafficHistory& history) {
  const boost::json::value asked = parse_json(question);
  const std::string_view about = text_in(asked, "about");
  if (about == "top") return boost::json::serialize(own_top());
  if (about == "demands") return boost::json::serialize(own_demands());
  if (about != "traffic") return {};
  boost::json::object answer;
  answer["samples"] = own_traffic(history, number_in(asked, "after_ms"));
  return boost::json::serialize(answer);
}

boost::asio::awaitable<PeerFigures> ask_peers(Cluster* cluster, boost::json::object question) {
  PeerFigures figures;
  if (cluster == nullptr) co_return figures;
  const auto heartbeats = co_await cluster->heartbeats().ask_all(false, boost::json::serialize(question));
  for (const auto& [node, heartbeat] : heartbeats) {
    boost::json::value answer = heartbeat ? parse_json(heartbeat->answer) : boost::json::value();
    if (answer.is_object()) {
      figures.answers.emplace(node, std::move(answer.get_object()));
    } else {
      figures.silent_nodes.emplace_back(node.value);
    }
  }
  co_return figures;
}

jobs::Job load_share_job(Cluster& cluster) {
  return {.name = "load-shares",
          .interval = std::chrono::seconds(2),
          .step = [&cluster](jobs::Run&) { return divide_limits(cluster); },
          .interval_min = std::chrono::milliseconds(500)};
}

}  // namespace firn::server
