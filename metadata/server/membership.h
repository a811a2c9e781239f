#pragma once

#include <firn_raft.h>

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "firn/base/ids.h"
#include "log/raft_log.h"

namespace firn::metadata {

/// The node in a member id. The upper half changes when the node loses its state.
inline NodeId node_of(std::uint64_t member) { return {static_cast<std::uint32_t>(member)}; }

/// The recovery generation of a term. A forced membership change or a restore starts a higher generation, which
/// excludes nodes with older metadata (decision 0013).
inline std::uint64_t history_of(std::uint64_t term) { return term >> 32; }

/// The leader's automatic membership changes: promotes caught-up learners while there are too few voters, and replaces
/// voters that stay silent.
///
/// Threads: one.
class MembershipKeeper {
 public:
  using Clock = std::chrono::steady_clock;
  struct Options {
    std::size_t voters_max = 5;
    std::chrono::milliseconds voter_lost_after{std::chrono::minutes(5)};
  };
  struct Change {
    FirnRaftChange kind;
    std::uint64_t member;
    friend bool operator==(const Change&, const Change&) = default;
  };

  explicit MembershipKeeper(Options options) : options_(options) {}

  /// Returns at most one change. The leader calls it about once a second. If `leads` is false, resets the silence
  /// timers.
  std::optional<Change> look(bool leads, const std::vector<FirnRaftMember>& members, std::uint64_t committed,
                             Clock::time_point now);

  /// The first log entry that a member still needs. Counts members seen within the last hour, but goes back no further
  /// than `oldest`. Leader only, after `look`.
  std::uint64_t first_needed(const std::vector<FirnRaftMember>& members, RaftLog::Oldest oldest,
                             Clock::time_point now) const;

  /// The next change that admits the node of `member`, so that only one is in flight at a time. Nothing if it is
  /// admitted, or if its node was just seen with another member id. Leader only, after `look`.
  std::optional<Change> admit(const std::vector<FirnRaftMember>& members, std::uint64_t member,
                              Clock::time_point now) const;

 private:
  const Options options_;
  std::map<std::uint64_t, Clock::time_point> heard_;
};

}  // namespace firn::metadata
