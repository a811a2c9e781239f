#pragma once

#include <memory>
#include <string>
#include <vector>

#include "clients.h"
#include "history.h"
#include "node.h"

namespace firn::simulation {

/// The parameters of a run. Everything else derives from the seed.
struct Scenario {
  std::uint64_t seed = 1;
  std::size_t clients = 3;
  std::size_t operations = 60;  ///< Per client.
  /// Called after each entry that was applied: what a broken guard would leave.
  std::function<void(metadata::MapState&)> sabotage;
  bool stops = true;         ///< Include planned stops. False reproduces seeds that predate them.
  bool moves = false;        ///< Nodes and drives are added, drained and retired, too.
  bool varied = false;       ///< Drives are of different sizes, and nodes stand in three zones.
  bool three_nodes = false;  ///< Else four or six.
  bool drives_lie = false;   ///< A sync that was answered may be lost.
  bool codings = false;      ///< The erasure coding changes.
};

struct Outcome {
  std::vector<std::string> wrong;  ///< The violated invariants. Empty if all held.
  std::uint64_t trace = 0;         ///< A hash of all events, in order.
  std::uint64_t events = 0;
  std::uint64_t entries = 0;
  std::size_t acknowledged = 0;
  std::size_t operations = 0;
  std::uint64_t faults = 0;
  std::uint64_t repaired = 0;
  std::uint64_t removed = 0;  ///< Extents, by one drive each.
  std::uint64_t moved = 0;    ///< Shards of sets, to another drive.
  std::uint64_t given_up = 0;
  std::uint64_t narrow_extents = 0;   ///< Committed in sets with the narrow coding.
  std::uint64_t grown = 0;            ///< Nodes and drives that were added, drained or retired.
  std::uint64_t recoded_extents = 0;  ///< Committed in regular sets of another coding than the first.
  double seconds = 0;                 ///< Simulated time.
};

/// Runs one cluster with its clients and faults, heals it, and checks the final state. On io thread 0 of `runtime`,
/// with virtual time on.
boost::asio::awaitable<Outcome> simulate(Runtime& runtime, Scenario scenario);

}  // namespace firn::simulation
