#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "firn/gateway/server.h"
#include "firn/replication/site_set.h"

/// The admin request `site/join`, by which a member invites another site. Members are sent by position (wire.h).
namespace firn::replication {

inline constexpr std::uint32_t kJoinVersion = 1;

struct JoinRequest {
  std::uint32_t version = 0;
  bool commit = false;  ///< Otherwise the site only makes its checks.
  SiteSet set;
  Uuid inviter;
  std::string inviter_fingerprint;
  Member invited;  ///< The invited site chooses its id and key.
};

/// A bucket of the invited site that is not free to become any bucket's replica.
struct OccupiedName {
  std::string name;
  Uuid uuid;  ///< Zero if it has no binding.
};

struct JoinResponse {
  Member member;  ///< After a commit.
  std::vector<OccupiedName> occupied;
};

/// Asks the server at the member's URL, without credentials. The error says why it is no Firn site.
Task<std::string> fetch_fingerprint(Member site);

/// Sends the request to `request.invited`.
Task<JoinResponse> send_join(const JoinRequest& request, const gateway::RootCredential& administrator);

}  // namespace firn::replication
