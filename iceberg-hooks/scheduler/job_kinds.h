#pragma once

#include <boost/json/object.hpp>
#include <chrono>
#include <functional>
#include <span>
#include <string_view>

#include "firn/iceberg/cleanup.h"
#include "firn/iceberg/compaction.h"
#include "firn/iceberg/row_retention.h"
#include "firn/iceberg/table_job.h"
#include "firn/iceberg/tiering.h"
#include "firn/iceberg/worker_options.h"
#include "policy.h"
#include "records.h"
#include "space_claim.h"

namespace firn::iceberg {

struct JobSettings {
  Policy policy;  ///< The effective one, with a request's options laid over it.
  CompactionMethod method = CompactionMethod::automatic;
  WorkerOptions worker;
  std::function<bool()> should_yield;
  std::function<Task<HoldRecord>()> read_holds = {};
  std::function<Task<bool>()> is_compaction_on = {};  ///< Reads the policy again.
  TieringOptions tiering;                             ///< Without the members that follow from the policy.
  TieringState* tiering_state = nullptr;
  bool automatic = true;                           ///< Whether this node runs the jobs that a policy asks for.
  bool is_at_limit = false;                        ///< As in JobRequest.
  std::optional<std::uint64_t> undo_seconds = {};  ///< As in JobRequest.
  Policy::Value uncounted_age = {};                ///< As in PolicyLevels, unless a request has a count.
  bool has_requested_limit = false;                ///< An operator's request states an age or a number of snapshots.
  LocationSighting first_seen = {};                ///< As in OrphanOptions.
  std::optional<UnixMs> orphan_wait_end = {};
  /// As in CompactionOptions.
  ShareBoard* board = nullptr;
  std::function<Task<>(Backlog)> note_backlog = {};
  std::function<Task<>(Backlog, std::chrono::milliseconds)> note_batch = {};
  std::shared_ptr<SpaceClaims> space_claims = {};  ///< Required for a compaction.
  RetentionOptions retention = {};
};

struct JobKind {
  JobId id;
  std::string_view name;  ///< In routes, JSON and metrics.
  Task<JobReport> (*run)(const TableJob&, const JobSettings&);
  Policy::Value Policy::* enabled_by = nullptr;  ///< The switch for automatic runs, if there is one.
  Policy::Value Policy::* older_than = nullptr;  ///< The setting that a request's `older_than` overrides.
  bool fills_trash = false;
  bool needs_pins = true;
};

/// In the order in which jobs that are due together run.
std::span<const JobKind> job_kinds();
const JobKind& kind_of(JobId job);

/// The result of `describe_files`, with the table's policy.
Task<boost::json::object> describe_table_files(const TableJob& job, const JobSettings& settings);

/// For an automatic run.
ExpiryOptions expiry_options(const Policy& policy, const Policy::Value& uncounted_age);

std::string_view to_string(JobOutcome outcome);
boost::json::object to_json(const JobRecord& record);

}  // namespace firn::iceberg
