#include "firn/node/cluster.h"

#include <boost/asio/post.hpp>
#include <utility>

#include "firn/base/log.h"
#include "firn/metadata/peer_transport.h"

namespace firn::server {

static_assert(config::kMetadataGroupsMax == metadata::kGroupsMax);

Cluster::Cluster(Runtime& runtime, ClusterOptions options)
    : runtime_(runtime),
      options_(std::move(options)),
      roster_(options_.cluster.nodes),
      heartbeats_(runtime, options_, roster_, closed_drives_),
      formation_(options_, heartbeats_),
      shards_(runtime, options_, roster_, heartbeats_.releases()) {}

Cluster::~Cluster() = default;

void Cluster::reach(NodeId id) {
  const auto node = roster_.find(id);
  if (!node || id == own()) return;
  transport_->add({id, node->host, options_.metadata_port(*node)});
  shards_.add_peer(id);
}

Result<> Cluster::listen() {
  metadata::PeerTransport::Options options;
  options.identity = options_.identity(Uuid{});  // Without a cluster id yet.
  options.host = options_.listen_host;
  options.port = options_.metadata_port(options_.own_address());
  options.hello = [this](NodeId from, std::string request) { return answer(from, std::move(request)); };
  options.accepts = [this](NodeId from) { return heartbeats_.releases().accepts(from); };
  auto transport = metadata::PeerTransport::start(runtime_, std::move(options));
  if (!transport) return std::move(transport).error();
  transport_ = *std::move(transport);
  heartbeats_.connect(*transport_);
  for (const NodeId id : roster_.others(own())) reach(id);
  return {};
}

Numbering Cluster::numbering() const {
  Numbering numbering{.own = own(), .nodes = roster_.addresses()};
  numbering.nodes.emplace(own(), options_.own_address());  // The roster drops it when it is retired.
  numbering.cluster = heartbeats_.facts().cluster;
  if (const auto known = map()) numbering.map_version = known->version;
  return numbering;
}

Task<std::string> Cluster::answer(NodeId from, std::string request) {
  // Otherwise a node that lost its metadata could mistake this one for new too, and create a second cluster.
  if (!formation_.has_surveyed()) co_return error(Errc::drive_unreachable, "is looking at its drives");
  if (from.value == 0) {
    if (options_.cluster.is_provisional && !heartbeats_.facts().begun) co_return encode(NumberResponse{});
    co_return co_await answer_number_request(*this, assign_number_, std::move(request));
  }
  co_return heartbeats_.respond(from, request);
}

Task<DrivePlan> Cluster::form(const std::vector<FoundDirectory>& found, std::function<bool()> closing) {
  CO_TRY_LET(DrivePlan plan, co_await formation_.form(found, std::move(closing)));
  transport_->set_cluster(formation_.cluster());
  co_return plan;
}

std::string Cluster::waits_for() const {
  if (std::string why = formation_.obstacle(); !why.empty() || !shards_.has_started()) return why;
  std::string why = "no metadata quorum: a majority of the voters must be reachable";
  for (const auto& peer : shards_.peers()) {
    if (!peer.reachable) why += "; " + peer.why_not;
  }
  return why;
}

metadata::Node::ClusterOptions Cluster::node_options(metadata::Node::Options local) {
  metadata::Node::ClusterOptions options{.local = std::move(local), .node = own(), .cluster = formation_.cluster()};
  if (formation_.begins()) options.voters.push_back(own());
  options.join = !formation_.begins();
  options.peers = roster_.others(own());
  options.transport = transport_.get();
  options.groups = options_.cluster.metadata_groups;
  options.local.level_changed = [this](std::uint32_t level) { heartbeats_.releases().set_feature_level(level); };
  return options;
}

void Cluster::map_is(metadata::MapRecord map) {
  if (!heartbeats_.set_map(map)) return;
  // The links are made on another thread: this one applies metadata.
  boost::asio::post(runtime_.io(0), [this, map = std::move(map)] { follow(map); });
}

/// On io thread 0.
void Cluster::follow(const metadata::MapRecord& map) {
  const auto change = roster_.learn(map);
  for (const NodeId id : change.joined) {
    log::info("node {} joined the cluster", id.value);
    reach(id);
  }
  for (const NodeId id : change.retired) {
    log::info("node {} is retired", id.value);
    // The metadata connection stays, so that the node learns of its removal.
    if (id != own()) shards_.remove_peer(id);
  }
}

void Cluster::stop() {
  if (transport_) transport_->stop();
}

}  // namespace firn::server
