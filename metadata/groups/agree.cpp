#include "groups/agree.h"

#include <algorithm>
#include <cctype>
#include <map>
#include <set>
#include <utility>

#include "firn/base/try.h"
#include "query/query.h"

namespace firn::metadata {
namespace {

/// S3's limit.
constexpr std::size_t kNameBytesMax = 63;

/// The newest map. Two maps of one version differ only if group 0 kept an unacknowledged change, since the other groups
/// receive only acknowledged ones.
std::optional<MapRecord> newest_map(const std::vector<GroupMoment>& groups) {
  std::optional<MapRecord> newest;
  for (const GroupMoment& group : groups) {
    if (group.map && (!newest || group.map->version >= newest->version)) newest = group.map;
  }
  return newest;
}

/// Numbers are given out by group 0, which may have lost that it did.
std::uint64_t next_number(const std::vector<GroupMoment>& groups) {
  std::uint64_t next = 0;
  for (const GroupMoment& group : groups) {
    next = std::max(next, within_group(group.next_bucket));
    for (const Bucket& bucket : group.buckets) next = std::max(next, within_group(bucket.id.value) + 1);
  }
  return next;
}

/// An unused bucket name derived from `name`.
std::string free_name(const std::string& name, const std::set<std::string>& taken) {
  for (std::size_t number = 1;; ++number) {
    const std::string suffix = "-returned-" + std::to_string(number);
    std::string begin = name.substr(0, kNameBytesMax - suffix.size());
    while (!begin.empty() && std::isalnum(static_cast<unsigned char>(begin.back())) == 0) begin.pop_back();
    if (!taken.contains(begin + suffix)) return begin + suffix;
  }
}

/// Gives every bucket a name of its own.
class Names {
 public:
  explicit Names(const std::vector<GroupMoment>& groups) {
    for (GroupId group; group.value < groups.size(); ++group.value) {
      for (const Bucket& bucket : groups[group.value].buckets) {
        taken_.insert(bucket.name);
        if (group_of(bucket.id) == group) {
          buckets_.push_back(bucket);
        } else {
          assigned_.emplace(bucket.name, bucket.id);
        }
      }
    }
    // The newest first: it keeps its name.
    std::ranges::sort(buckets_, std::ranges::greater(), [](const Bucket& each) { return within_group(each.id.value); });
  }

  void settle(Agreed& agreed) {
    std::set<std::string> given;
    for (Bucket& bucket : buckets_) {
      if (given.insert(bucket.name).second) continue;
      std::string name = new_name(bucket);
      taken_.insert(name);
      given.insert(name);
      agreed.renamed.push_back({.before = std::exchange(bucket.name, name), .now = name});
      agreed.groups[group_of(bucket.id).value].buckets.push_back(bucket);
    }
    for (const Bucket& bucket : buckets_) {
      if (group_of(bucket.id).value == 0) continue;
      const auto assigned = assigned_.find(bucket.name);
      if (assigned == assigned_.end() || assigned->second != bucket.id) agreed.groups[0].buckets.push_back(bucket);
    }
  }

 private:
  /// Reuses a name from an earlier attempt that only group 0 recorded.
  std::string new_name(const Bucket& bucket) const {
    const auto before = std::ranges::find_if(assigned_, [&bucket](const auto& assigned) {
      return assigned.second == bucket.id && assigned.first != bucket.name;
    });
    return before != assigned_.end() ? before->first : free_name(bucket.name, taken_);
  }

  std::vector<Bucket> buckets_;
  std::map<std::string, BucketId> assigned_;  ///< As recorded in group 0.
  std::set<std::string> taken_;
};

}  // namespace

Result<GroupMoment> read_moment(const Reader& state) {
  GroupMoment moment;
  Result<MapRecord> map = query::cluster_map(state);
  if (!map && map.code() != Errc::not_found) return map.error();
  if (map) moment.map = *std::move(map);
  TRY_LET(const Progress progress, load_progress(state));
  moment.next_bucket = progress.next_bucket;
  TRY_LET(moment.buckets, query::all_buckets(state));
  return moment;
}

Agreed agree(const std::vector<GroupMoment>& groups) {
  const std::optional<MapRecord> map = newest_map(groups);
  const std::uint64_t next = next_number(groups);
  Agreed agreed;
  for (GroupId group; group.value < groups.size(); ++group.value) {
    agreed.groups.push_back({.map = map, .next_bucket = group_mark(group) | next, .buckets = {}});
  }
  Names(groups).settle(agreed);
  return agreed;
}

}  // namespace firn::metadata
