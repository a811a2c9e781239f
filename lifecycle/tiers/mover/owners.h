#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "firn/metadata/tiers.h"
#include "firn/tiers/remote_tiers.h"

/// Owner marks: two stores that descend from the same drives notice each other through their tier.
/// docs/internals/formats/deletion-pause.md has the protocol. The records are stored by position: append only.
namespace firn::tiers {

struct Services;

struct Sharing {
  UnixMs noticed_ms = 0;  ///< When another store's mark was found. 0 again after a recovery.
  UnixMs claimed_ms = 0;  ///< The time of the last recovery. 1: the tier has had marks from the start. 0: neither.
};

/// The part of `firn tier recover` that needs no new shard epoch.
struct ClaimRequest {
  bool running = false;
  bool scans = false;  ///< No group needed a recovery, so this request looks for lost versions itself.
  metadata::RecoveryReport report = {};
};

struct Ownership {
  Sharing sharing;
  ClaimRequest claim;

  /// The metadata may not know all objects that are in use.
  bool needs_recovery() const { return sharing.noticed_ms != 0 || !claim.report.failure.empty(); }
  bool in_doubt() const { return needs_recovery() || claim.running; }
};

Task<Ownership> load_ownership(metadata::Client& client, std::string tier);
/// For a tier that has no objects yet.
Task<> begin_ownership(metadata::Client& client, const std::string& tier);
Task<> store_claim(metadata::Client& client, const std::string& tier, const ClaimRequest& claim);

/// This node's marks in all tiers.
///
/// Threads: io thread 0, except `visit`.
class Owners {
 public:
  enum class Action : std::uint8_t {
    check,   ///< Looks for the marks of other stores.
    renew,   ///< First replaces this node's mark, which no earlier state of the metadata then knows.
    remove,  ///< Renews before a deletion, unless the store rejects the mark: a full tier must be able to shrink.
    sweep,   ///< Renews after orphans were found. Release 0.2.0 writes no marks, so in its tiers they count as one.
    claim,   ///< Renews, and removes the marks of other stores.
  };

  /// Returns whether another store has marked the tier since the last claim. From any io thread.
  Task<bool> visit(const Services& services, std::string tier, Action action);
  /// Since this process started.
  bool has_renewed(const std::string& tier) { return tiers_[tier].renewed; }

 private:
  struct Local {
    bool busy = false, renewed = false;
    bool unconfirmed = false;  ///< The newest mark is recorded, but its PUT has failed.
    UnixMs since_ms = 0;       ///< The first visit.
  };
  class Visit;

  Task<bool> visit_in_turn(const Services& services, std::string tier, Action action);

  std::map<std::string, Local> tiers_;
};

}  // namespace firn::tiers
