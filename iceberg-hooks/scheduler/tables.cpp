#include "tables.h"

#include <fmt/format.h>

#include <algorithm>
#include <functional>
#include <utility>

#include "drops.h"
#include "firn/iceberg/catalog.h"
#include "firn/iceberg/row_retention.h"
#include "firn/iceberg/s3_path.h"
#include "firn/iceberg/table_rights.h"
#include "firn/iceberg/trash_layout.h"
#include "firn/metadata/sites.h"
#include "firn/metadata/table_queue.h"
#include "records.h"

namespace firn::iceberg {
namespace {

namespace json = boost::json;

Error no_table(const std::string& name) { return client_error(Errc::no_such_table, "There is no table " + name + "."); }

/// Always fails. If the table was dropped, the message says how to reach it and its trash.
Task<FoundTable> explain_missing_table(SchedulerContext& context, const metadata::Bucket& warehouse,
                                       const metadata::TableName& table, const std::string& name) {
  CO_TRY_LET(const std::vector<Drop> drops, co_await list_drops(context.metadata, warehouse.id));
  for (const Drop& drop : drops) {
    if (drop.record.row.name != table || drop.end() <= context.now()) continue;
    co_return client_error(Errc::no_such_table,
                           fmt::format("There is no table {0}. It was dropped. Run `firn table undrop {0}` first, or "
                                       "copy the files that you need from its trash, s3://{1}/{2}",
                                       name, warehouse.name, cleanup::trash_prefix(drop.uuid())));
  }
  co_return no_table(name);
}

Error dropped() { return client_error(Errc::no_such_table, "The table has been dropped."); }

Task<metadata::Table> live_row(metadata::Client& client, BucketId bucket, metadata::TableId id) {
  const metadata::GetTableById query{bucket, id};
  auto row = co_await client.read(query);
  const bool gone = row ? row->state != metadata::TableState::live
                        : row.code() == Errc::no_such_table || row.code() == Errc::no_such_bucket;
  if (gone) co_return dropped();
  co_return row;
}

TableVersion version_of(Loaded loaded) {
  const TableMetadata& table = loaded.document->table.value();
  return {std::move(loaded.metadata_location), {loaded.document, &table}, loaded.document->text.size()};
}

std::string_view directory_of(std::string_view key) { return key.substr(0, key.rfind('/') + 1); }

/// The rights of a job's commit. A writer may replace the job's manifests before the commit reads them.
Task<> authorize_job(metadata::Client& client, const metadata::Table& row, KeyUse use) {
  if (use.table != nullptr || use.only_deny) co_return Unit{};
  if (use.action == "s3:GetObject") {
    std::vector<std::string> keys{std::string(use.key)};
    co_return co_await check_pinned(client, row.bucket, row.id, std::move(keys));
  }
  const auto previous = parse_s3_path(row.pointer.metadata_location);
  if (previous && directory_of(previous->key) == directory_of(use.key)) co_return Unit{};
  co_return client_error(Errc::unprocessable,
                         "write.metadata.path is outside the table's location, and no commit has written there.");
}

/// Bound to the table's id, so it follows a rename and never reaches another table of the same name.
class BuiltInAccess final : public TableAccess {
 public:
  BuiltInAccess(SchedulerContext& context, Caller caller, const metadata::Table& row)
      : context_(context),
        caller_(std::move(caller)),
        id_(row.id),
        name_(qualified_name(caller_.warehouse.name, row.name)),
        was_unguarded_(row.guard_off ||
                       decode_policy(row.policy).value_or(Policy{.was_unguarded = true}).was_unguarded) {}

  const std::string& name() const override { return name_; }
  bool was_unguarded() const override { return was_unguarded_; }
  std::optional<metadata::TableId> id() const override { return id_; }

  Task<TableVersion> load() override {
    CO_TRY_LET(Loaded loaded, co_await context_.catalog.load(caller_, id_));
    if (loaded.id != id_) co_return dropped();
    co_return version_of(std::move(loaded));
  }

  Task<TableVersion> commit(const json::array& requirements, const json::array& updates) override {
    CO_TRY_LET(const metadata::Table row, co_await live_row(context_.metadata, caller_.warehouse.id, id_));
    std::vector<TableCommit> commits;
    commits.push_back({.name = row.name, .requirements = &requirements, .updates = &updates, .id = id_});
    Caller limited = caller_;
    limited.authorize = std::bind_front(authorize_job, std::ref(context_.metadata), std::cref(row));
    CO_TRY_LET(std::vector<Loaded> loaded, co_await context_.catalog.commit(limited, commits));
    co_return version_of(std::move(loaded.front()));
  }

