#pragma once

#include <boost/json/object.hpp>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "firn/replication/services.h"
#include "firn/replication/site_set.h"

/// The server side of `firn site add`, `set`, `remove` and `status`. Errors have a message for the administrator.
///
/// Threads: any io thread. Each call can be repeated after an interruption.
namespace firn::replication {

struct AddSite {
  Member site;  ///< Without id, key and revision.
  /// Empty if not given. They describe this site in its first pairing, and must not differ in later ones.
  std::string own_name, own_url, own_ca_pem;
  std::string access_key, secret_key;  ///< The other site's administrator credentials. They are not stored.
};
/// Changes neither site unless all checks have passed. Returns the membership with the new site.
Task<Membership> pair_with(const Services& services, AddSite request);

/// The other side of `pair_with`. Both messages are in the wire format.
Task<std::string> accept_pairing(const Services& services, std::string_view message);

struct SiteChanges {
  std::optional<std::string> url, ca_pem;
  std::optional<std::uint64_t> bytes_per_second;
  std::optional<std::vector<std::string>> buckets;  ///< An empty list means all buckets.
  std::optional<bool> forwards;
};
struct ChangedSite {
  Member site;
  std::string problem;  ///< Why the site does not respond under its new URL or CA, or lacks the setting.
};
Task<ChangedSite> change_member(const Services& services, std::string name, SiteChanges changes);

/// Removes another site from the set.
Task<> remove_member(const Services& services, const Membership& membership, std::string name);

struct Detach {
  std::string bucket;  ///< Empty: all buckets, and the site leaves its set.
  bool force = false;  ///< Even though the other sites are unreachable.
};
/// Makes this site's replicas ordinary buckets, and deletes those whose first sync has not finished. Returns the
/// number of buckets that it kept.
Task<std::uint64_t> detach_site(const Services& services, const Membership& membership, Detach options);

/// Asks all sites now. docs/sites.md lists the fields.
Task<boost::json::object> site_status_json(const Services& services);
/// The field `site` of the server's status, from local state alone. Empty if this site is in no set.
Task<boost::json::object> site_role_json(const Services& services);

}  // namespace firn::replication
