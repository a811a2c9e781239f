#include "reader/restore.h"

#include <fmt/format.h>

#include <algorithm>
#include <functional>
#include <utility>
#include <vector>

#include "firn/base/refusal.h"
#include "firn/base/time_formats.h"
#include "firn/base/try.h"
#include "firn/iceberg/qualified_name.h"
#include "firn/lifecycle/rules.h"
#include "firn/metadata/delta_protection.h"
#include "firn/metadata/entry_value.h"
#include "firn/metadata/sites.h"
#include "reader/bucket_settings.h"
#include "reader/object_restorer.h"
#include "reader/table_restorer.h"
#include "reader/table_walk.h"

namespace firn::bucket_backup {
namespace {

constexpr const char* kRestoreKey = "restore";

/// The entry (bucket, kImportKind, kRestoreKey). Each run writes it again, and uses its revision as the fence. Stored
/// by member position (wire.h): append only.
struct RestoreRecord {
  std::string selection;
  UnixMs point_ms = 0;
  bool has_created_bucket = false;
  bool is_finished = false;
};

Task<RestoreRecord> read_record(metadata::Client& metadata, BucketId bucket) {
  const metadata::GetEntry query{bucket, std::string(importing::kImportKind), kRestoreKey};
  CO_TRY_LET(const auto entry, co_await metadata.read(query));
  if (!entry) co_return RestoreRecord{.is_finished = true};
  co_return metadata::decode_value<RestoreRecord>(entry->value);
}

/// Accepts NAMESPACE.TABLE, also after BUCKET/.
Result<metadata::TableName> parse_table_name(const std::string& bucket, const std::string& text) {
  const std::string scope = bucket + '/';
  TRY_LET(iceberg::QualifiedName parsed, iceberg::parse_qualified_name(text.starts_with(scope) ? text : scope + text));
  TRY(iceberg::check_name(parsed.name));
  return std::move(parsed.name);
}

class Restore {
 public:
  Restore(const RunContext& context, iceberg::Catalog& catalog)
      : context_(context),
        request_(context.request),
        store_(context.session.store),
        catalog_(catalog),
        destination_{.report = &context.report},
        objects_(context, destination_) {}

  Task<> run() {
    CO_TRY(select_table());
    CO_TRY(co_await check_prefix());
    CO_TRY(co_await check_table_name());
    CO_TRY(co_await check_no_expiry_of_protected_tables());
    CO_TRY(co_await open_bucket());
    TableRestorer tables(context_, catalog_, bucket_, is_new_bucket_);
    context_.report.state = "objects";
    if (table_ != nullptr) {
      CO_TRY(co_await restore_table(tables));
    } else {
      CO_TRY(co_await restore_objects());
      if (request_.prefix.empty()) CO_TRY(co_await restore_catalog(tables));
    }
    context_.session.report.note_conversions(context_.report);
    CO_TRY(co_await warn_of_lifecycle());
    if (record_.has_created_bucket) CO_TRY(co_await restore_table_policies(context_, destination_));
    record_.is_finished = true;
    co_return co_await write_record();
  }

 private:
  Result<> select_table() {
    if (request_.table.empty()) return {};
    TRY_LET(const metadata::TableName name, parse_table_name(request_.bucket, request_.table));
    const auto found = std::ranges::find(context_.point.tables, name, &PointTable::name);
    if (found == context_.point.tables.end()) return denial("the point has no table " + iceberg::display_name(name));
    table_ = &*found;
    if (request_.new_name.empty()) return {};
    if (table_->kind == metadata::TableKind::view) return denial("--as takes only a table, and not a view");
    TRY_LET(new_name_, parse_table_name(request_.bucket, request_.new_name));
    return {};
  }

  /// A typing error must not pass for a restore.
  Task<> check_prefix() {
    if (request_.prefix.empty()) co_return Unit{};
    IndexReader index = context_.read_index();
    index.seek(request_.prefix);
    CO_TRY_LET(const std::vector<Row> rows, co_await next_rows(index, request_.prefix));
    if (rows.empty()) co_return denial("the point has no object with this prefix");
    co_return Unit{};
  }

