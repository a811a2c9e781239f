#pragma once

#include <chrono>
#include <limits>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "context.h"
#include "firn/base/gate.h"
#include "firn/jobs/job.h"
#include "records.h"
#include "run_control.h"
#include "table_run.h"

namespace firn::iceberg {

/// Claims work for this node while it has a free job slot, and keeps its claims alive.
///
/// Threads: io thread 0. An idle pass is one read of each metadata group.
class Dispatcher {
 public:
  explicit Dispatcher(SchedulerContext& context);

  Task<jobs::Outcome> pass();
  /// Waits for the running jobs.
  boost::asio::awaitable<void> close() { return gate_.close(); }

 private:
  using TimePoint = std::chrono::steady_clock::time_point;

  struct Running {
    std::shared_ptr<TableRun> run;  // Shared, because a run may end while its heartbeat is being written.
    TimePoint last_heartbeat;
  };
  /// A claim as this node last read it.
  struct Seen {
    BucketId scope;
    Claim claim;
    metadata::Revision revision = metadata::kAbsent, heartbeat = metadata::kAbsent;
    TimePoint unchanged_since;
  };
  /// Work that a node could claim.
  struct Candidate {
    UnixMs due_ms = 0;
    BucketId scope;
    std::string table;
    std::string request_id;
    std::optional<JobRequest> request;
    Changes consumed;  // Removes the entries that made it due.

    const std::string& claim_key() const { return request ? request->claim_key(request_id) : table; }
  };
  /// Where the listings of one group begin. They skip the keys that were removed before, which are slow to step over.
  struct Cursors {
    UnixMs requests_ms = 0, queue_ms = 0, timers_ms = 0;
    TimePoint next_reset;
  };
  struct Work {
    std::map<std::string, Seen> claims;
    std::vector<Candidate> requests, automatic, offers;
    UnixMs next_due_ms = std::numeric_limits<UnixMs>::max();
  };

  Task<> read_group(metadata::GroupId group, Work& work);
  Result<> note_claims(BucketId scope, const std::vector<metadata::Entry>& heartbeats, Work& work) const;
  static Result<> note_requests(BucketId scope, const std::vector<metadata::Entry>& requests, Work& work);
  void note_due(BucketId scope, const std::vector<metadata::Entry>& entries, bool timers, Work& work) const;
  static void note_offers(BucketId scope, const std::vector<metadata::Entry>& offers, Work& work);
  std::string free_slot() const;
  bool is_abandoned(const std::string& key, const Seen& seen) const;
  bool is_claimable(const std::string& key) const;
  bool has_slot(bool dry_run) const;
  void make_room(const Candidate& request);
  Task<> serve_requests(const std::vector<Candidate>& requests);
  Task<> serve_automatic(Work& work);
  Task<> serve_offers(std::vector<Candidate>& offers);
  Task<> claim(const Candidate& candidate);
  boost::asio::awaitable<void> carry_out(std::shared_ptr<TableRun> run, Gate::Pass pass);
  Task<> send_heartbeats();

  SchedulerContext& context_;
  CpuBudget budget_;
  JobSlots slots_;
  Gate gate_;
  std::map<std::string, Running> running_;  // By claim key.
  std::map<std::string, Seen> claims_;
  std::vector<Cursors> cursors_;     // By metadata group.
  std::set<std::string> attempted_;  // The claim keys that this pass has tried to write.
  std::size_t started_ = 0;          // By this pass.
  bool others_wait_ = false;
};

}  // namespace firn::iceberg
