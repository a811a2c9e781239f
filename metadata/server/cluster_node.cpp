#include "server/cluster_node.h"

#include <algorithm>

#include "firn/base/log.h"
#include "firn/base/sleep.h"
#include "firn/base/try.h"
#include "groups/group_backup.h"
#include "groups/groups_node.h"
#include "groups/on_drives.h"
#include "rows/bytes.h"
#include "server/cluster_message.h"

namespace firn::metadata {
namespace {

constexpr std::uint64_t kFirstIndex = 1;
constexpr std::chrono::milliseconds kLookPeriod{20};
/// A change that was dropped because another was pending is requested again after this many polls.
constexpr int kLooksPerRequest = 25;
constexpr std::chrono::seconds kHandOverPatience{2};
/// Raft clears its activity flags once per election timeout, until the next heartbeat responses arrive.
constexpr std::chrono::milliseconds kHeartbeatPatience{500};
/// An unchanged log retention point is resent before it expires.
constexpr std::chrono::seconds kKeepRepeat{20};
/// A node that sees no leader for this long may have been removed. Without a leader, its join request is harmless.
constexpr std::chrono::seconds kForgottenAfter{5};
/// The interval between time requests to the other nodes.
constexpr std::chrono::seconds kTimePeriod{10};

Error not_leading() { return error(Errc::durability_unavailable, "this node is not the metadata leader"); }

FirnRaftChange kind_of(Node::MemberChange change) {
  switch (change) {
    case Node::MemberChange::make_learner:
      return kFirnRaftAddLearner;
    case Node::MemberChange::make_voter:
      return kFirnRaftAddVoter;
    case Node::MemberChange::remove:
      return kFirnRaftRemove;
  }
  return kFirnRaftRemove;
}

bool in_force(Node::MemberChange change, const std::optional<FirnRaftMember>& member) {
  if (change == Node::MemberChange::remove) return !member;
  return member && member->voter == (change == Node::MemberChange::make_voter);
}

}  // namespace

Result<std::unique_ptr<Node>> Node::open_cluster(Runtime& runtime, ClusterOptions options, Events events) {
  if (options.node.value == 0 || options.transport == nullptr) {
    return error(Errc::invalid_argument, "a cluster node needs a node number and a transport");
  }
  if (options.groups == 0 || options.groups > kGroupsMax) {
    return client_error(Errc::invalid_argument,
                        "a cluster has between 1 and " + std::to_string(kGroupsMax) + " metadata groups");
  }
  TRY(check_not_forcing(options.local.drives));
  TRY(settle_groups(options.local.drives, options.groups));
  const auto open = [](auto node) -> Result<std::unique_ptr<Node>> {
    TRY(node->open());
    return std::unique_ptr<Node>(std::move(node));
  };
  if (options.groups > 1) return open(std::make_unique<GroupsNode>(runtime, std::move(options), std::move(events)));
  return open(std::make_unique<ClusterNode>(runtime, std::move(options), std::move(events)));
}

Result<> Node::restore_cluster(Runtime& runtime, ClusterOptions options, const std::filesystem::path& backup,
                               const MapEdit& change_map) {
  options.voters = {options.node};
  options.join = false;
  return restore_groups(runtime, std::move(options), backup, change_map);
}

ClusterNode::ClusterNode(Runtime& runtime, ClusterOptions options, Events events)
    : LocalNode(runtime, options.local, std::move(events)),
      cluster_(std::move(options)),
      keeper_({.voters_max = cluster_.voters_max, .voter_lost_after = cluster_.voter_lost_after}),
      time_(clock_, [this] { return replica_->time_ms(); }) {}

ClusterNode::~ClusterNode() { stop(); }

/// The log retention limit applies to the whole node, so its groups share it.
RaftLog::Options ClusterNode::log_options() {
  constexpr std::uint64_t kPartAlwaysKept = 200;  // 10,000 entries of each group.
  return {.file_bytes = options_.log_file_bytes,
          .times = {.tick_ms = static_cast<std::uint64_t>(cluster_.tick.count()),
                    .heartbeat_ticks = cluster_.heartbeat_ticks,
                    .election_ticks = cluster_.election_ticks},
          .patience = cluster_.patience,
          .bytes_kept = RaftLog::Options().bytes_kept / cluster_.groups,
          .entries_kept = cluster_.entries_kept / cluster_.groups,
          .entries_always_kept = cluster_.entries_kept / kPartAlwaysKept,
          .full = [this](DriveIndex drive) { return reserve_.release(drive); },
          .short_of_space = [this] { return reserve_.short_of_space(); }};
}

RaftLog::Events ClusterNode::log_events() {
  return {.send = [this](std::uint64_t to, std::string_view message) { send(node_of(to), kRaftMessage, message); },
          .install = [this](std::uint64_t index) { return install(index); },
          .snapshot_wanted = [this] { later([this] { make_snapshot(); }); },
          .snapshot_offered =
              [this](std::uint64_t from, std::string name) {
                later([this, from, name = std::move(name)] { fetch_snapshot(from, name); });
              },
          .leader_changed = [this](NodeId leader) { leader_became(leader); },
          .tick = [this] { on_tick(); },
          .failed = events_.failed};
}

/// The log opens before the state, because it records whether a snapshot was being installed.
Result<> ClusterNode::prepare_log(const std::vector<LogSet::Drive>& members) {
  TRY_LET(log_, RaftLog::open(*set_, members, log_options(), log_events()));
  for (const LogSet::Drive& drive : members) {
    TRY(log().recovered().pending != 0 ? IncomingState::put_in_place(drive.directory)
                                       : IncomingState::discard(drive.directory));
  }
  return {};
}

/// A member id above all the node's earlier ones, chosen without coordination.
std::uint64_t ClusterNode::new_number() const {
  return static_cast<std::uint64_t>(clock_.now_unix_ms() / 1'000) << 32 | cluster_.node.value;
}

Result<> ClusterNode::begin_log() {
  const std::uint64_t born = new_number();
  if (cluster_.join) return log().begin(born, {}, 0);
  // A restored state remembers earlier member ids, and would mistake their new proposals for stale ones.
  if (const auto restored = replica_->applied_index(); restored != 0) return log().begin(born, {born}, restored);
  std::vector<std::uint64_t> voters;
  for (const NodeId voter : cluster_.voters) voters.push_back(voter.value);
  if (std::ranges::find(voters, cluster_.node.value) == voters.end()) {
    return error(Errc::invalid_argument, "a node that bootstraps a cluster must be one of its voters");
  }
  return log().begin(cluster_.node.value, voters, kFirstIndex);
}

/// This log may have lost votes and entries that were counted for its member, so that id must not be used again. The
/// log remains valid for a new member, which asks to join and receives the rest.
Result<> ClusterNode::begin_anew() {
  log::warn(
      "metadata: this node may have lost acknowledged writes. It does not vote until it has caught up with the leader. "
      "If no leader is elected, bring back its missing drive");
  rejoins_ = true;
  const std::uint64_t next = (log().member() >> 32) + 1;
  return log().renumber(std::max(new_number(), next << 32 | cluster_.node.value));
}

Result<> ClusterNode::open_log(const std::vector<LogSet::Drive>&) {
  if (set_->fresh()) TRY(begin_log());
  const FirnRaftRecovered& found = log().recovered();
  if (found.member == 0) return error(Errc::corrupt, "the metadata log is missing");
  if (node_of(found.member) != cluster_.node) {
    return error(Errc::invalid_argument, "the drives belong to node " + std::to_string(node_of(found.member).value));
  }
  std::vector<std::uint64_t> voters;
  TRY_LET(const FirnRaftStandpoint standpoint, log().standpoint(voters));
  // With two voters, every commit is on both, so the other has all entries. But more voters may have been added since.
  if (set_->perhaps_old() && (voters.size() > 2 || cluster_.peers.size() > 1)) TRY(begin_anew());
  history_ = history_of(standpoint.term);
  // A new cluster's log starts after an implicit empty entry.
  if (replica_->applied_index() == 0 && found.first == kFirstIndex + 1) {
    TRY(replica_->replay(kFirstIndex, LogEntry{.kind = LogEntry::Kind::nothing}));
  }
  const std::uint64_t applied = replica_->applied_index();
  if (applied + 1 < found.first || applied < found.pending || applied > std::max(found.last, found.pending)) {
    return error(Errc::corrupt, "the last applied entry is " + std::to_string(applied) + ", but the log has entries " +
                                    std::to_string(found.first) + " to " + std::to_string(found.last));
  }
  return {};
}

bool ClusterNode::time_is_known() const { return 2 * (time_.heard_of() + 1) > log().raft_members().size(); }

bool ClusterNode::may_reset_time() const {
  std::set<NodeId> others;
  for (const FirnRaftMember& member : log().raft_members()) others.insert(node_of(member.id));
  others.erase(cluster_.node);
  return time_.agree_on_reset(others);
}

/// The response echoes the request's time, which gives its age.
void ClusterNode::ask_time(const std::vector<FirnRaftMember>& members) {
  next_time_ = std::chrono::steady_clock::now() + kTimePeriod;
  const auto question = static_cast<std::uint64_t>(time_.question());
  for (const FirnRaftMember& member : members) {
    if (node_of(member.id) != cluster_.node) send(node_of(member.id), kTimeAsked, {question});
  }
}

void ClusterNode::tell_time(NodeId to, std::uint64_t asked) {
  send(to, kTime, {asked, static_cast<std::uint64_t>(clock_.now_unix_ms())});
  send(to, kAppliesTimeResets, {asked});
}

void ClusterNode::start() {
  log().set_start(replica_->applied_index(), set_->record().incarnation);
  worker_ = std::thread([this] { work(); });
  LocalNode::start();
  attached_ = true;
  cluster_.transport->attach(*this);
}

void ClusterNode::batch_applied() {
  log().applied(replica_->applied_index());
  LocalNode::batch_applied();
}

void ClusterNode::expect_stop() {
  if (!attached_ || std::exchange(stop_expected_, true)) return;
  if (options_.flush_at_stop) hand_over();
  log_->expect_stop();
}

void ClusterNode::stop() {
  if (!attached_) return LocalNode::stop();
  expect_stop();
  attached_ = false;
  cluster_.transport->detach();
  {
    const std::lock_guard lock(mutex_);
    worker_stops_ = true;
  }
  wake_.notify_all();
  worker_.join();
  drop_snapshots();
  LocalNode::stop();
}

/// A transfer takes milliseconds. Without it, the others would wait for an election timeout.
void ClusterNode::hand_over() {
  const std::uint64_t to = closest_voter();
  if (!is_leader() || to == 0) return;
  firn_raft_transfer(log().raft(), to);
  const auto end = std::chrono::steady_clock::now() + kHandOverPatience;
  while (is_leader() && std::chrono::steady_clock::now() < end) std::this_thread::sleep_for(kLookPeriod);
}

NodeId ClusterNode::leader() const { return node_of(raft_status().leader); }

std::vector<Node::Member> ClusterNode::members() const {
  const Gatekeeper::Pass pass(accessors_);
  if (!pass) return {};
  std::vector<Member> members;
  for (const FirnRaftMember& member : log().raft_members()) {
    members.push_back({.node = node_of(member.id),
                       .voter = member.voter,
                       .recently_heard = member.active,
                       .last_index = member.matched});
  }
  return members;
}

std::optional<FirnRaftMember> ClusterNode::find_member(NodeId node) const {
  for (const FirnRaftMember& member : log().raft_members()) {
    if (node_of(member.id) == node) return member;
  }
  return std::nullopt;
}

std::uint64_t ClusterNode::closest_voter() const {
  std::uint64_t closest = 0, matched = 0;
  for (const FirnRaftMember& member : log().raft_members()) {
    if (!member.voter || !member.active || member.id == log().member() || member.matched < matched) continue;
    closest = member.id;
    matched = member.matched;
  }
  return closest;
}

Task<std::uint64_t> ClusterNode::await_closest_voter() {
  const auto end = std::chrono::steady_clock::now() + kHeartbeatPatience;
  std::uint64_t closest = closest_voter();
  while (closest == 0 && is_leader() && std::chrono::steady_clock::now() < end) {
    co_await async_sleep(kLookPeriod);
    closest = closest_voter();
  }
  if (closest == 0) co_return error(Errc::durability_unavailable, "no other voter is available");
  co_return closest;
}

Task<> ClusterNode::change_members(MemberChange change, NodeId node) {
  const Gatekeeper::Pass pass(gatekeeper_);
  if (!pass) co_return error(Errc::cancelled, "the metadata service is stopping");
  const auto end = std::chrono::steady_clock::now() + cluster_.patience;
  for (int look = 0; !in_force(change, find_member(node)); ++look) {
    const std::optional<FirnRaftMember> member = find_member(node);
    if (!member) co_return error(Errc::not_found, "node " + std::to_string(node.value) + " is not a member");
    if (!is_leader() || std::chrono::steady_clock::now() > end) co_return not_leading();
    if (look % kLooksPerRequest == 0) firn_raft_change(log().raft(), kind_of(change), member->id);
    co_await async_sleep(kLookPeriod);
  }
  co_return Unit{};
}

Task<> ClusterNode::transfer_leadership(NodeId to) {
  const Gatekeeper::Pass pass(gatekeeper_);
  if (!pass) co_return error(Errc::cancelled, "the metadata service is stopping");
  if (!is_leader() || to == cluster_.node) co_return Unit{};
  const std::optional<FirnRaftMember> member = find_member(to);
  if (to.value != 0 && (!member || !member->voter))
    co_return error(Errc::invalid_argument, "the target node is not a voter");
  std::uint64_t chosen = member ? member->id : 0;
  if (chosen == 0) {
    CO_TRY_LET(chosen, co_await await_closest_voter());
  }
  firn_raft_transfer(log().raft(), chosen);
  const auto end = std::chrono::steady_clock::now() + kHandOverPatience;
  while (is_leader()) {
    if (std::chrono::steady_clock::now() > end) co_return error(Errc::request_timeout, "leadership transfer timed out");
    co_await async_sleep(kLookPeriod);
  }
  co_return Unit{};
}

void ClusterNode::send(NodeId to, char kind, std::initializer_list<std::uint64_t> numbers) {
  std::string payload;
  for (const std::uint64_t number : numbers) append_little(payload, number);
  send(to, kind, payload);
}

void ClusterNode::send(NodeId to, char kind, std::string_view payload) {
  if (attached_) cluster_.transport->send(to, make_message(kind, payload));
}

void ClusterNode::receive(NodeId from, std::string message) {
  const ClusterMessage parsed = parse_message(message);
  if (parsed.kind == kRaftMessage) {
    firn_raft_receive(log().raft(),
                      {reinterpret_cast<const std::uint8_t*>(parsed.payload.data()), parsed.payload.size()});
    return;
  }
  ByteReader in(parsed.payload);
  const auto member = in.little<std::uint64_t>();
  if (parsed.kind == kTime) {
    const auto said = in.little<std::uint64_t>();
    if (in.done()) time_.heard(from, static_cast<UnixMs>(said), static_cast<std::int64_t>(member));
    return;
  }
  if (in.done() && parsed.kind == kTimeAsked) return tell_time(from, member);
  if (in.done() && parsed.kind == kAppliesTimeResets) return time_.applies_resets(from);
  if (in.done() && parsed.kind == kTerm) return heard_term(from, member);
  if (in.done() && parsed.kind == kKeepLog) return log().keep(member);
  if (in.done() && parsed.kind == kJoinRequest) return asked_to_join(from, member);
  if (!in.done() || node_of(member) != from) return;
  if (parsed.kind == kSnapshotRefused) firn_raft_snapshot_refused(log().raft(), member);
}

/// The requester may not know the leader.
void ClusterNode::asked_to_join(NodeId from, std::uint64_t member) {
  if (is_leader()) {
    const std::lock_guard lock(mutex_);
    asking_.insert(member);
  } else if (node_of(member) == from && leader().value != 0) {
    send(leader(), kJoinRequest, {member});
  }
}

void ClusterNode::unreachable(NodeId to) { firn_raft_unreachable(log().raft(), to.value); }

void ClusterNode::leader_became(NodeId leader) {
  const std::string group = options_.group.value == 0 ? "" : " group " + std::to_string(options_.group.value);
  log::info("metadata{}: {}", group,
            leader.value == 0 ? "no leader" : "node " + std::to_string(leader.value) + " is the leader");
  // A snapshot that was offered to an earlier start of this process is forgotten: the leader would wait for it.
  if (leader.value != 0 && leader != cluster_.node) refuse_snapshot(leader);
  // The first command waits for it.
  if (leader.value != 0 && !time_is_known()) ask_time(log().raft_members());
  if (events_.leader_changed) events_.leader_changed(leader);
}

void ClusterNode::refuse_snapshot(NodeId leader) { send(leader, kSnapshotRefused, {log().member()}); }

void ClusterNode::on_tick() {
  const auto now = std::chrono::steady_clock::now();
  const bool second_began = now >= next_second_;  // A resting group ticks less often.
  if (second_began) next_second_ = now + std::chrono::seconds(1);
  const FirnRaftStatus standing = log().standing();
  history_ = history_of(standing.term);
  // A node of a stale recovery generation must find out before it votes or becomes leader, so send the term on every
  // tick while there is no leader.
  if (standing.leader == 0 || (standing.leads && second_began)) {
    for (const NodeId peer : cluster_.peers) tell_term(peer);
  }
  if (rejoins_) look_whether_joined();
  if (!second_began) return;
  const std::vector<FirnRaftMember> members = log().raft_members();
  const auto change = keeper_.look(standing.leads, members, standing.committed, now);
  if (change) {
    firn_raft_change(log().raft(), change->kind, change->member);
  } else if (standing.leads) {
    let_in_who_asked(now);
  }
  if (standing.leads) keep_log(members, now);
  if (standing.leads && now >= next_sweeps_) {
    next_sweeps_ = now + cluster_.sweep_period;
    later([this] { client_->resume_sweeps(); });
  }
  // A removed member receives no messages, not even about its removal.
  const bool forgotten = now - led_at_ > kForgottenAfter;
  if (standing.last == 0 || rejoins_ || forgotten) {
    for (const NodeId peer : cluster_.peers) send(peer, kJoinRequest, {log().member()});
  }
  if (standing.leader != 0) {
    // The local log was never stale: record it as the newest again.
    if (forgotten && !rejoins_) record_newest();
    led_at_ = now;
  }
  const bool needs_reset = is_too_far_ahead(replica_->time_ms(), time_.now_unix_ms());
  if (!time_is_known() || needs_reset || now >= next_time_) ask_time(members);
  let_snapshot_go();
}

/// Each member truncates its own log and may be the next leader. Sent even if no member lags, since one may fail at any
/// time.
void ClusterNode::keep_log(const std::vector<FirnRaftMember>& members, std::chrono::steady_clock::time_point now) {
  const std::uint64_t first = keeper_.first_needed(members, log().oldest_kept(), now);
  if (std::exchange(kept_from_, first) == first && now - keep_told_ < kKeepRepeat) return;
  keep_told_ = now;
  log().keep(first);
  for (const FirnRaftMember& member : members) {
    if (member.id != log().member()) send(node_of(member.id), kKeepLog, {first});
  }
}

void ClusterNode::tell_term(NodeId to) {
  const FirnRaftStatus standing = log().standing();
  if (standing.last == 0) return;  // No recovery generation yet.
  send(to, kTerm, {standing.term});
}

/// The later recovery generation wins, however many nodes have the earlier one.
void ClusterNode::heard_term(NodeId from, std::uint64_t term) {
  const FirnRaftStatus standing = log().standing();
  if (standing.last == 0 || standing.failed) return;
  if (history_of(term) < history_of(standing.term)) return tell_term(from);
  if (history_of(term) == history_of(standing.term)) return;
  const std::string why =
      "node " + std::to_string(from.value) +
      " has been through a forced membership change or a restore, so this node's metadata is stale. This node serves "
      "no metadata and does not vote. Run `firn recover`";
  stale_ = true;
  firn_raft_give_up(log().raft(), {reinterpret_cast<const std::uint8_t*>(why.data()), why.size()});
}

void ClusterNode::look_whether_joined() {
  const std::vector<FirnRaftMember> members = log().raft_members();
  if (std::ranges::find(members, log().member(), &FirnRaftMember::id) == members.end()) return;
  rejoins_ = false;
  record_newest();
}

void ClusterNode::record_newest() {
  later([this] {
    const Result<> recorded = set_->outrank(clock_.now_unix_ms());
    if (!recorded) log::error("metadata: {}", recorded.error().detail);
    look_for_members();
  });
}

void ClusterNode::let_in_who_asked(std::chrono::steady_clock::time_point now) {
  std::set<std::uint64_t> asking;
  {
    const std::lock_guard lock(mutex_);
    asking.swap(asking_);
  }
  for (const std::uint64_t member : asking) {
    const auto change = keeper_.admit(log().raft_members(), member, now);
    if (change) firn_raft_change(log().raft(), change->kind, change->member);
  }
}

}  // namespace firn::metadata
