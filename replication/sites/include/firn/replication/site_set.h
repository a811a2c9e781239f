#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "firn/metadata/sites.h"

/// The sites that replicate with each other. Members of these structs are stored and sent by position (wire.h).
namespace firn::replication {

inline constexpr std::size_t kMembersMax = 64;  ///< Including removed ones.
inline constexpr std::size_t kMemberBucketsMax = 1000;
inline constexpr std::size_t kCaBytesMax = 32 << 10;
/// The set is one entry, together with this site's key.
inline constexpr std::size_t kSiteSetBytesMax = metadata::kEntryValueBytesMax - 1024;

struct Member {
  Uuid id;
  std::string name, url;
  std::string ca_pem;      ///< Empty: the system's certificates.
  std::string public_key;  ///< X25519, raw. Two sites derive their shared credential from their keys.
  bool all_buckets = true;
  std::vector<std::string> buckets;    ///< Unless `all_buckets`.
  std::uint64_t bytes_per_second = 0;  ///< Limits what this site pulls. 0: no limit.
  std::uint64_t revision = 0;          ///< Where sites disagree about a member, the higher one wins.
  bool removed = false;
  /// The `revision` that last changed the bucket list. The list is merged by it, because a site that has one may change
  /// its other settings but not the list.
  std::uint64_t list_revision = 0;
  bool forwards = false;  ///< The site forwards requests for its replicas to their writers.
  /// The `revision` that last changed `forwards`. A site on release 0.4.0 drops both, and must not undo the setting.
  std::uint64_t forwards_revision = 0;

  /// Whether the site may have, and so read, a bucket of that name.
  bool takes(std::string_view bucket) const;
  metadata::SiteRef ref() const { return {.id = id, .name = name, .url = url}; }
};

/// The site that creates buckets. A higher term wins, and then a higher id.
struct Home {
  Uuid site;
  std::uint64_t term = 0;
};

struct SiteSet {
  Uuid id;
  std::vector<Member> members;  ///< Including this site and removed ones.
  Home home;

  /// Null if there is none, or it was removed.
  const Member* find(const Uuid& site) const;
  const Member* find(std::string_view name) const;
};

/// Errc::invalid_argument, with a message for the administrator.
Result<> check_site_name(std::string_view name);
Result<> check_member(const Member& member);
Result<> check_site_set(const SiteSet& set);

/// Removes the member or adds it again. The new revision outranks concurrent changes to its settings.
void set_removed(Member& member, bool removed);

/// Takes the newer members and the newer home of a valid set. The key of a known member never changes.
void merge_site_sets(SiteSet& own, const SiteSet& theirs);

/// This site's view. The private key never leaves the site.
struct Membership {
  SiteSet set;
  Uuid self;
  std::string private_key;
  metadata::Revision revision = metadata::kAbsent;
  /// Buckets created before this time stay local, unless this site is the home and a peer names them.
  UnixMs local_before_ms = 0;

  /// Also if this site was removed.
  const Member& own() const;
  /// The other members that are not removed.
  std::vector<Member> peers() const;
};

/// Nothing if this site is in no set. Cheap enough for each request.
Task<std::optional<Membership>> read_membership(metadata::Client& client);

/// The same, but Errc::site_conflict if this site is in no set.
Task<Membership> require_membership(metadata::Client& client);

/// Stores the first membership of this site. Errc::revision_mismatch if it has one.
Task<Membership> create_membership(metadata::Client& client, Membership membership);
/// Applies `change` to the stored set, again after a concurrent change. Proposes nothing if the set stays the same.
Task<Membership> change_site_set(metadata::Client& client, std::function<Result<>(SiteSet&)> change);
/// Whatever its revision: a peer's news may arrive while the site detaches.
Task<> delete_membership(metadata::Client& client);

/// Makes `site` the home under a new term. Peers learn of it from the summary. A site that takes only some buckets
/// cannot be the home: the call then changes nothing.
Task<> move_home(metadata::Client& client, Uuid site);

/// Identifies this installation, on all its nodes and before it is in a set. It is no secret.
Task<std::string> server_fingerprint(metadata::Client& client);

}  // namespace firn::replication
