#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "firn/metadata/sites.h"

/// The sites that replicate with each other. Members of these structs are stored and sent by position (wire.h).
namespace firn::replication {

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

/// This site's view. The private key never leaves the site.
struct Membership {
  SiteSet set;
  Uuid self;
  std::string private_key;
  metadata::Revision revision = metadata::kAbsent;

  const Member& own() const;
  /// The other members that are not removed.
  std::vector<Member> peers() const;
};

/// Nothing if this site is in no set. Cheap enough for each request.
Task<std::optional<Membership>> read_membership(metadata::Client& client);

/// Makes `site` the home under a new term. Peers learn of it from the summary.
Task<> move_home(metadata::Client& client, Uuid site);

}  // namespace firn::replication