  Task<> check_table_name() {
    const auto bucket = co_await store_.find_bucket(request_.bucket);
    if (table_ == nullptr || bucket.code() == Errc::no_such_bucket) co_return Unit{};
    CO_TRY(bucket);
    TableRestorer tables(context_, catalog_, *bucket, false);
    const metadata::TableName& name = new_name_ ? *new_name_ : table_->name;
    CO_TRY_LET(const auto existing, co_await tables.find(name));
    if (existing && new_name_) co_return denial(fmt::format("the name {} is in use", iceberg::display_name(name)));
    if (existing && existing->pointer.metadata_location != table_->metadata_location && !request_.overwrites) {
      co_return denial("the table exists. Restore it under another name with --as, or replace it with --overwrite");
    }
    co_return Unit{};
  }

  Task<> open_bucket() {
    record_ = {.selection = selection_of(request_), .point_ms = context_.point.time_ms};
    auto found = co_await store_.find_bucket(request_.bucket);
    if (found.code() == Errc::no_such_bucket) {
      record_.has_created_bucket = true;
      CO_TRY_LET(std::vector<metadata::InitialEntry> entries, initial_settings(context_.point));
      entries.push_back({std::string(importing::kImportKind), kRestoreKey, metadata::encode_value(record_)});
      found = co_await store_.create_bucket(request_.bucket, std::string(), std::move(entries));
    }
    CO_TRY_LET(bucket_, std::move(found));
    CO_TRY(co_await metadata::check_writable(store_.metadata(), bucket_));
    CO_TRY_LET(const RestoreRecord last, co_await read_record(store_.metadata(), bucket_.id));
    const bool mixes_points =
        !last.is_finished && last.selection == record_.selection && last.point_ms != record_.point_ms;
    if (mixes_points && !request_.at_ms) {
      co_return denial(
          fmt::format("an earlier restore is unfinished. Continue it with --at {}, or take the newest "
                      "point with --at {}",
                      rfc3339(last.point_ms), rfc3339(record_.point_ms)));
    }
    record_.has_created_bucket = last.has_created_bucket && !last.is_finished;
    is_new_bucket_ = record_.has_created_bucket && last.point_ms == record_.point_ms;
    destination_.bucket = bucket_.id;
    CO_TRY(co_await write_record());
    CO_TRY_LET(const auto versioning, co_await metadata::read_versioning(store_.metadata(), bucket_.id));
    destination_.object_lock = versioning.object_lock;
    if (record_.has_created_bucket) CO_TRY(co_await restore_further_settings(context_, destination_));
    co_return Unit{};
  }

  Task<> write_record() {
    const std::string kind(importing::kImportKind);
    metadata::ChangeEntries command{.scope = bucket_.id};
    command.changes.push_back({metadata::EntryChange::Action::put, kind, kRestoreKey, metadata::encode_value(record_)});
    CO_TRY_LET(const auto revision, co_await metadata::change_entries(store_.metadata(), std::move(command)));
    destination_.fence = {bucket_.id, kind, kRestoreKey, revision};
    co_return Unit{};
  }

  Task<> restore_objects() {
    IndexReader index = context_.read_index();
    index.seek(request_.prefix);
    while (true) {
      CO_TRY_LET(std::vector<Row> rows, co_await next_rows(index, request_.prefix));
      if (rows.empty()) co_return Unit{};
      CO_TRY(co_await objects_.restore(std::move(rows)));
    }
  }

  void leave_unregistered(const PointTable& table) const {
    context_.fail("", fmt::format("the table {} is not restored, because some of its files are not. To use "
                                  "it anyway, call register_table with {}",
                                  name_of(table), table.metadata_location));
  }

  Task<> restore_catalog(TableRestorer& tables) {
    context_.report.state = "tables";
    std::vector<PointNamespace> namespaces = context_.point.namespaces;
    std::ranges::sort(namespaces, {}, &PointNamespace::levels);
    for (const PointNamespace& space : namespaces)
      CO_TRY(co_await tables.restore_namespace(space.levels, space.properties));
    IndexReader index = context_.read_index();
    for (const PointTable& table : context_.point.tables) {
      // A table may have files anywhere in the bucket, and its location may hold others.
      bool lacks_file = false;
      const RowVisitor check = std::bind_front(&Restore::find_failed, this, std::ref(lacks_file));
      const std::uint64_t failures = context_.report.failures;
      CO_TRY(co_await walk_table(context_, index, table, check));
      // A table that lacked a file at the source returns as it was, but replaces no other.
      const bool was_broken = context_.report.failures != failures;
      if (lacks_file || (was_broken && request_.overwrites)) {
        leave_unregistered(table);
        continue;
      }
      CO_TRY(co_await tables.restore(table));
      if (!was_broken) CO_TRY(co_await restore_removed_files(index, table));
    }
    co_return Unit{};
  }

