#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "firn/identity/position.h"
#include "firn/replication/services.h"
#include "firn/replication/site_set.h"

/// Users, keys and policies between sites. The home manages them, and the sites that take all buckets have a copy.
namespace firn::replication {

/// The work of one node for the whole site: it shares, copies or takes over the identities.
///
/// Threads: one at a time.
class IdentityPass {
 public:
  explicit IdentityPass(const Services& services) : services_(services) {}
  /// Returns 0.
  Task<std::size_t> run(const Membership& membership);

 private:
  Task<> follow(const Membership& membership, const Member& home);

  /// A conflict is examined again after a change at this site, or after some time.
  struct Conflict {
    Error failure;
    identity::Position position;
    std::chrono::steady_clock::time_point until;
  };
  const Services& services_;
  std::optional<Conflict> conflict_;
};

/// Names the state of this site's identities. Take it after reading changes, and send it with them.
Task<std::string> identity_mark(const Services& services);
/// Returns when this site's identities are at least as new as `mark`, or are not the same as those of `source`. Copies
/// them if necessary. Errc::replica_not_ready.
Task<> require_identity(const Services& services, const Member& source, std::string mark);

/// For a site that is being added. Errc::site_conflict if it would have to give up identities of its own.
Task<> check_no_own_identities(const Services& services, const Member& invited);
Task<> expect_identities(const Services& services, const Member& inviter);

/// For a promotion: copies the newest identities among `peers`, and makes this site their manager if it is the home.
Task<> take_over_identities(const Services& services, const Membership& membership, std::vector<Member> peers);

enum class IdentityRole : std::uint8_t { none, copy, manager };
/// For a switchover. `copy` means that the peer has copied this site's identities.
Task<IdentityRole> read_identity_role(const Services& services, const Membership& membership, const Member& peer);

struct IdentityStatus {
  std::string site;
  std::string state;  ///< As in docs/sites.md.
  std::optional<std::uint64_t> lag_changes = {};
  std::vector<std::string> blocked_keys = {};
};
/// One row for each site. Asks only the sites in `reachable`.
Task<std::vector<IdentityStatus>> read_identity_status(const Services& services, const Membership& membership,
                                                       std::vector<Uuid> reachable);

/// Blocks an access key at this site alone, or ends the block.
Task<> block_key(const Services& services, std::string access_key, bool is_blocked);
/// For a site that has left its set: it keeps its identities as its own.
Task<> detach_identities(const Services& services);

}  // namespace firn::replication
