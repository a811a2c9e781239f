#pragma once

#include <cstdint>

#include "firn/base/assert.h"

namespace firn::server {

/// The progress of a node's planned stop (decision 0085).
enum class StopPhase : std::uint8_t {
  none,
  awaiting_turn,  ///< The node was asked to stop, and remains a full member.
  closing,        ///< It has claimed its turn. New extents must avoid its drives.
  leaving,        ///< It waits for the leader to mark its drives out.
};

/// A node's state as its peers see it. It serves S3 clients in all states but the first and the last.
enum class NodeState : std::uint8_t {
  inactive,  ///< It is starting, or has stopped serving without a turn.
  serving,
  awaiting_turn,
  closing,
  leaving,
  exiting,  ///< It has stopped serving, and holds the turn until its process ends.
};

inline NodeState node_state(bool is_serving, StopPhase phase) {
  switch (phase) {
    case StopPhase::none:
      return is_serving ? NodeState::serving : NodeState::inactive;
    case StopPhase::awaiting_turn:
      return is_serving ? NodeState::awaiting_turn : NodeState::inactive;
    case StopPhase::closing:
      return is_serving ? NodeState::closing : NodeState::exiting;
    case StopPhase::leaving:
      return is_serving ? NodeState::leaving : NodeState::exiting;
  }
  FIRN_ASSERT(false);
}

constexpr bool serves_clients(NodeState state) { return state != NodeState::inactive && state != NodeState::exiting; }

/// The node holds the turn to stop, so no other node should begin to.
constexpr bool is_stopping(NodeState state) {
  return state == NodeState::closing || state == NodeState::leaving || state == NodeState::exiting;
}

}  // namespace firn::server
