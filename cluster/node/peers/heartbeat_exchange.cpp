#include "firn/node/peers/heartbeat_exchange.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "firn/base/gather.h"
#include "firn/base/request_load.h"
#include "firn/base/try.h"
#include "firn/cluster/membership/forming.h"
#include "firn/cluster/recovery/adoption.h"
#include "firn/cluster/recovery/state.h"
#include "firn/metadata/peer_transport.h"
#include "firn/placement/map_change.h"

namespace firn::server {
namespace {

/// A live node responds within milliseconds.
constexpr std::chrono::milliseconds kHelloDeadline{1'000};

std::vector<std::string> node_addresses(const std::vector<config::Config::Node>& nodes) {
  std::vector<std::string> list;
  for (const auto& node : nodes) list.push_back(node.host + ":" + std::to_string(node.port));
  return list;
}

}  // namespace

HeartbeatExchange::HeartbeatExchange(Runtime& runtime, const ClusterOptions& options, const Roster& roster,
                                     ClosedDrives& closed_drives)
    : runtime_(runtime),
      own_(options.own()),
      roster_(roster),
      closed_drives_(closed_drives),
      roots_(options.root_digest),
      clocks_(system_clock_source()) {
  facts_.node = own_;
  facts_.list_hash = list_hash(node_addresses(options.cluster.nodes));
  facts_.drive_count = options.drive_count;
  facts_.shape = options.erasure;
  facts_.metadata_groups = options.cluster.metadata_groups;
  facts_.zone = options.zone;
  facts_.root_digest = options.root_digest;
  facts_.key_id = cluster_key_id(options.cluster.key);
  if (const auto address = roster_.find(own_)) {
    facts_.host = address->host;
    facts_.port = address->port;
  }
}

Hello HeartbeatExchange::hello(NodeId asker) const {
  const std::lock_guard lock(mutex_);
  Hello hello = facts_;
  if (!map_) {
    if (asker.value >= 1 && asker.value <= drive_counts_.size()) hello.yours = drives_of(asker, drive_counts_);
  } else if (confirmed_version_ && map_->version >= *confirmed_version_) {
    hello.yours = drives_of_node(*map_, asker);
    // In the order of the node's directories, for a node whose drives are all new.
    std::ranges::stable_partition(hello.yours,
                                  [&map = *map_](auto drive) { return !find_drive(map, drive)->for_metadata; });
    hello.recovered = was_recovered(*map_);
  }
  hello.retired = roster_.retired(asker);
  hello.unix_ms = static_cast<std::uint64_t>(system_clock_source().now_unix_ms());
  if (complete_) complete_(hello);
  return hello;
}

Result<> HeartbeatExchange::compare(const Hello& peer) {
  if (auto admitted = releases_.admit(peer); !admitted) return admitted;
  clocks_.heard(peer.node, peer.unix_ms);
  const std::lock_guard lock(mutex_);
  const bool has_same_key = peer.key_id == facts_.key_id;
  if (has_same_key) {
    with_same_key_.insert(peer.node);
  } else {
    with_same_key_.erase(peer.node);
  }
  if (has_same_key || peer.key_id == 0) roots_.heard(peer.node, peer.root_digest);  // The digest depends on the key.
  return {};
}

std::vector<NodeId> HeartbeatExchange::nodes_with_other_key() const {
  auto nodes = roster_.others(own_);
  const std::lock_guard lock(mutex_);
  std::erase_if(nodes, [this](NodeId node) { return with_same_key_.contains(node); });
  return nodes;
}

/// The heartbeat of a non-member is recorded here. A member's state is read when this node polls it.
Result<std::string> HeartbeatExchange::respond(NodeId from, std::string_view request) {
  auto asker = decode_hello(request);
  if (asker && asker->node == from) {
    TRY(compare(*asker));
    if (asker->busy) request_load().note_busy_peer(std::chrono::steady_clock::now());
    if (const auto& closed = asker->closed_drives) {
      closed_drives_.set({closed->begin(), closed->end()}, std::chrono::steady_clock::now());
    }
  }
  Hello reply = hello(from);
  if (asker && !asker->question.empty() && answer_) reply.answer = answer_(asker->question);
  if (asker && asker->wants_report) {
    const std::lock_guard lock(mutex_);
    reply.report = report_;
  }
  if (asker && asker->node == from && !asker->begun) {
    const std::lock_guard lock(mutex_);
    if (!map_ || roster_.retired(from)) return encode(reply);
    for (const auto& drive : asker->formatted) {
      if (reply.recovered && is_anothers(*map_, drive.index, from)) reply.conflicts.push_back(drive.index);
    }
    if (drives_of_node(*map_, from).empty() || !returning_drives(*map_, *asker).empty()) {
      asked_.insert_or_assign(from, *std::move(asker));
    }
  }
  return encode(reply);
}

Hello HeartbeatExchange::facts() const {
  const std::lock_guard lock(mutex_);
  return facts_;
}

void HeartbeatExchange::update(const std::function<void(Hello&)>& change) {
  const std::lock_guard lock(mutex_);
  change(facts_);
}

void HeartbeatExchange::on_hello(std::function<void(Hello&)> complete) {
  const std::lock_guard lock(mutex_);
  complete_ = std::move(complete);
}

void HeartbeatExchange::set_report(NodeReport report) {
  const std::lock_guard lock(mutex_);
  report_ = std::move(report);
}

void HeartbeatExchange::set_drive_counts(std::vector<std::uint16_t> counts) {
  const std::lock_guard lock(mutex_);
  drive_counts_ = std::move(counts);
}

bool HeartbeatExchange::set_map(const metadata::MapRecord& map) {
  const std::lock_guard lock(mutex_);
  if (map.version == 0 || (map_ && map_->version >= map.version)) return false;
  for (const auto& record : map.drives) asked_.erase(node_of(record.domain));
  map_ = map;
  return true;
}

std::optional<metadata::MapRecord> HeartbeatExchange::map() const {
  const std::lock_guard lock(mutex_);
  return map_;
}

void HeartbeatExchange::confirm_map(std::uint64_t version) {
  const std::lock_guard lock(mutex_);
  confirmed_version_ = version;
}

std::vector<Hello> HeartbeatExchange::newcomers() const {
  std::vector<Hello> all;
  const std::lock_guard lock(mutex_);
  for (const auto& [node, hello] : asked_) {
    if (!releases_.accepts(node)) continue;  // It asked before the feature level was raised.
    const bool fits = !hello.shape || hello.shape == facts_.shape;
    const bool foreign = (hello.cluster != Uuid{} && hello.cluster != facts_.cluster) ||
                         (!hello.formatted.empty() && hello.formatted_for != facts_.cluster);
    if (fits && !foreign && !hello.host.empty() && hello.drive_count > 0) all.push_back(hello);
  }
  return all;
}

Task<Hello> HeartbeatExchange::ask(NodeId node, bool with_report, std::string question) {
  Hello request = as_request(hello(node), with_report);
  request.question = std::move(question);
  CO_TRY_LET(const std::string text, co_await transport_->hello(node, encode(request), kHelloDeadline));
  CO_TRY_LET(auto hello, decode_hello(text));
  if (hello.node != node) {
    co_return error(Errc::corrupt, "node " + std::to_string(hello.node.value) + " responds at its address");
  }
  CO_TRY(compare(hello));
  if (hello.busy) request_load().note_busy_peer(std::chrono::steady_clock::now());
  co_return hello;
}

boost::asio::awaitable<std::map<NodeId, Result<Hello>>> HeartbeatExchange::ask_all(bool with_reports,
                                                                                   std::string question) {
  std::vector<Task<Hello>> tasks;
  const std::vector<NodeId> asked = roster_.others(own_);
  for (const NodeId id : asked) tasks.push_back(ask(id, with_reports, question));
  auto results = co_await gather(runtime_, std::move(tasks));
  std::map<NodeId, Result<Hello>> answers;
  for (std::size_t i = 0; i < asked.size(); ++i) answers.emplace(asked[i], std::move(results[i]));
  co_return answers;
}

}  // namespace firn::server