 private:
  SchedulerContext& context_;
  const Caller caller_;
  const metadata::TableId id_;
  const std::string name_;
  const bool was_unguarded_;
};

/// A remote catalog cannot check a fence, so it is checked just before each commit. The commit's own requirements
/// keep the table correct if an old attempt gets through nevertheless.
class FenceCheckingAccess final : public TableAccess {
 public:
  FenceCheckingAccess(metadata::Client& client, std::unique_ptr<TableAccess> remote, metadata::EntryFence fence,
                      BucketId bucket)
      : client_(client), remote_(std::move(remote)), fence_(std::move(fence)), bucket_(bucket) {}

  const std::string& name() const override { return remote_->name(); }
  std::optional<metadata::TableId> id() const override { return std::nullopt; }
  Task<TableVersion> load() override { return remote_->load(); }

  Task<TableVersion> commit(const json::array& requirements, const json::array& updates) override {
    CO_TRY(co_await check_fence(client_, fence_));
    // After a promotion elsewhere, the new writer may not have the files of this commit.
    CO_TRY_LET(const metadata::BucketDuties duties, co_await metadata::read_duties(client_, bucket_));
    if (!duties.writes) co_return Errc::read_only_replica;
    co_return co_await remote_->commit(requirements, updates);
  }

 private:
  metadata::Client& client_;
  const std::unique_ptr<TableAccess> remote_;
  const metadata::EntryFence fence_;
  const BucketId bucket_;
};

Task<OpenTable> open_remote(SchedulerContext& context, const TableKey& key, std::optional<metadata::EntryFence> fence) {
  CO_TRY_LET(const auto catalogs, co_await context.remotes.list());
  const auto catalog = std::ranges::find(catalogs, key.catalog_id, &RemoteCatalog::id);
  if (catalog == catalogs.end()) co_return client_error(Errc::no_such_table, "The table's catalog has been removed.");
  CO_TRY_LET(RemoteTable table, co_await context.remotes.open(catalog->name, key.name));
  OpenTable open{std::move(table.access), std::move(table.version), std::move(table.bucket), std::nullopt};
  if (fence) {
    open.access =
        std::make_unique<FenceCheckingAccess>(context.metadata, std::move(open.access), *fence, open.bucket.id);
  }
  co_return open;
}

}  // namespace

Task<TableScope> find_scope(SchedulerContext& context, const std::string& name) {
  TableScope scope;
  auto catalog = co_await context.remotes.find(name);
  if (catalog) {
    scope.catalog = *std::move(catalog);
    co_return scope;
  }
  if (catalog.code() != Errc::not_found) co_return catalog.error();
  auto bucket = co_await context.metadata.find_bucket(name);
  if (bucket.code() == Errc::no_such_bucket) {
    co_return client_error(Errc::no_such_bucket, "There is no warehouse or catalog " + name + ".");
  }
  CO_TRY_LET(scope.warehouse, std::move(bucket));
  co_return scope;
}

Task<FoundTable> find_table(SchedulerContext& context, const std::string& name) {
  CO_TRY_LET(const QualifiedName parsed, parse_qualified_name(name));
  CO_TRY_LET(const TableScope scope, co_await find_scope(context, parsed.scope));
  FoundTable found{.name = qualified_name(parsed.scope, parsed.name)};
  if (scope.catalog) {
    found.key = {.catalog_id = scope.catalog->id, .name = parsed.name};
    if (found.key.text().size() > metadata::kTableKeyBytesMax) {
      co_return client_error(Errc::invalid_argument, "The table's name is too long.");
    }
    const auto polled = co_await context.remotes.poll(parsed.scope, parsed.name);
    if (polled.code() == Errc::no_such_table) co_return no_table(name);
    co_return found;
  }
  const metadata::GetTable query{scope.warehouse.value().id, parsed.name, metadata::TableKind::table};
  auto row = co_await context.metadata.read(query);
  if (row.code() == Errc::no_such_table) {
    co_return co_await explain_missing_table(context, *scope.warehouse, parsed.name, name);
  }
  if (!row) co_return row.error();
  found.key = {.bucket = row->bucket, .id = row->id};
  found.row = *std::move(row);
  co_return found;
}

Task<OpenTable> open_table(SchedulerContext& context, const TableKey& key, std::optional<metadata::EntryFence> fence) {
  if (key.is_remote()) co_return co_await open_remote(context, key, std::move(fence));
  CO_TRY_LET(metadata::Table row, co_await live_row(context.metadata, key.bucket, key.id));
  const std::string warehouse = warehouse_of(row);
  OpenTable open;
  CO_TRY_LET(open.bucket, co_await context.metadata.find_bucket(warehouse));
  open.access = std::make_unique<BuiltInAccess>(context, Caller{.warehouse = open.bucket, .fence = fence}, row);
  open.row = std::move(row);
  CO_TRY_LET(open.version, co_await open.access->load());
  co_return open;
}

TableJob reading_job(SchedulerContext& context, const OpenTable& table, JobControl& control) {
  return {{context.runtime, context.store, control, table.bucket}, context.clock, *table.access, true};
}

const TableMetadata* metadata_or_null(const Result<OpenTable>& table) {
  return table ? table->version.metadata.get() : nullptr;
}

Task<std::string> find_obstacle(SchedulerContext& context, const OpenTable& table, bool needs_pins) {
  if (needs_pins && table.row && !table.row->fully_pinned) {
    co_return std::string(kUnpinnedObstacle);
  }
  std::string prefix(key_in(table.bucket.name, table.version.metadata->location()).value_or(""));
  if (!prefix.empty()) prefix += '/';
  CO_TRY_LET(const bool shared, co_await holds_other_format(context.store, table.bucket.id, prefix));
  co_return std::string(shared ? "The table's location also holds a Delta or Hudi table." : "");
}

Result<Policy> decode_policy(std::string_view value) {
  return value.empty() ? Result<Policy>() : metadata::decode_value<Policy>(value);
}

Task<Policy> read_policy(SchedulerContext& context, BucketId scope, std::string key) {
  CO_TRY_LET(const auto entry, co_await read_entry(context.metadata, scope, kPolicyKind, std::move(key)));
  co_return decode_policy(entry ? entry->value : std::string());
}

std::string policy_key(const TableKey& key, metadata::NamespaceName levels) {
  const std::string parent = key.is_remote() ? catalog_key(key.catalog_id) : "";
  return parent + qualified_name("", {std::move(levels), ""}).substr(1);
}

Task<PolicyLevels> read_policies_above(SchedulerContext& context, const TableKey& key,
                                       const metadata::NamespaceName& path) {
  PolicyLevels levels{.parent_kind = key.is_remote() ? "catalog" : "warehouse",
                      .is_managed_by_server = !key.is_remote() && context.options.managed,
                      .default_writer_pause = static_cast<std::uint64_t>(context.writer_pause().count() / 1000)};
  metadata::NamespaceName outer;
  CO_TRY_LET(levels.parent, co_await read_policy(context, key.bucket, policy_key(key, outer)));
  for (const std::string& level : path) {
    outer.push_back(level);
    if (policy_key(key, outer).size() > metadata::kEntryKeyBytesMax) break;
    CO_TRY_LET(levels.namespaces.emplace_back(), co_await read_policy(context, key.bucket, policy_key(key, outer)));
  }
  co_return levels;
}

Task<PolicyLevels> read_policies(SchedulerContext& context, const TableKey& key,
                                 const std::optional<metadata::Table>& row, const TableMetadata* table) {
  CO_TRY_LET(PolicyLevels levels, co_await read_policies_above(context, key, row ? row->name.levels : key.name.levels));
  if (table) levels.properties = policy_of_properties(*table);
  if (row) {
    CO_TRY_LET(levels.table, decode_policy(row->policy));
    // The policy may come from a site at a higher level.
    if (context.metadata.applied_feature_level() < kLevelOfRowRetention) set_row_retention(levels.table, std::nullopt);
    if (const auto rule = row_retention(levels.table); rule && table) {
      levels.retain_by = check_row_retention(*table, *rule).value_or("");
    }
    co_return levels;
  }
  CO_TRY_LET(levels.table, co_await read_policy(context, key.scope(), key.text()));
  if (table && !table->uuid().empty() && levels.table.table_uuid != table->uuid()) levels.table = {};
  co_return levels;
}

Task<std::string> name_of_table(SchedulerContext& context, const TableKey& key) {
  if (key.is_remote()) {
    CO_TRY_LET(const auto catalogs, co_await context.remotes.list());
    const auto catalog = std::ranges::find(catalogs, key.catalog_id, &RemoteCatalog::id);
    co_return catalog == catalogs.end() ? std::string() : qualified_name(catalog->name, key.name);
  }
  const auto row = co_await live_row(context.metadata, key.bucket, key.id);
  if (!row && row.code() != Errc::no_such_table) co_return row.error();
  co_return row ? qualified_name(warehouse_of(*row), row->name) : std::string();
}

std::string warehouse_of(const metadata::Table& row) {
  const auto path = parse_s3_path(row.pointer.metadata_location);
  return path ? std::string(path->bucket) : std::string();
}

}  // namespace firn::iceberg
