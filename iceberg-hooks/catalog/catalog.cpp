#include "firn/iceberg/catalog.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <boost/algorithm/string/predicate.hpp>
#include <set>

#include "contention.h"
#include "documents.h"
#include "firn/base/retry.h"
#include "firn/iceberg/handover.h"
#include "firn/iceberg/json_shape.h"
#include "firn/iceberg/pins.h"
#include "firn/iceberg/purge_cause.h"
#include "firn/iceberg/scan_log.h"
#include "firn/metadata/former_names.h"
#include "firn/metadata/table_queue.h"
#include "firn/objects/store.h"
#include "location_rights.h"
#include "locations.h"
#include "outcomes.h"
#include "planner.h"
#include "publisher.h"
#include "sightings.h"
#include "turns.h"

namespace firn::iceberg {

using metadata::TableKind;
using metadata::TableName;

namespace {

constexpr int kAttemptsAtLimitMax = 4;

/// Unambiguous, because names have no control characters.
std::string queue_key(const Caller& caller, const TableName& name) {
  return fmt::format("{}\n{}\n{}", caller.warehouse.name, fmt::join(name.levels, "\x1f"), name.name);
}

}  // namespace

bool Document::is_enabled(std::string_view name, bool by_default) const {
  const auto value = property(name);
  return value ? boost::algorithm::iequals(*value, "true") : by_default;
}

bool TableCommit::creates() const {
  return kind == TableKind::table && std::ranges::any_of(*requirements, [](const json::value& requirement) {
           const json::value* type = requirement.is_object() ? find_member(requirement.get_object(), "type") : nullptr;
           return type && type->is_string() && type->get_string() == "assert-create";
         });
}

struct Catalog::State {
  State(Runtime& its_runtime, objects::Store& its_store, Pins& its_pins, std::size_t cache_bytes,
        const Clock& its_clock)
      : runtime(its_runtime),
        store(its_store),
        pins(its_pins),
        clock(its_clock),
        documents(runtime, store, cache_bytes) {}

  Planner planner(const Caller& caller) { return {runtime, store, documents, caller, clock}; }
  metadata::Client& client(const Caller& caller) { return caller.client_or(store.metadata()); }

  template <class Request>
  Task<std::vector<Loaded>> change(const Caller& caller, std::span<const Request> requests) {
    std::set<std::string> keys;  // Taken in order, so that two transactions cannot deadlock.
    for (const Request& request : requests) {
      if (keys.insert(queue_key(caller, request.name)).second) continue;
      co_return invalid("The transaction changes {} twice", display_name(request.name));
    }
    std::vector<std::unique_ptr<Turns::Turn>> held;
    for (const std::string& key : keys) {
      CO_TRY_LET(auto turn, co_await commits.take(key));
      held.push_back(std::move(turn));
    }
    Planner planning = planner(caller);
    bool maybe_applied = false;
    auto changed = co_await plan_and_publish(caller, requests, planning, maybe_applied);
    // If the release fails, the client has to stage the table again.
    if (!changed && !maybe_applied) (void)co_await planning.release_locations();
    co_return changed;
  }

  /// Repeats until no other node gets in between.
  template <class Request>
  Task<std::vector<Loaded>> plan_and_publish(const Caller& caller, std::span<const Request> requests, Planner& planning,
                                             bool& maybe_applied) {
    for (Retry retry(kSwapAttemptsMax, kConflictBackoff);;) {
      std::vector<Plan> plans;
      for (const Request& request : requests) {
        CO_TRY_LET(Plan plan, co_await planning.plan(request));
        plans.push_back(std::move(plan));
      }
      Publisher publisher(runtime, store, pins, documents, caller);
      auto published = co_await publisher.publish(plans);
      maybe_applied |= publisher.maybe_applied();
      if (published.code() != Errc::revision_mismatch) co_return published;
      CO_TRY(co_await pause_after_lost_swap(retry));
    }
  }

  template <class Request>
  Task<Loaded> change_one(const Caller& caller, const Request& request) {
    const std::span<const Request> one(&request, 1);
    CO_TRY_LET(std::vector<Loaded> changed, co_await change(caller, one));
    co_return std::move(changed.front());
  }

  /// The handler's own commit needs the table's turn, so it runs between two attempts.
  Task<std::vector<Loaded>> commit(const Caller& caller, std::span<const TableCommit> all) {
    for (Retry retry(kAttemptsAtLimitMax);;) {
      auto committed = co_await change(caller, all);
      const bool is_at_limit = !committed && exceeds_metadata_limit(committed.error());
      if (!is_at_limit || caller.is_own_job() || !limit_handler || !retry.again()) co_return committed;
      bool has_changed = false;
      for (const TableCommit& each : all) {
        if (each.kind != TableKind::table || each.creates()) continue;
        Planner planning = planner(caller);
        CO_TRY_LET(const metadata::Table row, co_await planning.find(each.kind, each.name));
        CO_TRY_LET(const bool changed, co_await limit_handler(caller.warehouse.id, row.id));
        has_changed |= changed;
        caller.expire_token();
      }
      if (!has_changed) co_return committed;
    }
  }

