#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "firn/replication/services.h"
#include "firn/replication/site_set.h"

/// Changes the writer of buckets: docs/operations/site-failover.md.
///
/// Each function returns within half a minute, and may be repeated after any interruption. An empty bucket name means
/// all buckets. Errc::site_conflict, site_unreachable, no_such_bucket and invalid_argument have a message.
namespace firn::replication {

struct Switchover {
  std::string target;
  std::string bucket;
  bool now = false;  ///< Does not wait for a small lag.
};

/// Sent between sites by position (wire.h): append only.
struct SwitchoverProgress {
  /// In the order in which they are passed. Only in `handed_over` do the buckets have no writer.
  enum class State : std::uint8_t { syncing = 0, catching_up = 1, handed_over = 2, done = 3 };
  State state = State::done;
  std::uint64_t buckets = 0, writable = 0;  ///< All that move, and those that the target writes.
  std::uint64_t lag_changes = 0, lag_bytes = 0;
  std::vector<std::string> syncing;  ///< Some of the buckets that the target has no complete copy of.
  std::uint64_t other_writers = 0;   ///< Buckets that stay with a third site.
};

/// Takes the next step, at the writer or at the target. Call it until the state is `done`.
Task<SwitchoverProgress> advance_switchover(const Services& services, Switchover request);

/// One replica that is promoted.
struct PromotedBucket {
  std::string name, writer;
  UnixMs last_change_ms = 0;  ///< By the writer's clock; 0 if unknown.
  /// Known to exist at `ahead_site`, and not here.
  std::uint64_t missing_changes = 0, missing_bytes = 0;
  std::string ahead_site;
  std::uint64_t holes = 0;
};

struct PeerContact {
  std::string name;
  bool reachable = false;
  bool is_writer = false;      ///< It wrote one of the buckets.
  bool informed = false;       ///< It has stored the new terms, and so accepts no writes for them.
  UnixMs last_contact_ms = 0;  ///< 0 if unknown.
};

struct Promotion {
  std::string site;
  std::vector<PromotedBucket> buckets;
  std::vector<std::string> syncing;  ///< Not promoted: this site has no complete copy.
  std::uint64_t already_writable = 0;
  std::vector<PeerContact> peers;
};

/// Makes this site the writer without the consent of the current one. Without `force` it only reports.
Task<Promotion> promote(const Services& services, std::string bucket, bool force);

/// Ends the pause of table maintenance that follows a promotion. Returns the buckets that were paused.
Task<std::vector<std::string>> resume_maintenance(const Services& services, std::string bucket);

}  // namespace firn::replication
