#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "firn/replication/summary.h"

/// The state of all replicas, as docs/sites.md describes it. A value that is not known is unset, never zero.
namespace firn::replication {

enum class ReplicaState : std::uint8_t { in_sync, behind, syncing, unknown, stalled, diverged, conflict };
inline constexpr std::array<std::string_view, 7> kStateNames{"in_sync", "behind",   "syncing", "unknown",
                                                             "stalled", "diverged", "conflict"};

struct SyncProgress {
  std::uint64_t versions = 0, bytes = 0;
  std::optional<std::uint64_t> total_versions = {}, total_bytes = {};
};

/// The changes that an unreachable replica has not confirmed to its writer. It may have applied some of them.
struct Backlog {
  std::uint64_t changes = 0;
  std::optional<std::uint64_t> bytes = {}, seconds = {};
  bool sync_pending = false;  ///< It has not confirmed the end of a sync, so it may also lack everything older.
};

struct ReplicaStatus {
  std::string site;
  ReplicaState state = ReplicaState::unknown;
  std::optional<std::uint64_t> lag_changes = {}, lag_bytes = {}, lag_seconds = {};
  std::optional<UnixMs> unknown_since_ms = {};
  std::optional<KnownLag> last_known_lag = {};  ///< For this site's replica, while the writer is unreachable.
  std::optional<Backlog> backlog = {};          ///< At the writer, while the replica is unreachable.
  std::optional<SyncProgress> sync = {};
  std::string problem = {};
  std::optional<std::uint64_t> holes = {}, resyncs = {};
};

struct BucketStatus {
  std::string name, writer;
  std::uint64_t term = 0;  ///< 0: not bound yet.
  bool maintenance_paused = false;
  std::uint64_t holes = 0;  ///< At the writer, if it is reachable.
  std::vector<ReplicaStatus> replicas = {};
};

struct MemberStatus {
  Member member;
  bool reachable = false;  ///< It responds, and accepts this site.
  std::optional<UnixMs> last_contact_ms = {};
  std::string problem = {};
};

/// A bucket of this site that no other site follows.
struct LocalBucket {
  std::string name, reason;
  bool returned = false;
};

struct SiteStatus {
  std::string site, home;
  bool removed = false;
  UnixMs now_ms = 0;
  std::vector<MemberStatus> sites;  ///< Including this one.
  std::vector<BucketStatus> buckets;
  std::vector<LocalBucket> not_replicated;
};

/// Asks all sites now. An unreachable one delays the result by the timeout of a call.
Task<SiteStatus> read_status(const Services& services, const Membership& membership);

}  // namespace firn::replication
