#include "planner.h"

#include <algorithm>
#include <boost/json/serialize.hpp>

#include "firn/base/log.h"
#include "firn/base/try.h"
#include "firn/iceberg/json_shape.h"
#include "firn/iceberg/namespaces.h"
#include "firn/iceberg/other_formats.h"
#include "firn/iceberg/s3_path.h"
#include "firn/iceberg/shared_location.h"
#include "firn/jobs/records.h"
#include "firn/jobs/trusted_time.h"
#include "firn/objects/store.h"
#include "locations.h"
#include "offload.h"
#include "outcomes.h"
#include "rebaser.h"
#include "stale_commit.h"

namespace firn::iceberg {

using metadata::TableKind;
using metadata::TableName;

namespace {

/// Each repeat needs at least two more commits to have overtaken the read.
constexpr int kFollowsMax = 10;

template <class Metadata>
Result<SharedDocument> shared(const Documents& documents, Result<Metadata> made) {
  if (!made) return std::move(made).error();
  return documents.share(*std::move(made));
}

/// Null if nothing changed.
template <class Metadata>
Result<SharedDocument> shared(const Documents& documents, Result<std::optional<Metadata>> changed) {
  if (!changed) return std::move(changed).error();
  if (!*changed) return SharedDocument();
  return documents.share(**std::move(changed));
}

}  // namespace

metadata::Client& Planner::client() const { return caller_.client_or(store_.metadata()); }

Task<Plan> Planner::plan(const TableCreation& creation) {
  CO_TRY_LET(const auto other, co_await find_any(creation.name));
  if (other) co_return name_taken(creation.kind, other->kind, creation.name);
  CO_TRY_LET(const Creation values, co_await creation_values(creation.name));
  const auto build = [&] {
    if (creation.kind == TableKind::view) return shared(documents_, ViewMetadata::create(*creation.request, values));
    return shared(documents_, TableMetadata::create(*creation.request, values));
  };
  Plan plan{.kind = creation.kind, .name = creation.name};
  CO_TRY_LET(plan.after, co_await offload<SharedDocument>(runtime_, creation.request_bytes, build));
  CO_TRY_LET(const LocationRights::Claim claim, claim_of(plan));
  bool is_shared = false;
  if (creation.staged) {
    CO_TRY_LET(is_shared, co_await locations_.reserve(claim));
  } else if (plan.after->location() != values.location) {
    CO_TRY_LET(is_shared, co_await locations_.check_new(claim));
  }
  CO_TRY(co_await mark_location(plan, is_shared));
  co_return plan;
}

Task<Plan> Planner::plan(const TableRegistration& registration) {
  Plan plan{.kind = registration.kind,
            .name = registration.name,
            .registers = true,
            .file_location = registration.metadata_location};
  CO_TRY(co_await load_namespace(client(), caller_, plan.name.levels));
  CO_TRY_LET(plan.row, co_await find_any(plan.name));
  if (plan.row && (!registration.overwrite || plan.row->kind != plan.kind)) {
    co_return name_taken(plan.kind, plan.row->kind, plan.name);
  }
  CO_TRY_LET(const bool is_shared, co_await read_registered(plan));
  if (!plan.after->table) co_return plan;
  const KeyUse warehouse{.action = "s3:GetObject", .is_prefix = true};
  Result<> reads_all = Errc::access_denied;
  if (registration.by_administrator) reads_all = co_await caller_.may(warehouse);
  plan.checks_files = reads_all.code() == Errc::access_denied;
  // Without a guard, the caller could replace a manifest after its files were checked.
  if (!plan.checks_files) {
    CO_TRY(reads_all);
    CO_TRY_LET(plan.guard_off, co_await has_other_format(*plan.after));
  }
  if (is_shared) CO_TRY(co_await mark_location(plan, true));
  if (!plan.after->uuid().empty()) co_return plan;

  // Early format 1 has no UUID, and clients assert one in every commit.
  const auto assign = [&] {
    json::array updates;
    updates.push_back(json::object{{"action", "assign-uuid"}, {"uuid", new_uuid()}});
    return shared(documents_, plan.after->table->apply(updates, plan.file_location, now()));
  };
  CO_TRY_LET(plan.after, co_await offload<SharedDocument>(runtime_, plan.after->text.size(), assign));
  plan.file.reset();
  co_return plan;
}

Task<Plan> Planner::plan(const TableCommit& commit) {
  if (commit.creates()) co_return co_await plan_staged(commit);
  Plan plan{.kind = commit.kind, .name = commit.name};
  CO_TRY_LET(plan.row, co_await find(commit.kind, commit.name));
  CO_TRY_LET(plan.before, co_await follow(*plan.row));
  if (commit.id && *commit.id != plan.row->id) co_return missing(commit.kind, commit.name);
  const auto update = [&] { return updated(plan, commit); };
  const std::size_t json_bytes = plan.before->text.size() + commit.request_bytes;
  auto after = co_await offload<SharedDocument>(runtime_, json_bytes, update);
  if (after.code() == Errc::commit_conflict && plan.before->table && !caller_.is_own_job()) {
    // Whatever prevents it, the conflict makes the writer try again.
    if (const Result<> rebased = co_await rebase(plan, commit); rebased) co_return plan;
  }
  CO_TRY_LET(plan.after, std::move(after));
  if (plan.after) CO_TRY(co_await check_move(plan));
  if (plan.after && plan.after->table) CO_TRY(co_await check_clock(plan));
  co_return plan;
}

Task<> Planner::rebase(Plan& plan, const TableCommit& commit) {
  const std::size_t json_bytes = plan.before->text.size() + commit.request_bytes;
  using Found = std::optional<StaleCommit>;
  const auto find_stale = [&] { return find_stale_commit(*plan.before->table, commit); };
  CO_TRY_LET(const Found stale, co_await offload<Found>(runtime_, json_bytes, find_stale));
  if (!stale) co_return Errc::commit_conflict;
  Rebaser rebaser(runtime_, store_, caller_, plan);
  const Result<json::array> updates = co_await rebaser.rebase(*stale, *commit.updates);
  if (!updates) {
    log::debug("cannot rebase a commit to {}: {} {}", display_name(plan.name), updates.error().detail,
               updates.error().message);
    co_return updates.error();
  }
  TableCommit repeated = commit;
  repeated.requirements = &stale->requirements;
  repeated.updates = &*updates;
  const auto update = [&] { return updated(plan, repeated); };
  CO_TRY_LET(plan.after, co_await offload<SharedDocument>(runtime_, json_bytes, update));
  co_return co_await check_move(plan);  // A replacement can have any update.
}

Task<Plan> Planner::plan_staged(const TableCommit& commit) {
  CO_TRY(TableMetadata::check(nullptr, *commit.requirements));
  CO_TRY_LET(const auto other, co_await find_any(commit.name));
  if (other && other->kind == TableKind::view) co_return name_taken(commit.kind, other->kind, commit.name);
  if (other) {
    co_return client_error(Errc::commit_conflict,
                           fmt::format("Requirement failed: table already exists: {}", display_name(commit.name)));
  }
  CO_TRY_LET(const Creation values, co_await creation_values(commit.name));
  const auto build = [&] { return shared(documents_, TableMetadata::create_from_updates(*commit.updates, values)); };
  Plan plan{.name = commit.name};
  CO_TRY_LET(plan.after, co_await offload<SharedDocument>(runtime_, commit.request_bytes, build));
  CO_TRY_LET(const LocationRights::Claim claim, claim_of(plan));
  bool is_shared = false;
  if (plan.after->location() != values.location) {
    CO_TRY_LET(is_shared, co_await locations_.redeem(claim));
  }
  CO_TRY(co_await mark_location(plan, is_shared));
  co_return plan;
}

Result<LocationRights::Claim> Planner::claim_of(const Plan& plan) const {
  TRY_LET(std::string prefix, key_prefix(caller_.warehouse.name, plan.after->location()));
  return LocationRights::Claim{plan.name, std::move(prefix), std::string(plan.after->uuid())};
}

Task<> Planner::mark_location(Plan& plan, bool is_shared) {
  if (!plan.after->table || has_shared_location(*plan.after->table) == is_shared) co_return Unit{};
  const auto mark = [&] {
    json::object document = plan.after->table.value().complete_json();
    json::object properties = child(document, "properties");
    properties.erase(kSharedLocationProperty);
    if (is_shared) properties[kSharedLocationProperty] = "true";
    document["properties"] = std::move(properties);
    return shared(documents_, TableMetadata::parse(json::serialize(document)));
  };
  CO_TRY_LET(plan.after, co_await offload<SharedDocument>(runtime_, plan.after->text.size(), mark));
  plan.file.reset();
  co_return Unit{};
}

Task<> Planner::check_move(Plan& plan) {
  CO_TRY_LET(const LocationRights::Claim claim, claim_of(plan));
  CO_TRY_LET(const std::string previous, key_prefix(caller_.warehouse.name, plan.before->location()));
  if (claim.prefix == previous) {
    const auto &before = plan.before->table, &after = plan.after->table;
    if (!before || !after || has_shared_location(*before) == has_shared_location(*after)) co_return Unit{};
    CO_TRY_LET(const bool may_change, co_await may_give_away(caller_, previous));
    if (may_change) co_return Unit{};
    co_return client_error(Errc::access_denied,
                           fmt::format("Changing {} needs s3:PutBucketPolicy, and all S3 rights to the location",
                                       kSharedLocationProperty));
  }
  // Compaction copies the table's rows into the new location.
  const KeyUse rows{.action = "s3:GetObject", .key = previous, .is_prefix = true, .table = &plan.name};
  if (plan.after->table) CO_TRY(co_await caller_.may(rows));
  CO_TRY_LET(const bool is_shared, co_await locations_.check_new(claim));
  co_return co_await mark_location(plan, is_shared);
}

Task<> Planner::check_clock(const Plan& plan) {
  const TableMetadata& before = *plan.before->table;
  const auto head = plan.after->table->current_snapshot_id();
  if (head == before.current_snapshot_id() || !before.history().find_snapshot(head)) co_return Unit{};
  CO_TRY_LET(const auto trusted, co_await jobs::load_record<jobs::TrustedTime>(client(), jobs::kTrustedTimeRow));
  if (trusted.time_ms - now() <= jobs::kClockSetBack.count()) co_return Unit{};
  co_return invalid(
      "Cannot move main: the catalog's clock was set back by at least {} s. Correct that clock. If it is right, an "
      "administrator must run `firn deletion resume`",
      (trusted.time_ms - now()) / 1000);
}

Result<SharedDocument> Planner::updated(const Plan& plan, const TableCommit& commit) const {
  if (const auto& view = plan.before->view) {
    TRY(view->check(*commit.requirements));
    return shared(documents_, view->apply(*commit.updates, now()));
  }
  const TableMetadata& table = *plan.before->table;
  TRY(TableMetadata::check(&table, *commit.requirements));
  const std::string& own_file = plan.row->pointer.metadata_location;
  return shared(documents_, table.apply(*commit.updates, own_file, now(), caller_.is_own_job()));
}

Task<bool> Planner::read_registered(Plan& plan) {
  const auto key = key_in(caller_.warehouse.name, plan.file_location);
  if (!key || key->empty()) {
    co_return invalid("The metadata file {} is outside the warehouse s3://{}/", plan.file_location,
                      caller_.warehouse.name);
  }
  const KeyUse file{.action = "s3:GetObject", .key = *key};
  CO_TRY(co_await caller_.may(file));
  // The pin names the version found first, so an overwrite during the read fails the registration.
  const auto found = co_await client().find_object(caller_.warehouse.id, *key, false);
  if (found.code() == Errc::no_such_key) co_return invalid("The metadata file does not exist: {}", plan.file_location);
  if (!found) co_return found.error();
  plan.file = metadata::PinnedFile{std::string(*key), found->object.order};
  CO_TRY_LET(plan.after, co_await documents_.read(caller_.warehouse.id, plan.kind, *key, caller_.token()));
  CO_TRY_LET(const std::string prefix, key_prefix(caller_.warehouse.name, plan.after->location()));
  CO_TRY_LET(const bool is_shared, co_await check_chosen(caller_, prefix));
  if (!is_shared || !plan.row || plan.row->pointer.location != prefix) co_return is_shared;
  // The table keeps a location that is already its own.
  const SharedDocument current =
      (co_await documents_.current(caller_.warehouse, *plan.row, caller_.token())).value_or(nullptr);
  co_return !current || !current->table || has_shared_location(*current->table);
}

Task<bool> Planner::has_other_format(const Document& document) {
  CO_TRY_LET(const std::string prefix, key_prefix(caller_.warehouse.name, document.location()));
  co_return co_await holds_other_format(store_, caller_.warehouse.id, prefix);
}

Task<bool> holds_other_format(objects::Store& store, BucketId bucket, const std::string& prefix) {
  for (const OtherFormat& format : kOtherFormats) {
    const metadata::ListQuery query{.bucket = bucket, .prefix = prefix + std::string(format.folder), .max_keys = 1};
    CO_TRY_LET(const metadata::ListPage page, co_await store.list(query));
    if (!page.entries.empty()) co_return true;
  }
  co_return false;
}

Task<metadata::Table> Planner::find(TableKind kind, const TableName& name) {
  CO_TRY_LET(auto row, co_await find_any(name));
  if (!row || row->kind != kind) co_return missing(kind, name);
  co_return *std::move(row);
}

Task<std::optional<metadata::Table>> Planner::find_any(const TableName& name) {
  const metadata::GetTable query{.bucket = caller_.warehouse.id, .name = name};
  auto row = co_await client().read(query);
  if (row) co_return std::optional(*std::move(row));
  if (row.code() == Errc::no_such_table) co_return std::optional<metadata::Table>();
  co_return std::move(row).error();
}

Task<SharedDocument> Planner::follow(metadata::Table& row) {
  for (int follows = 0; follows < kFollowsMax; ++follows) {
    auto document = co_await documents_.current(caller_.warehouse, row, caller_.token());
    if (document.code() != Errc::no_such_key) co_return document;
    caller_.expire_token();
    CO_TRY_LET(metadata::Table later, co_await find(row.kind, row.name));
    if (later.version == row.version) co_return document;
    row = std::move(later);
  }
  co_return client_error(Errc::slow_down, "The table changes faster than it can be read. Retry");
}

Task<Creation> Planner::creation_values(const TableName& name) {
  CO_TRY_LET(const Properties inherited, co_await load_namespace(client(), caller_, name.levels));
  const std::string stem = default_location_stem(caller_.warehouse.name, name, inherited);
  const std::string uuid = new_uuid();
  co_return Creation{uuid, stem + uuid, now()};
}

}  // namespace firn::iceberg
