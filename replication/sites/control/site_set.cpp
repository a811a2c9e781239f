// The rules of a site set. Nothing here does I/O.
#include "firn/replication/site_set.h"

#include <fmt/format.h>

#include <algorithm>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "firn/base/try.h"
#include "firn/metadata/wire.h"
#include "firn/objects/names.h"
#include "firn/outbound/url.h"

namespace firn::replication {
namespace {

constexpr std::size_t kNameBytesMax = 63;
constexpr std::size_t kUrlBytesMax = 512;
constexpr std::size_t kPublicKeyBytes = 32;
constexpr std::uint64_t kRevisionMax = std::uint64_t{1} << 62;
/// The revisions between two multiples of this are changes of settings.
constexpr std::uint64_t kRemovalStep = std::uint64_t{1} << 32;

Error invalid(std::string message) { return client_error(Errc::invalid_argument, std::move(message)); }

/// Sites that changed a member at the same time agree on the result.
bool is_newer(const Member& a, const Member& b) {
  if (a.revision != b.revision || a.removed != b.removed) {
    return std::tie(a.revision, a.removed) > std::tie(b.revision, b.removed);
  }
  return std::tie(a.name, a.url, a.ca_pem, a.bytes_per_second) > std::tie(b.name, b.url, b.ca_pem, b.bytes_per_second);
}

bool has_newer_list(const Member& a, const Member& b) {
  return std::tie(a.list_revision, a.all_buckets, a.buckets) > std::tie(b.list_revision, b.all_buckets, b.buckets);
}

Member merged(const Member& own, const Member& theirs) {
  Member member = is_newer(theirs, own) ? theirs : own;
  const Member& listed = has_newer_list(theirs, own) ? theirs : own;
  member.all_buckets = listed.all_buckets;
  member.buckets = listed.buckets;
  member.list_revision = listed.list_revision;
  std::tie(member.forwards_revision, member.forwards) =
      std::max(std::pair(own.forwards_revision, own.forwards), std::pair(theirs.forwards_revision, theirs.forwards));
  return member;
}

}  // namespace

bool Member::takes(std::string_view bucket) const {
  return !removed && (all_buckets || std::ranges::find(buckets, bucket) != buckets.end());
}

const Member* SiteSet::find(const Uuid& site) const {
  const auto found = std::ranges::find(members, site, &Member::id);
  return found == members.end() || found->removed ? nullptr : &*found;
}

const Member* SiteSet::find(std::string_view name) const {
  const auto found =
      std::ranges::find_if(members, [name](const Member& member) { return !member.removed && member.name == name; });
  return found == members.end() ? nullptr : &*found;
}

const Member& Membership::own() const {
  const auto found = std::ranges::find(set.members, self, &Member::id);
  FIRN_ASSERT(found != set.members.end());
  return *found;
}

std::vector<Member> Membership::peers() const {
  std::vector<Member> others;
  for (const Member& member : set.members) {
    if (!member.removed && member.id != self) others.push_back(member);
  }
  return others;
}

Result<> check_site_name(std::string_view name) {
  const bool valid = !name.empty() && name.size() <= kNameBytesMax && !name.starts_with('-') &&
                     name.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789-") == std::string_view::npos;
  if (valid) return {};
  return invalid("a site name has 1 to 63 lower-case letters, digits and hyphens, such as eu-west");
}

Result<> check_member(const Member& member) {
  TRY(check_site_name(member.name));
  const auto url = outbound::parse_url(member.url);
  if (!url) return invalid(fmt::format("invalid URL for site {}: {}", member.name, url.error().message));
  if (url->path != "/" || member.url.size() > kUrlBytesMax) {
    return invalid(fmt::format("the URL of site {} must be its S3 endpoint, without a path", member.name));
  }
  if (member.ca_pem.size() > kCaBytesMax) {
    return invalid(fmt::format("the CA file of site {} exceeds {} KiB", member.name, kCaBytesMax >> 10));
  }
  if (member.buckets.size() > kMemberBucketsMax) {
    return invalid(fmt::format("a site takes all buckets, or at most {} named ones", kMemberBucketsMax));
  }
  for (const std::string& bucket : member.buckets) {
    if (!objects::check_bucket_name(bucket)) return invalid("invalid bucket name: " + bucket.substr(0, kUrlBytesMax));
  }
  if (member.public_key.size() != kPublicKeyBytes || member.revision > kRevisionMax ||
      std::max(member.list_revision, member.forwards_revision) > member.revision) {
    return invalid(fmt::format("site {} has an invalid key or revision", member.name));
  }
  return {};
}

Result<> check_site_set(const SiteSet& set) {
  if (set.members.size() > kMembersMax) {
    return invalid(fmt::format("a set has at most {} sites, including removed ones", kMembersMax));
  }
  for (const Member& member : set.members) {
    TRY(check_member(member));
    if (std::ranges::count(set.members, member.id, &Member::id) != 1) return invalid("a site is listed twice");
  }
  if (std::ranges::count(set.members, set.home.site, &Member::id) != 1 || set.home.term > kRevisionMax) {
    return invalid("the set has an invalid home site");
  }
  if (metadata::wire::encode(set).size() > kSiteSetBytesMax) {
    return invalid(fmt::format("the CA files and bucket lists of all sites exceed {} KiB", kSiteSetBytesMax >> 10));
  }
  return {};
}

void set_removed(Member& member, bool removed) {
  member.removed = removed;
  member.revision = (member.revision / kRemovalStep + 1) * kRemovalStep;
  member.list_revision = member.revision;
  if (!removed) {
    member.forwards = false;
    member.forwards_revision = member.revision;
    return;
  }
  member.ca_pem.clear();
  member.buckets.clear();
}

void merge_site_sets(SiteSet& own, const SiteSet& theirs) {
  for (const Member& member : theirs.members) {
    const auto known = std::ranges::find(own.members, member.id, &Member::id);
    if (known == own.members.end()) {
      own.members.push_back(member);
    } else if (known->public_key == member.public_key) {
      *known = merged(*known, member);
    }
  }
  if (std::tie(theirs.home.term, theirs.home.site) > std::tie(own.home.term, own.home.site)) own.home = theirs.home;
}

}  // namespace firn::replication