  Task<> find_failed(bool& found, std::vector<Row> rows) {
    found = found || std::ranges::any_of(rows, [this](const Row& row) { return objects_.has_failed(row.key); });
    co_return Unit{};
  }

  Task<> restore_table(TableRestorer& tables) {
    const metadata::TableName& name = new_name_ ? *new_name_ : table_->name;
    IndexReader index = context_.read_index();
    const RowVisitor restore = std::bind_front(&ObjectRestorer::restore, &objects_);
    CO_TRY_LET(const bool is_whole, co_await walk_table(context_, index, *table_, restore));
    if (!is_whole || objects_.has_failed()) {
      leave_unregistered(*table_);
      co_return Unit{};
    }
    context_.report.state = "tables";
    CO_TRY(co_await tables.restore_namespaces_of(name));
    CO_TRY(co_await (new_name_ ? tables.restore_as(*table_, name) : tables.restore(*table_)));
    co_return co_await restore_removed_files(index, *table_);
  }

  /// Restored files have their original times. Until a table names them, orphan removal or a purge can take them.
  Task<> restore_removed_files(IndexReader& index, const PointTable& table) {
    if (is_new_bucket_) co_return Unit{};
    const RowVisitor restore = std::bind_front(&ObjectRestorer::restore_missing, &objects_);
    CO_TRY(co_await walk_table(context_, index, table, restore));
    co_return Unit{};
  }

  /// Delta protection spares a table's files only once its log is there, and they arrive with their original times.
  Task<> check_no_expiry_of_protected_tables() {
    const auto bucket = co_await store_.metadata().find_bucket(request_.bucket);
    if (table_ != nullptr || bucket.code() == Errc::no_such_bucket) co_return Unit{};
    if (!bucket) co_return bucket.error();
    const metadata::FindSparedFolders query{.bucket = bucket->id};
    CO_TRY_LET(const auto found, co_await metadata::find_spared_folders(store_.metadata(), query));
    CO_TRY_LET(const auto stored, co_await lifecycle::read_rules(store_.metadata(), bucket->id));
    if (!found.is_protected || !stored) co_return Unit{};
    for (const lifecycle::Rule& rule : stored->rules.rules) {
      const std::string prefix = rule.filter.prefix.value_or("");
      const bool overlaps = prefix.starts_with(request_.prefix) || request_.prefix.starts_with(prefix);
      if (!rule.enabled || !overlaps || !(rule.expiration_days || rule.expiration_date_ms)) continue;
      co_return denial("the lifecycle rule \"" + rule.id +
                       "\" could expire the files of a Delta or Hudi table before its log is restored. Disable the "
                       "rule until the restore has finished");
    }
    co_return Unit{};
  }

  Task<> warn_of_lifecycle() {
    CO_TRY_LET(const auto stored, co_await lifecycle::read_rules(store_.metadata(), bucket_.id));
    if (stored && context_.report.copied > 0 && std::ranges::any_of(stored->rules.rules, &lifecycle::Rule::enabled)) {
      context_.note(
          "Restored objects have their original times, so the bucket's lifecycle rules may expire them soon.");
    }
    co_return Unit{};
  }

  const RunContext& context_;
  const Request& request_;
  objects::Store& store_;
  iceberg::Catalog& catalog_;
  importing::Destination destination_;
  ObjectRestorer objects_;
  metadata::Bucket bucket_;
  RestoreRecord record_;
  bool is_new_bucket_ = false;  ///< It holds only what restores of this point have written.
  const PointTable* table_ = nullptr;
  std::optional<metadata::TableName> new_name_;
};

}  // namespace

std::string selection_of(const Request& request) {
  return fmt::format("{}/{}\n{}\n{}\n{}", request.target.url, request.target.bucket, request.table, request.new_name,
                     request.prefix);
}

Task<> restore_point(const RunContext& context, iceberg::Catalog& catalog) {
  Restore restore(context, catalog);
  co_return co_await restore.run();
}

}  // namespace firn::bucket_backup
