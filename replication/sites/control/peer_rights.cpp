#include "control/peer_rights.h"

#include <algorithm>
#include <cstdint>
#include <string>
#include <vector>

namespace firn::replication {
namespace {

/// A revision far ahead would outrank the peer's removal, or leave no room for it.
constexpr std::uint64_t kRevisionsAheadMax = 1000;

void merge_own_settings(SiteSet& own, Member member, const Member& claimed) {
  if (claimed.revision < member.revision) return;
  if (claimed.removed) {
    set_removed(member, true);
  } else {
    if (claimed.revision - member.revision > kRevisionsAheadMax) return;
    member.url = claimed.url;
    member.ca_pem = claimed.ca_pem;
    member.bytes_per_second = claimed.bytes_per_second;
    member.revision = claimed.revision;
  }
  merge_site_sets(own, {.members = {member}});
}

}  // namespace

void drop_foreign_buckets(Summary& summary, const Member& peer) {
  std::erase_if(summary.buckets, [&peer](const metadata::BoundBucket& each) { return !peer.takes(each.binding.name); });
  std::erase_if(summary.deleted, [&peer](const metadata::DeletedBucket& each) { return !peer.takes(each.name); });
  std::erase_if(summary.pending, [&peer](const std::string& name) { return !peer.takes(name); });
}

void merge_from_peer(SiteSet& own, const Uuid& peer, const SiteSet& theirs) {
  const Member* known = own.find(peer);
  if (known == nullptr || own.id != theirs.id) return;
  if (known->all_buckets) {
    merge_site_sets(own, theirs);
    return;
  }
  const auto claimed = std::ranges::find(theirs.members, peer, &Member::id);
  if (claimed != theirs.members.end()) merge_own_settings(own, *known, *claimed);
}

}  // namespace firn::replication
