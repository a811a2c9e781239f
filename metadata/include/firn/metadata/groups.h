#pragma once

#include <cstdint>
#include <string_view>

#include "firn/base/ids.h"

namespace firn::metadata {

/// One of a cluster's metadata groups: docs/internals/decisions/0015. Group 0 is always there, and alone mostly.
using GroupId = Id<struct GroupTag, std::uint16_t>;

/// Each takes up to 64 MiB of memory, and seven threads, of every node.
inline constexpr std::uint16_t kGroupsMax = 16;

/// The ids of buckets, leases and so on encode the group that issued them. Group 0 uses ids below 2^63. Other groups
/// set the top bit, followed by 11 bits of group number and a 52-bit counter.
inline constexpr std::uint64_t kGroupMark = 1ULL << 63;
inline constexpr unsigned kGroupShift = 52;
inline constexpr std::uint64_t kGroupNumbers = 1ULL << kGroupShift;

/// The high bits shared by all ids of the group.
constexpr std::uint64_t group_mark(GroupId group) {
  return group.value == 0 ? 0 : kGroupMark | std::uint64_t{group.value} << kGroupShift;
}
constexpr GroupId group_of(std::uint64_t number) {
  if ((number & kGroupMark) == 0) return {};
  return {static_cast<std::uint16_t>((number & ~kGroupMark) >> kGroupShift)};
}
/// The number without its group's mark.
constexpr std::uint64_t within_group(std::uint64_t number) {
  return (number & kGroupMark) == 0 ? number : number & (kGroupNumbers - 1);
}

constexpr GroupId group_of(BucketId bucket) { return group_of(bucket.value); }
constexpr GroupId group_of(LeaseId lease) { return group_of(lease.value); }
constexpr GroupId group_of(const ExtentId& extent) { return group_of(extent.lease); }

/// Names the groups of which this node's copy has every write that was acknowledged before a request arrived. The
/// request may read those groups without another barrier. A retry, a job, and a read that must see later writes pass
/// an empty token.
class ReadToken {
 public:
  bool covers(GroupId group) const { return group.value < kGroupsMax && (groups_ >> group.value & 1U) != 0; }
  void add(GroupId group) { groups_ |= 1U << group.value; }

 private:
  std::uint32_t groups_ = 0;
};

/// No lease of the group is lower. Lease 0 marks inline bodies, in every group.
constexpr LeaseId first_lease(GroupId group) { return {group_mark(group) + 1}; }

/// The prefix of the configuration entries that record which leases were swept on a drive. A group that has lost
/// changes deletes them, because those leases may have orphans again.
inline constexpr std::string_view kSweptEntries = "sweep/";

/// The configuration entry with a standalone server's root credential. A restore into a cluster omits it: nodes have
/// the credential in their configuration, and all metadata is sent between them.
inline constexpr std::string_view kRootEntry = "root-credential";

}  // namespace firn::metadata
