// Metadata goes back to a backup after each kind of cluster change, while the drives stay as they are.
#include <gtest/gtest.h>

#include <algorithm>
#include <cstdlib>
#include <cstring>
#include <map>
#include <set>

#include "apply/leap.h"
#include "cluster.h"
#include "firn/cluster/rebalance/leaving.h"
#include "firn/objects/text_body.h"
#include "firn/placement/map_lookup.h"
#include "query/query.h"
#include "world.h"

namespace firn::simulation {
namespace {

using namespace std::chrono_literals;
using boost::asio::awaitable;
using server::Reconciliation;

static_assert(server::kRecoveryStep == metadata::kLeap, "a recovery is recognised by the size of its step");

enum class Change : std::uint8_t { add_nodes, add_drives, drain, retire, replace, rebuild };

struct Plan {
  Change change;
  bool backup_during_change = false;
  bool nodes_return_late = false;  ///< Added nodes start only after the reconciliation has stopped waiting for them.
};

class RestoreRun {
 public:
  RestoreRun(Runtime& runtime, std::uint64_t seed, Plan plan)
      : plan_(plan), scenario_{.seed = seed, .moves = true}, cluster_(runtime, scenario_) {}

  awaitable<std::vector<std::string>> run() {
    co_await cluster_.begin();
    first_nodes_ = cluster_.nodes();
    co_await put("before", 60);
    auto backup = cluster_.log.state();
    co_await begin_change();
    if (plan_.backup_during_change) {
      co_await until([this] { return cluster_.outcome.moved > 0; }, "no shard moves");
      backup = cluster_.log.state();
    }
    const auto saved = bodies_;
    co_await finish_change();
    co_await put("lost", 10);
    bodies_ = saved;
    co_await restore(std::move(backup));
    co_await reconcile();
    cluster_.check();
    co_await until([this] { return is_redundant(); }, "the objects do not become fully redundant");
    co_await read_all();
    if (gone_.value != 0) co_await drain();  // The restored map still has the node.
    co_await until([this] { return cluster_.level() && is_redundant(); }, "the drives do not become even");
    // Orphans are swept only when every node has been heard.
    if (gone_.value == 0) co_await until([this] { return cluster_.clean(); }, "leftovers or orphans stay");
    cluster_.check();
    co_await read_all();
    co_await cluster_.end();
    co_return cluster_.outcome.wrong;
  }

 private:
  using Records = std::set<std::pair<DriveIndex, volume::RecordKey>>;

  Node& any() { return *cluster_.any_node(cluster_.random); }

  template <class Condition>
  awaitable<void> until(Condition done, const char* otherwise) {
    const auto end = VirtualTime::elapsed() + 30min;
    while (!done() && cluster_.outcome.wrong.empty()) {
      if (VirtualTime::elapsed() > end) cluster_.wrong(otherwise);
      co_await sleep(1s);
    }
  }

  awaitable<void> put(std::string prefix, int count) {
    for (int i = 0; i < count; ++i) {
      const std::string key = prefix + std::to_string(i);
      std::string bytes(cluster_.random.between(1'000, 20'000), '\0');
      for (char& byte : bytes) byte = static_cast<char>(cluster_.random.next());
      objects::TextBody body(bytes);
      objects::PutRequest request{.bucket = Clients::bucket(), .key = key};
      const auto stored = co_await any().store().put(std::move(request), body);
      if (stored) bodies_[key] = bytes;
    }
  }

  Task<std::string> read(std::string key) {
    Node& node = any();
    CO_TRY_LET(const auto found, co_await node.store().find_with_bodies(Clients::bucket(), key));
    CO_TRY_LET(const auto reader, node.store().read(found, {0, found.object.size_bytes}));
    std::string bytes;
    while (bytes.size() < found.object.size_bytes) {
      CO_TRY_LET(const ByteView piece, co_await reader->next());
      bytes += as_text(piece);
    }
    co_return bytes;
  }

  awaitable<void> read_all() {
    if (bodies_.size() < 50) cluster_.wrong("too few objects were written");
    for (const auto& [key, body] : bodies_) {
      const auto bytes = co_await read(key);
      if (!bytes || *bytes != body) cluster_.wrong(key + " is unreadable");
    }
  }

  awaitable<void> change_map(std::function<void(server::MapChange&)> edit) {
    const auto changed = co_await any().keeper().change(std::move(edit));
    if (!changed) cluster_.wrong("the map can't be changed");
    co_await cluster_.follow_map();
  }

  server::Leaving last_first_node() const {
    server::Leaving leaving;
    leaving.node = NodeId{first_nodes_};
    return leaving;
  }

  awaitable<void> drain() {
    const auto drained = co_await server::drain(any().keeper(), last_first_node(), false);
    if (!drained) cluster_.wrong("the node can't be drained");
  }

  awaitable<void> begin_change() {
    const NodeId node{first_nodes_};
    if (plan_.change == Change::add_nodes || plan_.change == Change::retire) {
      for (std::uint32_t i = 1; i <= (plan_.change == Change::retire ? 1 : 4); ++i) {
        const metadata::NodeRecord added{.node = NodeId{first_nodes_ + i}, .host = "added", .port = 9000};
        co_await change_map([&added](server::MapChange& change) { change.add_node(added, 2); });
      }
    }
    for (std::uint32_t i = 1; plan_.change == Change::add_drives && i <= first_nodes_; ++i) {
      co_await change_map([i](server::MapChange& change) { change.add_drive(NodeId{i}); });
    }
    if (plan_.change == Change::drain || plan_.change == Change::retire) co_await drain();
    if (plan_.change == Change::replace || plan_.change == Change::rebuild) cluster_.kill(node, true);
    if (plan_.change == Change::rebuild) gone_ = node;
    if (plan_.change == Change::replace) {
      cluster_.replace_drive(server::drives_of_node(cluster_.map(), node).front());
      co_await cluster_.start(node);
    }
  }

