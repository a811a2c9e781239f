#pragma once

#include <chrono>
#include <string>
#include <vector>

#include "firn/backup/service.h"
#include "firn/jobs/job.h"
#include "service/ledger.h"
#include "service/workspace.h"

namespace firn::backup {

/// The number for a new backup: above all of `backups`.
std::uint64_t next_number(const std::vector<StoredBackup>& backups);

/// The job `metadata-backup`: docs/internals/decisions/0072.
///
/// Threads: io thread 0. Durability: each change of the ledger is committed before the upload that depends on it.
class Schedule {
 public:
  Schedule(Workspace& workspace, Location target, const Settings& settings);

  const Location& target() const { return target_; }
  jobs::Job job();
  Task<Status> status();

 private:
  /// The state of one step.
  struct Pass {
    jobs::Run& run;
    std::shared_ptr<Store> store;
    std::string stored;  ///< The entry as it was last read or written.
    Ledger ledger;
    std::vector<StoredFile> files = {};  ///< At the target, as of the last survey.
  };

  Task<std::string> read_entry();
  Ledger current_ledger(const std::string& stored) const;
  std::chrono::milliseconds age_of(const Name& backup) const;
  bool is_due(const Ledger& ledger) const;
  bool has_work(const Ledger& ledger) const;

  Task<jobs::Outcome> step(jobs::Run& run);
  Task<> save(Pass& pass);
  Task<jobs::Outcome> work(Pass& pass);
  Task<std::vector<StoredBackup>> survey(Pass& pass);
  Task<> upload(Pass& pass, std::uint64_t number);
  Task<> finish_pending(Pass& pass, bool is_uploaded);
  Task<> prune(Pass& pass);
  Task<> end_other_holds(const Ledger& ledger, std::string failed_id = {});
  Task<> mark_released(const Ledger& ledger);

  Workspace& workspace_;
  const Location target_;
  const std::string target_identity_;
  const std::chrono::seconds interval_;
  const std::size_t keep_;
  const std::function<bool()> deletion_stops_;
  const UnixMs started_ms_;
  // The latest backup that this process began. Its age does not depend on the wall clock.
  std::string own_id_;
  std::chrono::steady_clock::time_point own_began_;
  std::string released_id_;                        ///< The latest backup that this process has marked as released.
  std::chrono::steady_clock::time_point look_at_;  ///< When to check that the last backup still exists.
};

}  // namespace firn::backup
