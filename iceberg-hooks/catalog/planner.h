#pragma once

#include <optional>
#include <string>

#include "documents.h"
#include "firn/iceberg/catalog.h"
#include "location_rights.h"
#include "publisher.h"

namespace firn::iceberg {

/// Reads the current state of a table and works out what a request makes of it. Changes no table.
class Planner {
 public:
  Planner(Runtime& runtime, objects::Store& store, Documents& documents, const Caller& caller, const Clock& clock)
      : runtime_(runtime),
        store_(store),
        documents_(documents),
        caller_(caller),
        clock_(clock),
        locations_(store, caller) {}

  Task<Plan> plan(const TableCreation& creation);
  Task<Plan> plan(const TableRegistration& registration);
  Task<Plan> plan(const TableCommit& commit);
  /// After a request that certainly changed nothing, lets another commit complete its staged creations.
  Task<> release_locations() { return locations_.release(); }

  Task<metadata::Table> find(metadata::TableKind kind, const metadata::TableName& name);
  /// The document of `row`. If a later commit has deleted that file, `row` moves on to the current version.
  Task<SharedDocument> follow(metadata::Table& row);
  /// Whether the table's location also holds a Delta or Hudi table. Those writers need the files and delete them
  /// themselves, so such a location gets neither a guard nor a purge.
  Task<bool> has_other_format(const Document& document);

 private:
  UnixMs now() const { return clock_.now_unix_ms(); }
  metadata::Client& client() const;
  Task<std::optional<metadata::Table>> find_any(const metadata::TableName& name);
  Task<Creation> creation_values(const metadata::TableName& name);
  Task<Plan> plan_staged(const TableCommit& commit);
  Result<SharedDocument> updated(const Plan& plan, const TableCommit& commit) const;
  /// Sets `after` if the commit conflicts only with Firn's compactions, and can be repeated behind them.
  Task<> rebase(Plan& plan, const TableCommit& commit);
  /// Returns whether its location is shared.
  Task<bool> read_registered(Plan& plan);
  Result<LocationRights::Claim> claim_of(const Plan& plan) const;
  Task<> check_move(Plan& plan);
  /// Sets or removes kSharedLocationProperty.
  Task<> mark_location(Plan& plan, bool is_shared);
  /// Refuses a rollback or a fast-forward, which only the clock can date, if the clock was set back.
  Task<> check_clock(const Plan& plan);

  Runtime& runtime_;
  objects::Store& store_;
  Documents& documents_;
  const Caller& caller_;
  const Clock& clock_;
  LocationRights locations_;
};

}  // namespace firn::iceberg