  awaitable<void> finish_change() {
    co_await sleep(10s);
    if (plan_.change == Change::rebuild) {
      co_await until([this] { return is_redundant(); }, "the lost node is not rebuilt");
      co_return;
    }
    co_await until([this] { return cluster_.whole() && cluster_.level() && cluster_.clean(); },
                   "the change never ends");
    if (plan_.change != Change::retire) co_return;
    Node& first = *cluster_.node(NodeId{1});
    const auto retired = co_await server::retire(first.metadata(), first.keeper(), last_first_node());
    if (!retired) cluster_.wrong("the node can't be retired");
    co_await cluster_.follow_map();
    gone_ = NodeId{first_nodes_};
  }

  awaitable<void> restore(metadata::MapState backup) {
    for (NodeId id{1}; id.value <= cluster_.nodes(); ++id.value) cluster_.kill(id, true);
    co_await sleep(1min);  // Until no message is under way.
    cluster_.log.restore(std::move(backup));
    for (NodeId id{1}; id.value <= cluster_.nodes(); ++id.value) cluster_.network.set_up(id, id != gone_);
  }

  /// Starts the nodes up to number `last` in random order.
  awaitable<void> start_nodes(std::uint32_t last) {
    for (;;) {
      auto down = cluster_.down();
      std::erase_if(down, [&](NodeId id) { return id == gone_ || id.value > last; });
      if (down.empty()) co_return;
      const NodeId id = down[cluster_.random.below(down.size())];
      co_await cluster_.start(id);
      cluster_.network.set_up(id, true);  // A start that failed leaves it down, and the others need its vote.
      co_await sleep(std::chrono::milliseconds(cluster_.random.below(4'000)));
    }
  }

  awaitable<void> reconcile() {
    const Records before = records();
    co_await start_nodes(first_nodes_);
    // Longer than every grace period, and shorter than the wait for nodes.
    co_await sleep(25s);
    const bool shards_are_away = cluster_.nodes() > first_nodes_;
    if (shards_are_away && is(Reconciliation::done)) cluster_.wrong("the reconciliation does not wait");
    co_await put("during", 10);
    if (!is(Reconciliation::done) && !std::ranges::includes(records(), before)) {
      cluster_.wrong("a record was deleted before the reconciliation was done");
    }
    if (plan_.nodes_return_late) {
      co_await until([this] { return is(Reconciliation::done); }, "the reconciliation waits for ever");
      co_await sleep(2min);
    }
    if (const NodeId leader = cluster_.log.leader(); leader.value != 0) cluster_.kill(leader, true);
    for (const NodeId id : cluster_.down()) cluster_.network.set_up(id, id != gone_);
    co_await start_nodes(cluster_.nodes());
    co_await sleep(10s);
    co_await until([this] { return is(Reconciliation::done); }, "the reconciliation never ends");
  }

  bool is(Reconciliation state) const {
    const auto entry = metadata::query::find_config(cluster_.log.state(), "reconciliation");
    return entry && entry->ends_with(to_string(state));
  }

  bool is_redundant() const { return metadata::query::count_below_full_redundancy(cluster_.log.state()).value() == 0; }

  Records records() {
    Records all;
    for (const auto& place : cluster_.drives()) {
      for (const auto& key : place.drive->keys()) all.emplace(place.drive->index(), key);
    }
    return all;
  }

  const Plan plan_;
  const Scenario scenario_;
  Cluster cluster_;
  std::uint32_t first_nodes_ = 0;
  NodeId gone_;  // Never returns.
  std::map<std::string, std::string> bodies_;
};

void expect_survives(Plan plan) {
  const char* const wanted = std::getenv("FIRN_SIMULATION_RESTORE_SEEDS");
  const std::uint64_t seeds = wanted == nullptr ? 1 : std::strtoull(wanted, nullptr, 10);
  World world;
  for (std::uint64_t seed = 1; seed <= seeds; ++seed) {
    RestoreRun run(world.runtime(), seed, plan);
    EXPECT_EQ(world.run(run.run()), std::vector<std::string>{}) << "seed " << seed;
  }
}

TEST(Restore, KeepsAllObjectsAfterNodesWereAdded) { expect_survives({.change = Change::add_nodes}); }
TEST(Restore, KeepsAllObjectsAfterDrivesWereAdded) { expect_survives({.change = Change::add_drives}); }
TEST(Restore, KeepsAllObjectsAfterADrain) { expect_survives({.change = Change::drain}); }
TEST(Restore, KeepsAllObjectsAfterANodeWasRetired) { expect_survives({.change = Change::retire}); }
TEST(Restore, KeepsAllObjectsAfterADriveWasReplaced) { expect_survives({.change = Change::replace}); }
TEST(Restore, KeepsAllObjectsAfterALostNodeWasRebuilt) { expect_survives({.change = Change::rebuild}); }

TEST(Restore, KeepsAllObjectsOfABackupTakenDuringARebalance) {
  expect_survives({.change = Change::add_nodes, .backup_during_change = true});
}

TEST(Restore, KeepsAllObjectsWhenAddedNodesReturnAfterTheTimeout) {
  expect_survives({.change = Change::add_nodes, .nodes_return_late = true});
}

}  // namespace
}  // namespace firn::simulation
