#include "firn/node/cluster.h"

#include <algorithm>
#include <numeric>
#include <utility>

#include "firn/base/gather.h"
#include "firn/base/log.h"
#include "firn/base/random_bytes.h"
#include "firn/base/request_load.h"
#include "firn/base/sleep.h"
#include "firn/cluster/recovery/adoption.h"
#include "firn/cluster/recovery/state.h"
#include "firn/metadata/peer_transport.h"
#include "firn/node/resources/open_files.h"
#include "firn/placement/map_change.h"

namespace firn::server {
namespace {

using Answers = std::map<NodeId, Result<Hello>>;
static_assert(config::kMetadataGroupsMax == metadata::kGroupsMax);

/// A live node responds within milliseconds.
constexpr std::chrono::milliseconds kHelloDeadline{1'000};
/// Between questions while a cluster forms: people watch.
constexpr std::chrono::milliseconds kFormingPause{200};

std::vector<std::string> node_addresses(const std::vector<config::Config::Node>& nodes) {
  std::vector<std::string> list;
  for (const auto& node : nodes) list.push_back(node.host + ":" + std::to_string(node.port));
  return list;
}

}  // namespace

Cluster::Cluster(Runtime& runtime, Options options)
    : runtime_(runtime),
      options_(std::move(options)),
      list_hash_(list_hash(node_addresses(options_.cluster.nodes))),
      roster_(options_.cluster.nodes),
      roots_(options_.root_digest),
      clocks_(system_clock_source()) {
  facts_.node = own();
  facts_.list_hash = list_hash_;
  facts_.drive_count = options_.drive_count;
  facts_.shape = options_.erasure;
  facts_.metadata_groups = options_.cluster.metadata_groups;
  facts_.zone = options_.zone;
  facts_.root_digest = options_.root_digest;
  facts_.key_id = cluster_key_id(options_.cluster.key);
  if (const auto address = roster_.find(own())) {
    facts_.host = address->host;
    facts_.port = address->port;
  }
}

Cluster::~Cluster() = default;

std::uint16_t Cluster::port_of(const config::Config::Node& node, std::uint16_t offset) const {
  return static_cast<std::uint16_t>(node.port + offset);
}

std::vector<NodeId> Cluster::others() const {
  auto nodes = roster_.nodes();
  std::erase(nodes, own());
  return nodes;
}

/// Begins the links to a node, as far as this one has them already.
void Cluster::reach(NodeId id) {
  const auto node = roster_.find(id);
  if (!node || id == own()) return;
  transport_->add({id, node->host, port_of(*node, options_.cluster.metadata_port_offset)});
  if (auto* drives = reaching_.load()) {
    drives->add({id, node->host, port_of(*node, options_.cluster.shard_port_offset)});
  }
}

Result<> Cluster::listen() {
  metadata::PeerTransport::Options options;
  options.identity = identity();  // Without a cluster id yet.
  options.host = options_.listen_host;
  options.port = port_of(options_.cluster.nodes[own().value - 1], options_.cluster.metadata_port_offset);
  options.hello = [this](NodeId from, std::string request) { return answer(from, std::move(request)); };
  options.accepts = [this](NodeId from) { return releases_.accepts(from); };
  auto transport = metadata::PeerTransport::start(runtime_, std::move(options));
  if (!transport) return std::move(transport).error();
  transport_ = *std::move(transport);
  for (const NodeId id : others()) reach(id);
  return {};
}

Hello Cluster::hello(NodeId asker) const {
  const std::lock_guard lock(mutex_);
  Hello hello = facts_;
  if (map_) {
    hello.yours = drives_of_node(*map_, asker);
    hello.recovered = was_recovered(*map_);
  } else if (asker.value >= 1 && asker.value <= drive_counts_.size()) {
    hello.yours = drives_of(asker, drive_counts_);
  }
  hello.retired = roster_.retired(asker);
  hello.unix_ms = static_cast<std::uint64_t>(system_clock_source().now_unix_ms());
  if (complete_) complete_(hello);
  return hello;
}

Result<> Cluster::compare(const Hello& peer) {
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

std::vector<NodeId> Cluster::nodes_with_other_key() const {
  auto nodes = others();
  const std::lock_guard lock(mutex_);
  std::erase_if(nodes, [this](NodeId node) { return with_same_key_.contains(node); });
  return nodes;
}

Numbering Cluster::numbering() const {
  Numbering numbering{.own = own(), .nodes = roster_.addresses()};
  numbering.nodes.emplace(own(), options_.cluster.nodes[own().value - 1]);  // The roster drops it when it is retired.
  const std::lock_guard lock(mutex_);
  numbering.cluster = facts_.cluster;
  numbering.map_version = map_ ? map_->version : 0;
  return numbering;
}

void Cluster::allow_founding() {
  const std::lock_guard lock(mutex_);
  facts_.founds = true;
}

/// The heartbeat of a non-member is recorded here. A member's state is read when this node polls it.
Task<std::string> Cluster::answer(NodeId from, std::string request) {
  // Otherwise a node that lost its metadata could mistake this one for new too, and create a second cluster.
  if (!surveyed_.load()) co_return error(Errc::drive_unreachable, "is looking at its drives");
  if (from.value == 0) {
    if (options_.cluster.is_provisional && !hello(from).begun) co_return encode(NumberResponse{});
    co_return co_await answer_number_request(*this, assign_number_, std::move(request));
  }
  auto asker = decode_hello(request);
  if (asker && asker->node == from) {
    CO_TRY(compare(*asker));
    if (asker->busy) request_load().note_busy_peer(std::chrono::steady_clock::now());
    if (const auto& closed = asker->closed_drives) {
      closed_drives_.set({closed->begin(), closed->end()}, std::chrono::steady_clock::now());
    }
  }
  Hello reply = hello(from);
  if (asker && asker->wants_report) {
    const std::lock_guard lock(mutex_);
    reply.report = report_;
  }
  if (asker && asker->node == from && !asker->begun) {
    const std::lock_guard lock(mutex_);
    if (!map_ || roster_.retired(from)) co_return encode(reply);
    for (const auto& drive : asker->formatted) {
      if (reply.recovered && is_anothers(*map_, drive.index, from)) reply.conflicts.push_back(drive.index);
    }
    if (drives_of_node(*map_, from).empty() || !returning_drives(*map_, *asker).empty()) {
      asked_.insert_or_assign(from, *std::move(asker));
    }
  }
  co_return encode(reply);
}

void Cluster::set_report(NodeReport report) {
  const std::lock_guard lock(mutex_);
  report_ = std::move(report);
}

std::vector<Hello> Cluster::newcomers() const {
  std::vector<Hello> all;
  const std::lock_guard lock(mutex_);
  for (const auto& [node, hello] : asked_) {
    if (!releases_.accepts(node)) continue;  // It asked before the feature level was raised.
    const bool fits = !hello.shape || *hello.shape == shape_;
    const bool foreign = (hello.cluster != Uuid{} && hello.cluster != cluster_) ||
                         (!hello.formatted.empty() && hello.formatted_for != cluster_);
    if (fits && !foreign && !hello.host.empty() && hello.drive_count > 0) all.push_back(hello);
  }
  return all;
}

Task<Hello> Cluster::ask(NodeId node, bool with_report) {
  const Hello request = as_request(hello(node), with_report);
  CO_TRY_LET(const std::string text, co_await transport_->hello(node, encode(request), kHelloDeadline));
  CO_TRY_LET(auto hello, decode_hello(text));
  if (hello.node != node) {
    co_return error(Errc::corrupt, "node " + std::to_string(hello.node.value) + " responds at its address");
  }
  CO_TRY(compare(hello));
  if (hello.busy) request_load().note_busy_peer(std::chrono::steady_clock::now());
  co_return hello;
}

boost::asio::awaitable<Answers> Cluster::ask_all(bool with_reports) {
  std::vector<Task<Hello>> tasks;
  std::vector<NodeId> asked;
  for (const NodeId id : others()) {
    asked.push_back(id);
    tasks.push_back(ask(id, with_reports));
  }
  auto results = co_await gather(runtime_, std::move(tasks));
  Answers answers;
  for (std::size_t i = 0; i < asked.size(); ++i) answers.emplace(asked[i], std::move(results[i]));
  co_return answers;
}

Task<DrivePlan> Cluster::form(const std::vector<FoundDirectory>& found, std::function<bool()> closing) {
  CO_TRY_LET(auto survey, survey_drives(found, options_.erasure));
  {
    const std::lock_guard lock(mutex_);
    facts_.begun = survey.begun;
    for (const auto& directory : found) {
      if (survey.begun || !is_drive(directory)) continue;
      facts_.formatted.push_back({directory.inspection.identity->index, directory.inspection.identity->drive});
      facts_.formatted_for = survey.cluster;
    }
  }
  surveyed_.store(true);
  std::vector<DriveIndex> own;
  if (survey.begun) {
    CO_TRY_LET(own, own_drives(found));
  } else {
    const Newcomer self{.node = this->own(),
                        .nodes = listed(),
                        .list_hash = list_hash_,
                        .metadata_groups = options_.cluster.metadata_groups,
                        .drive_count = options_.drive_count,
                        .cluster = survey.cluster,
                        .drives_total = survey.drives_total,
                        .shape = survey.shape,
                        .initial_shape = options_.initial_erasure,
                        .has_records = survey.has_records,
                        .formatted = own_drives(found).value_or(std::vector<DriveIndex>{})};
    CO_TRY_LET(auto step, co_await settle(self, std::move(closing)));
    begins_ = step.kind == FormingStep::Kind::begin;
    survey.cluster = step.cluster == Uuid{} ? random_uuid() : step.cluster;  // Node 1 alone gets that far without one.
    survey.drives_total = step.drives_total;
    survey.shape = step.shape;
    own = std::move(step.own);
    const std::lock_guard lock(mutex_);
    drive_counts_ = std::move(step.drive_counts);
    waits_for_.clear();
  }
  cluster_ = survey.cluster;
  shape_ = *survey.shape;
  drives_total_ = survey.drives_total;
  transport_->set_cluster(cluster_);
  co_return plan_node(found, survey, own);
}

/// Until there is something to do.
boost::asio::awaitable<Result<FormingStep>> Cluster::settle(Newcomer self, std::function<bool()> closing) {
  while (!closing()) {
    const auto answers = co_await ask_all();
    if (options_.cluster.other_secrets && key_is_rejected(answers)) co_return Errc::access_denied;
    if (options_.cluster.is_provisional && numbering_differs(list_hash_, answers)) co_return kNumberIsWrong;
    self.waits_for_init = options_.cluster.assigns_numbers && !hello(own()).founds;
    auto step = next_step(self, answers);
    if (!step || step->kind != FormingStep::Kind::wait) co_return step;
    {
      const std::lock_guard lock(mutex_);
      if (step->why != waits_for_) log::info("waiting: {}", step->why);
      waits_for_ = step->why;
    }
    co_await async_sleep(kFormingPause);
  }
  co_return error(Errc::cancelled, "stopping");
}

std::string Cluster::waits_for() const {
  {
    const std::lock_guard lock(mutex_);
    if (!waits_for_.empty()) return waits_for_;
  }
  const auto* const drives = reaching_.load();
  if (drives == nullptr) return {};
  std::string why = "no metadata quorum: a majority of the voters must be reachable";
  for (const auto& peer : drives->status()) {
    if (!peer.reachable) why += "; " + peer.why_not;
  }
  return why;
}

void Cluster::metadata_failed(std::string why) {
  const std::lock_guard lock(mutex_);
  waits_for_ = std::move(why);
}

void Cluster::announce() {
  const std::lock_guard lock(mutex_);
  facts_.cluster = cluster_;
  facts_.begun = true;
  facts_.formatted.clear();
  facts_.drives_total = drives_total_;
  facts_.shape = shape_;
}

metadata::Node::ClusterOptions Cluster::node_options(metadata::Node::Options local) {
  metadata::Node::ClusterOptions options{.local = std::move(local), .node = own(), .cluster = cluster_};
  if (begins_) options.voters.push_back(own());
  options.join = !begins_;
  options.peers = others();
  options.transport = transport_.get();
  options.groups = options_.cluster.metadata_groups;
  options.local.level_changed = [this](std::uint32_t level) { releases_.set_feature_level(level); };
  return options;
}

void Cluster::on_hello(Complete complete) {
  const std::lock_guard lock(mutex_);
  complete_ = std::move(complete);
}

void Cluster::map_is(metadata::MapRecord map) {
  const std::lock_guard lock(mutex_);
  if (map.version == 0 || (map_ && map_->version >= map.version)) return;
  for (const auto& record : map.drives) asked_.erase(node_of(record.domain));
  map_ = map;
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
    if (auto* drives = reaching_.load(); drives && id != own()) drives->remove(id);
  }
}

std::optional<metadata::MapRecord> Cluster::map() const {
  const std::lock_guard lock(mutex_);
  return map_;
}

bool Cluster::voters_are_there(metadata::Node& node) const {
  return std::ranges::all_of(node.groups(), [this](const metadata::Node* group) {
    const auto voters = std::ranges::count(group->members(), true, &metadata::Node::Member::voter);
    const std::size_t wanted = metadata::Node::ClusterOptions::voters_of(listed());
    return static_cast<std::size_t>(voters) >= std::min<std::size_t>(listed(), wanted);
  });
}

/// After a restart during cluster creation: the drives record the total count, and the nodes report their own.
void Cluster::learn_layout(const Answers& answers) {
  const std::lock_guard lock(mutex_);
  if (!drive_counts_.empty()) return;
  std::vector<std::uint16_t> counts;
  for (NodeId id{1}; id.value <= listed(); ++id.value) {
    const auto found = answers.find(id);
    if (id != own() && (found == answers.end() || !found->second)) return;
    counts.push_back(id == own() ? facts_.drive_count : found->second->drive_count);
  }
  if (std::accumulate(counts.begin(), counts.end(), 0U) == drives_total_) drive_counts_ = std::move(counts);
}

std::optional<metadata::MapRecord> Cluster::first_map_of(const Answers& answers) {
  learn_layout(answers);
  const Hello mine = hello(own());
  const std::lock_guard lock(mutex_);
  std::vector<metadata::DriveRecord> drives;
  for (NodeId id{1}; id.value <= drive_counts_.size(); ++id.value) {
    const auto found = answers.find(id);
    if (id != own() && (found == answers.end() || !found->second)) return std::nullopt;
    const Hello& hello = id == own() ? mine : *found->second;
    for (const auto index : drives_of(id, drive_counts_)) {
      const auto drive = std::ranges::find(hello.drives, index, &Hello::Drive::index);
      if (drive == hello.drives.end() || !drive->well) return std::nullopt;
      drives.push_back({.index = index,
                        .uuid = drive->uuid,
                        .domain = domain_of(id),
                        .capacity_bytes = noted_capacity(0, drive->capacity_bytes),
                        .zone = hello.zone});
    }
  }
  if (drives.empty()) return std::nullopt;
  const bool all_zones = std::ranges::none_of(drives, [](const auto& drive) { return drive.zone.empty(); });
  for (auto& drive : drives) drive.zone = all_zones ? drive.zone : "";
  return first_map(cluster_, std::move(drives), shape_);
}

/// A new cluster begins at `level`, the highest feature level that all its nodes know.
Task<> Cluster::record_first_map(metadata::Node& node, metadata::MapRecord map, std::uint32_t level) {
  // A node that has not yet applied an existing cluster's map must not raise that cluster's level.
  const auto existing = co_await node.client().cluster_map();
  if (!existing && existing.code() != Errc::not_found) co_return existing.error();
  if (!existing) CO_TRY(co_await node.raise_level_to(level));
  co_return co_await node.client().put_cluster_map(std::move(map));
}

Task<> Cluster::await_map(metadata::Node& node, std::function<bool()> closing) {
  bool said = false;
  while (!closing()) {
    if (map()) co_return Unit{};
    if (node.is_leader()) {
      const auto answers = co_await ask_all();
      auto first = first_map_of(answers);
      if (first && voters_are_there(node)) {
        std::uint32_t level = metadata::kFeatureLevel;
        for (const auto& [id, answer] : answers) level = std::min(level, answer ? answer->feature_level : 1);
        const auto recorded = co_await record_first_map(node, *first, level);
        if (recorded) log::info("the cluster has formed: {} nodes, {} drives", listed(), first->drives.size());
        if (!recorded)
          log::warn("cannot store the first cluster map: {} {}", to_string(recorded.error().code),
                    recorded.error().detail);
      }
    }
    if (!std::exchange(said, true)) log::info("waiting for the cluster map");
    co_await async_sleep(kFormingPause);
  }
  co_return error(Errc::cancelled, "stopping");
}

Result<> Cluster::share(const Drives& drives, volume::RemoteDrives::Events events) {
  auto server = volume::ShardServer::start(
      runtime_,
      {.identity = identity(),
       .host = options_.listen_host,
       .port = port_of(options_.cluster.nodes[own().value - 1], options_.cluster.shard_port_offset),
       .drive_bytes_max = options_.shard_request_bytes_max,
       .answer_bytes_max = options_.shard_response_bytes_max,
       .connections_max = options_.shard_connections_max,
       .connections_needed = [this] { return shard_connections_for(roster_.size(), runtime_.io_threads()); }});
  if (!server) return std::move(server).error();
  shard_server_ = *std::move(server);
  for (const auto& [index, drive] : drives) serve(drive);
  auto remote = volume::RemoteDrives::make(runtime_, {.identity = identity()}, std::move(events));
  if (!remote) return std::move(remote).error();
  remote_drives_ = *std::move(remote);
  reaching_ = remote_drives_.get();
  for (const NodeId id : others()) {
    const auto node = roster_.find(id);
    if (node) remote_drives_->add({id, node->host, port_of(*node, options_.cluster.shard_port_offset)});
  }
  return {};
}

void Cluster::serve(const std::shared_ptr<volume::Drive>& drive) {
  if (shard_server_) shard_server_->serve(drive, drive->identity().drive);
}

void Cluster::withdraw(DriveIndex drive) {
  if (shard_server_) shard_server_->withdraw(drive);
}

std::vector<volume::PeerStatus> Cluster::peers() const {
  const auto* const drives = reaching_.load();
  auto all = drives != nullptr ? drives->status() : std::vector<volume::PeerStatus>{};
  for (volume::PeerStatus& peer : all) {
    if (!peer.reachable || releases_.accepts(peer.node)) continue;
    peer.reachable = false;
    peer.why_not = "it runs a release without the cluster's feature level; upgrade it";
  }
  return all;
}

std::vector<NodeId> Cluster::gone_peers() const {
  std::vector<NodeId> gone;
  for (const auto& peer : peers()) {
    if (peer.gone) gone.push_back(peer.node);
  }
  return gone;
}

void Cluster::stop() {
  if (transport_) transport_->stop();
}

boost::asio::awaitable<void> Cluster::stop_sharing() {
  if (remote_drives_) {
    const auto stopped = co_await remote_drives_->stop();
    if (!stopped) log::warn("closing the links to other nodes: {}", stopped.error().detail);
  }
  if (!shard_server_) co_return;
  const auto stopped = co_await shard_server_->stop();
  if (!stopped) log::warn("closing the shard server: {}", stopped.error().detail);
}

}  // namespace firn::server
