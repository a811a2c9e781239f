#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "firn/replication/services.h"
#include "firn/replication/site_set.h"

namespace firn::replication {

/// The state of a site, as far as the caller takes its buckets. Sites read each other's twice a second.
///
/// A removed caller receives the set, and the buckets that it once wrote, so that it can fence them.
struct Summary {
  SiteSet set;
  std::vector<metadata::BoundBucket> buckets;  ///< Writers, replicas and shadows.
  std::vector<metadata::DeletedBucket> deleted;
  UnixMs now_ms = 0;
  std::vector<std::uint64_t> digests;  ///< One for each shard of `buckets`, and a last one for `set` and `deleted`.
  std::vector<std::string> pending;    ///< Buckets that this site is about to bind, if the caller asked for them.
};

struct ReadSummary {
  static constexpr std::string_view kCall = "summary";
  using Response = Summary;
  std::vector<std::uint64_t> known;  ///< Earlier digests. Shards that still match are left out.
  bool with_pending = false;
};

/// This site's summary of all buckets.
Task<Summary> summarize(const Services& services, const Membership& membership, bool with_pending = false);

/// Errc::bad_digest unless the summary is well-formed and belongs to the set.
Result<> check_summary(const Summary& summary, const Uuid& set);

struct PeerSummary {
  Member peer;
  Result<Summary> summary;
};
/// Asks all peers at once, and waits a few seconds at most. The summaries are checked.
Task<std::vector<PeerSummary>> read_summaries(const Services& services, const Membership& membership,
                                              bool with_pending = false);

/// Binds the buckets that this site should replicate and that have no binding yet, and adds the peers' consumers.
Task<> enroll_buckets(const Services& services, const Membership& membership);

/// The last contact with a peer, as this site has stored it. The real one was at most a minute later.
struct Contact {
  struct Head {
    Uuid uuid;
    std::uint64_t sequence = 0, total_bytes = 0;
  };
  UnixMs last_ms = 0;       ///< 0: never.
  std::vector<Head> heads;  ///< The peer's heads that were beyond this site's.
  bool truncated = false;   ///< There were more such heads.
};
Task<Contact> read_contact(metadata::Client& client, Uuid peer);

struct KnownLag {
  std::uint64_t changes = 0, bytes = 0;
};
/// How far `own` is behind the head that the peer had at the last contact. The peer may have written more since.
std::optional<KnownLag> last_known_lag(const Contact& contact, const metadata::BoundBucket& own);

}  // namespace firn::replication
