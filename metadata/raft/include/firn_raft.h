#pragma once

#include <cstddef>
#include <cstdint>

// The cluster's replicated log, a Rust library: raft-rs provides consensus, and raft-engine stores the log on the
// node's drives. The caller interprets entries, sends messages and fetches snapshots. The two sides of this ABI, this
// header and src/ffi.rs, change together.
//
// Functions that can fail return a text, to be freed by `firn_raft_free_text`, or null. Bytes are borrowed for the
// length of a call. A member's number holds its node in the lower half; the upper half changes when a node is wiped.

extern "C" {

struct FirnRaft;

struct FirnRaftBytes {
  const std::uint8_t* data;
  std::size_t size;
};

struct FirnRaftEntry {
  std::uint64_t index;
  FirnRaftBytes data;  // Empty: it changes nothing but the log.
};

// Called concurrently on the library's threads. Unless noted, a callback must not block. It may call the library. Only
// the drive callbacks run before `firn_raft_start`, and none runs after `firn_raft_stop` returns.
struct FirnRaftCallbacks {
  void* context;
  // Committed entries in order, each once. On a thread of its own; may wait.
  void (*committed)(void*, const FirnRaftEntry*, std::size_t count);
  // Replaces the state with the last fetched snapshot, and returns whether that succeeded. Called like `committed`.
  bool (*install)(void*, std::uint64_t index);
  // All writes acknowledged on any node before the request are at or below `index`.
  void (*read_ready)(void*, std::uint64_t request, std::uint64_t index);
  void (*send)(void*, std::uint64_t to, FirnRaftBytes message);
  void (*standing_changed)(void*, bool leads, std::uint64_t leader, std::uint64_t term);
  // Proposals were dropped: there is no leader, or its drives are too far behind.
  void (*dropped)(void*);
  // A member needs a snapshot. Respond with `firn_raft_offer_snapshot` or `firn_raft_withdraw_snapshot`.
  void (*snapshot_wanted)(void*);
  // The leader offers a snapshot. Fetch it, then call `firn_raft_snapshot_fetched`.
  void (*snapshot_offered)(void*, std::uint64_t from, std::uint64_t index, FirnRaftBytes name);
  void (*tick)(void*);
  // The log has failed permanently.
  void (*failed)(void*, FirnRaftBytes why);
  // The drive's copy of the log can't be relied on. Returns when that is recorded; false when it can't be.
  bool (*drive_lost)(void*, std::uint16_t drive, FirnRaftBytes why);
  // The drive has no space. Whether some was made: then the write is tried again at once.
  bool (*drive_full)(void*, std::uint16_t drive);
  // A full drive need not be waited for any longer.
  bool (*stopping)(void*);
};

struct FirnRaftDrive {
  std::uint16_t drive;
  const char* directory;
};

struct FirnRaftRecovered {
  std::uint64_t member;   // 0: there is no log.
  std::uint64_t first;    // The first entry in the log.
  std::uint64_t last;     // The last entry in the log.
  std::uint64_t pending;  // An interrupted snapshot installation, which must be finished before the start.
};

// The Raft state recorded in the log.
struct FirnRaftStandpoint {
  std::uint64_t term;
  std::uint64_t committed;  // Entries up to it are known to be; more may have been.
  std::uint64_t last;
  std::size_t voters;
};

struct FirnRaftTimes {
  std::uint64_t tick_ms;
  std::uint32_t heartbeat_ticks;
  std::uint32_t election_ticks;
};

struct FirnRaftMember {
  std::uint64_t id;
  std::uint64_t matched;  // Leader only.
  bool voter;
  bool active;             // Leader only.
  bool needs_snapshot;     // Leader only.
  std::uint64_t snapshot;  // Leader only: the last entry of the member's pending snapshot. 0: none.
};

struct FirnRaftStatus {
  std::uint64_t leader;
  std::uint64_t term;  // Its upper half is the recovery generation.
  std::uint64_t committed;
  std::uint64_t first;
  std::uint64_t last;
  bool leads;
  bool failed;
};

enum FirnRaftChange : std::uint8_t { kFirnRaftAddLearner = 0, kFirnRaftAddVoter = 1, kFirnRaftRemove = 2 };

void firn_raft_free_text(char* text);

// Recovers the log from its drives, and makes all copies the same as the newest. Drives that fail are left out: see
// `firn_raft_drives`.
char* firn_raft_open(const FirnRaftDrive* drives, std::size_t count, std::uint64_t file_bytes,
                     const FirnRaftCallbacks* callbacks, FirnRaft** out);
char* firn_raft_recovered(const FirnRaft* raft, FirnRaftRecovered* out);
// Creates a member's log: with all voters, after entry `index`; or with none, to receive everything from the leader.
// With voters, a non-zero upper half of `member` starts a new recovery generation.
char* firn_raft_begin(const FirnRaft* raft, std::uint64_t member, const std::uint64_t* voters, std::size_t count,
                      std::uint64_t index);
// Before the start: gives the log a new member id, which the cluster must admit. The entries are kept. The id is
// persisted only once admitted.
void firn_raft_renumber(const FirnRaft* raft, std::uint64_t member);
// Before the start, or instead of one. The first `room` voters are written to `voters`.
char* firn_raft_standpoint(const FirnRaft* raft, FirnRaftStandpoint* out, std::uint64_t* voters, std::size_t room);
// Replaces the start after the permanent loss of a majority. Makes this member the only one, commits all its entries,
// and appends `entry` in the same write. This begins a recovery generation that ignores messages of the previous one,
// so surviving members must rejoin as new. `seconds`: Unix time.
char* firn_raft_stand_alone(const FirnRaft* raft, std::uint64_t seconds, FirnRaftBytes entry);
// `applied`: the state has all entries up to it. `start` differs from that of all earlier starts of the member.
char* firn_raft_start(const FirnRaft* raft, const FirnRaftTimes* times, std::uint64_t applied, std::uint64_t start);

// Each entry gets its own index. Only `committed` reports the outcome.
void firn_raft_propose(const FirnRaft* raft, const FirnRaftBytes* entries, std::size_t count);
// The request may be dropped, so the caller must retry.
void firn_raft_read(const FirnRaft* raft, std::uint64_t request);
void firn_raft_receive(const FirnRaft* raft, FirnRaftBytes message);
// Stops the member from voting and leading, as after a log failure. Calls `failed` with `why`.
void firn_raft_give_up(const FirnRaft* raft, FirnRaftBytes why);
void firn_raft_unreachable(const FirnRaft* raft, std::uint32_t node);
// Leader only, and one at a time. Other requests are dropped.
void firn_raft_change(const FirnRaft* raft, std::uint8_t kind, std::uint64_t member);
void firn_raft_transfer(const FirnRaft* raft, std::uint64_t to);
// Entries up to `index` are not needed any more.
void firn_raft_compact(const FirnRaft* raft, std::uint64_t index);

void firn_raft_offer_snapshot(const FirnRaft* raft, std::uint64_t index, FirnRaftBytes name);
void firn_raft_withdraw_snapshot(const FirnRaft* raft);
void firn_raft_snapshot_fetched(const FirnRaft* raft, bool fetched);
// The member could not fetch the offered snapshot.
void firn_raft_snapshot_refused(const FirnRaft* raft, std::uint64_t member);

char* firn_raft_add_drive(const FirnRaft* raft, std::uint16_t drive, const char* directory);
void firn_raft_drop_drive(const FirnRaft* raft, std::uint16_t drive);
// How many drives have the log; the first `room` of them are written to `out`.
std::size_t firn_raft_drives(const FirnRaft* raft, std::uint16_t* out, std::size_t room);
std::size_t firn_raft_status(const FirnRaft* raft, FirnRaftStatus* status, FirnRaftMember* members, std::size_t room);

// Stops the threads. The next start delivers any committed entries that were not delivered yet.
void firn_raft_stop(const FirnRaft* raft);
void firn_raft_close(FirnRaft* raft);

}  // extern "C"
