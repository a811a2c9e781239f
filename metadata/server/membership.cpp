#include "server/membership.h"

#include <algorithm>

#include "firn/metadata/node.h"

namespace firn::metadata {
namespace {

/// A learner at most this far behind counts as caught up: it will have the rest before it must vote.
constexpr std::uint64_t kCloseEntries = 1'000;
/// A member that is silent for this long counts as down.
constexpr std::chrono::seconds kAbsentAfter{10};
/// Longer than a leader needs to notice, and much shorter than clients wait.
constexpr std::chrono::seconds kGoneAfter{3};
/// Long enough to repair a node. After that it gets a snapshot.
constexpr std::chrono::hours kWaitedFor{1};

}  // namespace

std::optional<MembershipKeeper::Change> MembershipKeeper::look(bool leads, const std::vector<FirnRaftMember>& members,
                                                               std::uint64_t committed, Clock::time_point now) {
  if (!leads) {
    heard_.clear();
    return std::nullopt;
  }
  std::size_t voters = 0;
  const FirnRaftMember* follower = nullptr;
  const FirnRaftMember* lost = nullptr;
  for (const FirnRaftMember& member : members) {
    // A new leader gives every member the full timeout.
    auto [heard, first] = heard_.try_emplace(member.id, now);
    if (member.active) heard->second = now;
    if (member.voter) {
      ++voters;
      if (now - heard->second > options_.voter_lost_after) lost = &member;
    } else if (member.active && !member.needs_snapshot && member.matched + kCloseEntries >= committed) {
      follower = &member;
    }
  }
  if (follower == nullptr) return std::nullopt;
  const std::size_t wanted = std::min(options_.voters_max, Node::ClusterOptions::voters_of(members.size()));
  if (voters < wanted) return Change{kFirnRaftAddVoter, follower->id};
  if (lost != nullptr) return Change{kFirnRaftAddLearner, lost->id};
  return std::nullopt;
}

std::uint64_t MembershipKeeper::first_needed(const std::vector<FirnRaftMember>& members, RaftLog::Oldest oldest,
                                             Clock::time_point now) const {
  std::uint64_t first = UINT64_MAX;
  for (const FirnRaftMember& member : members) {
    const auto heard = heard_.find(member.id);
    const Clock::duration silence = heard == heard_.end() ? Clock::duration{} : now - heard->second;
    if (silence > kWaitedFor) continue;
    const std::uint64_t lacks = std::max(member.matched, member.snapshot) + 1;
    first = std::min(first, std::max(lacks, silence > kAbsentAfter ? oldest.for_absent : oldest.for_present));
  }
  return first;
}

std::optional<MembershipKeeper::Change> MembershipKeeper::admit(const std::vector<FirnRaftMember>& members,
                                                                std::uint64_t member, Clock::time_point now) const {
  for (const FirnRaftMember& other : members) {
    if (other.id == member) return std::nullopt;
    if (node_of(other.id) != node_of(member)) continue;
    // The node has lost the state of its old member id, so that id is removed. But a request may be late, or come from
    // a replaced machine that was switched on again, so an active member stays.
    const auto heard = heard_.find(other.id);
    if (heard == heard_.end() || now - heard->second < kGoneAfter) return std::nullopt;
    return Change{kFirnRaftRemove, other.id};
  }
  return Change{kFirnRaftAddLearner, member};
}

}  // namespace firn::metadata