  Task<Loaded> load(const Caller& caller, metadata::Table row) {
    Planner planning = planner(caller);
    CO_TRY_LET(SharedDocument document, co_await planning.follow(row));
    co_return Loaded{row.id, row.version, std::move(row.pointer.metadata_location), std::move(document)};
  }

  Runtime& runtime;
  objects::Store& store;
  Pins& pins;
  const Clock& clock;
  Documents documents;
  Turns commits;
  ScanLog scans;
  LimitHandler limit_handler;
  DropHandler drop_handler;
  std::atomic<bool> stopping = false;
};

Catalog::Catalog(Runtime& runtime, objects::Store& store, Pins& pins, std::size_t cache_bytes, const Clock& clock)
    : state_(std::make_unique<State>(runtime, store, pins, cache_bytes, clock)) {
  pins.set_metadata_cache([this](const metadata::Table& row) -> std::shared_ptr<const TableMetadata> {
    const SharedDocument document = state_->documents.find(row);
    if (!document || !document->table) return nullptr;
    return {document, &*document->table};
  });
}

Catalog::~Catalog() { state_->pins.set_metadata_cache({}); }

const Clock& Catalog::clock() const { return state_->clock; }

ScanLog& Catalog::scans() { return state_->scans; }

boost::asio::awaitable<void> Catalog::observe(const Caller& caller, const Loaded& table, const Sighting& sighting) {
  const bool yields = co_await record_sighting(state_->client(caller), caller, table, sighting, clock().now_unix_ms());
  if (!yields) co_return;
  co_await yield_to_change(state_->store.metadata(), caller, table, clock(), state_->stopping);
  caller.expire_token();
}

void Catalog::begin_stop() { state_->stopping = true; }

void Catalog::set_drop_handler(DropHandler handler) { state_->drop_handler = std::move(handler); }

void Catalog::set_limit_handler(LimitHandler handler) { state_->limit_handler = std::move(handler); }

Task<metadata::Table> Catalog::find(const Caller& caller, TableKind kind, const TableName& name) {
  Planner planning = state_->planner(caller);
  co_return co_await planning.find(kind, name);
}

Task<Loaded> Catalog::load(const Caller& caller, TableKind kind, const TableName& name) {
  CO_TRY_LET(metadata::Table row, co_await find(caller, kind, name));
  co_return co_await state_->load(caller, std::move(row));
}

Task<Loaded> Catalog::load(const Caller& caller, metadata::TableId id) {
  const metadata::GetTableById query{caller.warehouse.id, id};
  CO_TRY_LET(metadata::Table row, co_await state_->client(caller).read(query));
  if (row.state != metadata::TableState::live) co_return missing(row.kind, row.name);
  co_return co_await state_->load(caller, std::move(row));
}

Task<Loaded> Catalog::create(const Caller& caller, const TableCreation& creation) {
  if (!creation.staged) co_return co_await state_->change_one(caller, creation);
  Planner planning = state_->planner(caller);
  CO_TRY_LET(Plan plan, co_await planning.plan(creation));
  co_return Loaded{.document = std::move(plan.after)};
}

Task<bool> Catalog::check_staged(const Caller& caller, const TableName& name, std::string uuid, std::string location) {
  LocationRights::Claim claim{.name = name, .uuid = std::move(uuid)};
  CO_TRY_LET(claim.prefix, key_prefix(caller.warehouse.name, location));
  LocationRights rights(state_->store, caller);
  co_return co_await rights.check_reserved(claim);
}

Task<Loaded> Catalog::register_table(const Caller& caller, const TableRegistration& registration) {
  CO_TRY_LET(Loaded loaded, co_await state_->change_one(caller, registration));
  // The table is registered either way. The job `table-pins` retries and logs a failure.
  if (loaded.document->table) (void)co_await state_->pins.pin_registered(caller.warehouse.id, loaded.id);
  caller.expire_token();
  co_return loaded;
}

Task<std::vector<Loaded>> Catalog::commit(const Caller& caller, const std::vector<TableCommit>& commits) {
  if (commits.empty() || commits.size() > metadata::kTableChangesMax) {
    co_return invalid("A transaction must change 1 to {} tables", metadata::kTableChangesMax);
  }
  const std::span<const TableCommit> all(commits);
  auto result = co_await state_->commit(caller, all);
  for (std::size_t i = 0; i < commits.size() && result.code() == Errc::commit_conflict; ++i) {
    auto refused = sighting_of_commit(commits[i]);
    if (!refused || caller.is_own_job()) continue;
    refused->kind = refused->kind == Sighting::Kind::change ? Sighting::Kind::attempt : Sighting::Kind::other_commit;
    const auto current = co_await load(caller, commits[i].kind, commits[i].name);
    if (current) co_await observe(caller, *current, *refused);
  }
  CO_TRY_LET(std::vector<Loaded> committed, std::move(result));
  for (std::size_t i = 0; i < commits.size() && !caller.is_own_job(); ++i) {
    const auto sighting = sighting_of_commit(commits[i]);
    if (!sighting) continue;
    // The commit has happened, so a failure from here on only leaves the writer behind the job. This node has
    // applied it, and with it all earlier changes of the group, so the reads need no new barrier.
    co_await observe(caller, committed[i], *sighting);
    if (sighting->kind == Sighting::Kind::other_commit) continue;
    const auto offered = co_await offer_handover(state_->store.metadata(), caller.warehouse.id, committed[i].id,
                                                 sighting->kind == Sighting::Kind::change, caller.token());
    if (!offered || !*offered) continue;
    caller.expire_token();
    auto latest = co_await load(caller, commits[i].kind, commits[i].name);
    if (latest && latest->id == committed[i].id) committed[i] = *std::move(latest);
  }
  co_return committed;
}

Task<> Catalog::rename(const Caller& caller, TableKind kind, const TableName& source, const TableName& target) {
  if (kind == TableKind::table)
    CO_TRY(co_await metadata::remember_name(state_->client(caller), caller.warehouse.id, source));
  const metadata::RenameTable command{caller.warehouse.id, kind, source, target, remembered(caller)};
  auto change = co_await state_->client(caller).execute(command);
  if (change.code() == Errc::no_such_namespace) co_return missing(target.levels);
  if (change.code() == Errc::already_exists) {
    const metadata::GetTable query{.bucket = caller.warehouse.id, .name = target};
    const auto other = co_await state_->client(caller).read(query);
    co_return client_error(Errc::already_exists,
                           fmt::format("Cannot rename {} to {}. {} already exists", display_name(source),
                                       display_name(target), kind_name(other ? other->kind : kind)));
  }
  const auto revision = applied(std::move(change));
  if (!revision) co_return naming(revision.error(), source);
  if (kind != TableKind::table || source.levels == target.levels) co_return Unit{};
  // The new namespace may have another policy. After a failure, it applies from the table's next check.
  if (const auto row = co_await find(caller, kind, target)) {
    metadata::QueueTables check{metadata::group_scope(metadata::group_of(row->bucket))};
    check.tables.push_back(metadata::table_key(row->bucket, row->id));
    (void)co_await state_->client(caller).execute(std::move(check));
  }
  co_return Unit{};
}

Task<> Catalog::drop(const Caller& caller, TableKind kind, const TableName& name, bool purge) {
  CO_TRY_LET(const auto turn, co_await state_->commits.take(queue_key(caller, name)));
  Planner planning = state_->planner(caller);
  for (Retry retry(kSwapAttemptsMax, kConflictBackoff);;) {
    CO_TRY_LET(const metadata::Table row, co_await find(caller, kind, name));
    metadata::DropTable command{caller.warehouse.id, kind, name, false, remembered(caller), row.id, row.version};
    if (purge) {
      CO_TRY_LET(const Loaded loaded, co_await state_->load(caller, row));
      CO_TRY_LET(const std::string prefix, key_prefix(caller.warehouse.name, loaded.document->location()));
      const KeyUse deletion{.action = "s3:DeleteObject", .key = prefix, .is_prefix = true, .table = &name};
      CO_TRY(co_await caller.may(deletion));
      CO_TRY_LET(const bool shared, co_await planning.has_other_format(*loaded.document));
      command.purge = !shared && loaded.document->is_enabled("gc.enabled", true);
    }
    if (kind == TableKind::table) {
      CO_TRY(co_await metadata::remember_name(state_->client(caller), caller.warehouse.id, name));
      CO_TRY(
          co_await metadata::remember_location(state_->client(caller), row.bucket, row.pointer.location.value_or("")));
      if (state_->drop_handler) CO_TRY(co_await state_->drop_handler(row, command.purge));
      if (command.purge) CO_TRY(co_await store_purge_cause(state_->client(caller), row, caller.cause));
    }
    const auto revision = applied(co_await state_->client(caller).execute(std::move(command)));
    if (revision) co_return Unit{};
    if (revision.code() != Errc::revision_mismatch) co_return naming(revision.error(), name);
    CO_TRY(co_await pause_after_lost_swap(retry));
  }
}

}  // namespace firn::iceberg
