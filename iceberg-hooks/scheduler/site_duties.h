#pragma once

#include <string_view>

#include "context.h"
#include "firn/jobs/job.h"
#include "firn/metadata/sites.h"
#include "job_kinds.h"
#include "records.h"

/// The limits that a bucket's role among sites puts on the maintenance of its tables.
namespace firn::iceberg {

inline constexpr std::string_view kReplicaObstacle = "The bucket is a replica. Its writer maintains the table.";

struct TableDuties {
  BucketId bucket;
  metadata::BucketDuties duties;
  bool is_remote = false;
  bool braked = false;  ///< Deletion is paused in the whole store.

  /// Why the job must wait. Empty if it may run.
  std::string_view pause_reason(const JobKind& kind) const;
};

/// If the duties are limited, adds the entry that has the table checked again when they grow.
void await_duties(const TableDuties& limited, std::string_view table, Changes& changes);

/// Queues the waiting tables of the buckets that this site now writes, or whose maintenance was resumed.
Task<jobs::Outcome> queue_waiting_tables(SchedulerContext& context, jobs::Run& run);

}  // namespace firn::iceberg
