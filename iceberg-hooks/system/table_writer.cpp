#include "table_writer.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/json/serialize.hpp>
#include <utility>

#include "firn/base/random_bytes.h"
#include "firn/base/retry.h"
#include "firn/base/try.h"
#include "firn/gateway/bucket_access.h"
#include "firn/iceberg/catalog.h"
#include "firn/iceberg/future_times.h"
#include "firn/iceberg/json_shape.h"
#include "firn/iceberg/namespaces.h"
#include "firn/iceberg/read_object.h"
#include "firn/iceberg/table_commands.h"
#include "firn/iceberg/table_files.h"
#include "firn/iceberg/worker.h"
#include "firn/jobs/brake.h"
#include "firn/objects/store.h"
#include "row_expiry.h"
#include "snapshots.h"

namespace firn::iceberg::system {
namespace {

/// Every node commits to the audit table, and each lost attempt means that another has succeeded.
constexpr int kCommitAttemptsMax = 30;
constexpr Backoff kAppendBackoff{std::chrono::milliseconds(16), std::chrono::milliseconds(256)};

/// A commit every few seconds must not leave its history for long. The trash has its default, which keeps the files
/// that the scheduled metadata backups name. An administrator may change these.
TableCommands::Settings initial_policy() { return {{"expire_older_than", "30m"}, {"orphans_older_than", "1d"}}; }

std::string mark_property(std::string_view source) { return fmt::format("firn.mark.{}", source); }

std::string description_for_worker(const TableMetadata& table) {
  json::object description;
  for (const std::string_view name : {"format-version", "schemas", "current-schema-id", "partition-specs",
                                      "sort-orders", "default-sort-order-id", "properties"}) {
    description[name] = table.json().at(name);
  }
  return json::serialize(description);
}

std::string new_data_path(const TableMetadata& table) {
  return fmt::format("{}/data/{}.parquet", table.location(), to_string(random_uuid()));
}

std::vector<ManifestEntry> entries_of(const std::vector<DataFile>& files) {
  std::vector<ManifestEntry> entries;
  entries.reserve(files.size());
  for (const DataFile& file : files) entries.push_back({.file = file});
  return entries;
}

TableVersion table_version(Loaded loaded) {
  const TableMetadata& table = loaded.document->table.value();
  return {std::move(loaded.metadata_location), {loaded.document, &table}};
}

}  // namespace

/// One table as the worker and the file functions see it. Appends have no CPU budget: their rate is the clients'.
class TableWriter::Session final : public TableAccess, public JobControl {
 public:
  Session(const Context& context, const metadata::Bucket& warehouse, const metadata::Table& row, std::string name)
      : catalog_(context.catalog),
        caller_{.warehouse = warehouse},
        row_(row),
        name_(std::move(name)),
        job_{{context.runtime, context.store, *this, warehouse}, context.clock, *this},
        worker_(job_, context.options.worker) {}

  const TableJob& job() const { return job_; }
  Worker& worker() { return worker_; }

  const std::string& name() const override { return name_; }
  std::optional<metadata::TableId> id() const override { return row_.id; }

  Task<TableVersion> load() override {
    CO_TRY_LET(Loaded loaded, co_await catalog_.load(caller_, row_.id));
    co_return table_version(std::move(loaded));
  }

  Task<TableVersion> commit(const json::array& requirements, const json::array& updates) override {
    std::vector<TableCommit> commits;
    commits.push_back({.name = row_.name, .requirements = &requirements, .updates = &updates, .id = row_.id});
    auto loaded = co_await catalog_.commit(caller_, commits);
    if (loaded) co_return table_version(std::move(loaded->front()));
    const Errc code = loaded.error().code;
    const bool is_rejected = code == Errc::commit_conflict || code == Errc::missing_table_file ||
                             code == Errc::no_such_table || code == Errc::quota_exceeded;
    co_return is_rejected ? loaded.error() : client_error(Errc::ambiguous, describe(loaded.error()));
  }

  Task<> checkpoint() override { co_return Unit{}; }
  void charge(std::chrono::nanoseconds) override {}
  void set_progress(std::uint64_t, std::uint64_t, std::string_view) override {}

 private:
  Catalog& catalog_;
  const Caller caller_;
  const metadata::Table row_;
  const std::string name_;
  const TableJob job_;
  Worker worker_;
};

TableWriter::TableWriter(const Context& context, TableDefinition definition, std::string_view source)
    : context_(context), definition_(std::move(definition)), source_(source) {}

TableWriter::~TableWriter() = default;

Task<metadata::Table> TableWriter::find_or_create(const gateway::SystemWarehouse& warehouse) {
  const Caller caller{.warehouse = warehouse.bucket};
  TableCreation creation;
  creation.name.levels.push_back(definition_.name.name_space);
  creation.name.name = definition_.name.table;
  auto row = co_await context_.catalog.find(caller, creation.kind, creation.name);
  if (row.code() != Errc::no_such_table) co_return row;

  const Properties none;
  const Result<> made = co_await create_namespace(context_.store.metadata(), caller, creation.name.levels, none);
  if (!made && made.code() != Errc::already_exists) co_return made.error();
  const json::object request = creation_request(definition_, warehouse.token);
  creation.request = &request;
  const Result<Loaded> created = co_await context_.catalog.create(caller, creation);
  if (!created && created.code() != Errc::already_exists) co_return created.error();
  co_return co_await context_.catalog.find(caller, creation.kind, creation.name);
}

Task<> TableWriter::open() {
  const SystemTableName& name = definition_.name;
  CO_TRY_LET(const gateway::SystemWarehouse warehouse,
             co_await gateway::reserve_system_table(context_.store, name.warehouse, definition_.reserved_name));
  CO_TRY_LET(const metadata::Table row, co_await find_or_create(warehouse));
  if (!row.pointer.location || !row.pointer.location->starts_with(definition_.key_prefix(warehouse.token))) {
    co_return client_error(Errc::unprocessable, "A table that Firn did not create has this name.");
  }
  if (row.policy.empty()) {
    auto setting = context_.commands.policy(name.text(), initial_policy(), {});
    CO_TRY(co_await std::move(setting));
  }
  if (!session_ || session_->id() != row.id)
    session_ = std::make_unique<Session>(context_, warehouse.bucket, row, name.text());
  CO_TRY_LET(version_, co_await session_->load());
  co_return Unit{};
}

std::string TableWriter::mark() const {
  return std::string(version_.metadata->property(mark_property(source_)).value_or(""));
}

Task<> TableWriter::stage(Rows& rows) {
  while (!rows.chunks.empty()) CO_TRY(co_await stage_file(rows));
  co_return Unit{};
}

Task<> TableWriter::stage_file(Rows& rows) {
  const TableMetadata& table = *version_.metadata;
  const std::int64_t day = rows.chunks.front().day;
  const auto others = std::ranges::stable_partition(rows.chunks, [day](const auto& chunk) { return chunk.day == day; });
  WriteTask task{.table = description_for_worker(table),
                 .spec_id = static_cast<std::int32_t>(number(table.json(), "default-spec-id")),
                 .output_path = new_data_path(table)};
  const std::span<Rows::Chunk> of_day(rows.chunks.begin(), others.begin());
  CO_TRY(co_await gateway::check_room(context_.store, session_->job().bucket, 1));
  std::size_t bytes = 0;
  for (Rows::Chunk& chunk : of_day) {
    if (bytes > 2 * kFileRowBytes) break;
    bytes += chunk.bytes.size();
    task.rows += chunk.rows;
    task.chunks.push_back(std::move(chunk.bytes));
  }
  Result<Written> written = co_await session_->worker().write(task, definition_.encryption);
  if (written && keeps_contents_) {
    const Result<> kept = co_await keep_content(written->file.value());
    if (!kept) written = kept.error();
  }
  if (!written) {
    for (std::size_t i = 0; i < task.chunks.size(); ++i) of_day[i].bytes = std::move(task.chunks[i]);
    co_return written.error();
  }
  staged_.push_back(std::move(written->file).value());
  staged_.back().partition.assign(1, PartitionValue(day));
  rows.chunks.erase(rows.chunks.begin(), rows.chunks.begin() + std::ssize(task.chunks));
  co_return Unit{};
}

Result<std::string> TableWriter::staged_manifest() const {
  if (staged_.empty()) return std::string();
  TRY_LET(WrittenManifest manifest, encode_manifest(*version_.metadata, random_snapshot_id(), entries_of(staged_)));
  return std::move(manifest.bytes);
}

Task<> TableWriter::restage(std::string_view manifest, std::vector<std::string>& contents) {
  const ManifestFile listed{.added_snapshot_id = 1};
  ManifestReader reader(listed, Projection::all);
  reader.feed(manifest);
  for (std::string& content : contents) {
    CO_TRY_LET(std::optional<ManifestEntry> entry, reader.next());
    if (!entry) co_return error(Errc::corrupt, "a spool has more files than its manifest");
    CO_TRY_LET(entry->file.path, co_await write_data_file(std::move(content)));
    staged_.push_back(std::move(entry->file));
  }
  co_return Unit{};
}

Task<> TableWriter::rewrite_staged() {
  for (std::size_t i = 0; i < staged_.size(); ++i) {
    CO_TRY_LET(std::string path, co_await write_data_file(contents_.at(i)));
    std::vector<std::string> unused(1, std::exchange(staged_[i].path, std::move(path)));
    CO_TRY(co_await discard_files(session_->job(), std::move(unused)));
  }
  co_return Unit{};
}

Task<std::string> TableWriter::write_data_file(std::string content) {
  std::string path = new_data_path(*version_.metadata);
  CO_TRY(co_await gateway::check_room(context_.store, session_->job().bucket, 1));
  CO_TRY(co_await write_file(session_->job(), path, std::move(content), definition_.encryption));
  co_return path;
}

Task<> TableWriter::keep_content(const DataFile& file) {
  const TableJob& job = session_->job();
  CO_TRY_LET(const std::string_view key, key_of(job, file.path));
  const auto bytes = static_cast<std::uint64_t>(file.size_bytes);
  CO_TRY_LET(std::string content, co_await read_object(job.store, job.bucket.id, std::string(key), bytes));
  contents_.push_back(std::move(content));
  co_return Unit{};
}

Task<> TableWriter::try_commit(const std::string& new_mark, const ManifestFile& manifest) {
  const TableJob& job = session_->job();
  const UnixMs now = context_.clock.now_unix_ms(), gap_ms = context_.brake.clock_gap().count();
  const UnixMs doubtful_ms = context_.brake.clock_agrees() ? 0 : std::max<UnixMs>(gap_ms, 0);
  NewSnapshot snapshot{.id = manifest.added_snapshot_id.value(), .time_ms = now - doubtful_ms, .added = staged_};
  snapshot.properties[mark_property(source_)] = new_mark;
  // A time this far beyond both the clock and the last trusted time comes from a jump. It would stop expiry for long.
  const bool is_from_jump = table_time(version_.metadata->json(), now) - now >= jobs::kClockJump.count();
  if (is_from_jump && context_.brake.trusts_clock() && gap_ms >= -kClockSkewMaxMs) {
    snapshot.properties[kRepairTimesProperty] = "true";
  }
  CO_TRY_LET(snapshot.manifests, co_await live_manifests(job, *version_.metadata));
  snapshot.manifests.insert(snapshot.manifests.begin(), manifest);
  CO_TRY_LET(version_, co_await commit_snapshot(job, *version_.metadata, snapshot, definition_.encryption));
  co_return Unit{};
}

Task<> TableWriter::commit(const std::string& new_mark) {
  const std::string expected = mark();
  const TableJob& job = session_->job();
  Result<> done;
  if (expected != new_mark) {
    for (const DataFile& file : staged_) {
      if (!file.path.starts_with(version_.metadata->location())) co_return Errc::missing_table_file;
    }
    const std::vector<ManifestEntry> entries = entries_of(staged_);
    CO_TRY(co_await gateway::check_room(context_.store, job.bucket, 1));
    CO_TRY_LET(const ManifestFile manifest,
               co_await write_manifest(job, *version_.metadata, random_snapshot_id(), entries, definition_.encryption));
    for (Retry retry(kCommitAttemptsMax, kAppendBackoff);;) {
      done = co_await try_commit(new_mark, manifest);
      if (!retry.again_on(done, Errc::commit_conflict)) break;
      CO_TRY(co_await retry.pause());
      CO_TRY_LET(version_, co_await session_->load());
      // An earlier call may have sent a commit with this mark, and had no response.
      if (mark() != expected) done = mark() == new_mark ? Result<>() : Errc::revision_mismatch;
      if (mark() != expected) break;
    }
    if (!done && done.code() != Errc::ambiguous) {
      std::vector<std::string> unused(1, manifest.path);
      CO_TRY(co_await discard_files(job, std::move(unused)));
    }
  }
  if (done) {
    staged_.clear();
    contents_.clear();
  }
  co_return done;
}

Task<> TableWriter::append(Rows& rows, const std::string& new_mark) {
  Result<> done = co_await stage(rows);
  if (done) done = co_await commit(new_mark);
  if (!done && done.code() != Errc::ambiguous) CO_TRY(co_await discard());
  co_return done;
}

Task<> TableWriter::discard() {
  contents_.clear();
  std::vector<std::string> paths;
  for (DataFile& file : std::exchange(staged_, {})) paths.push_back(std::move(file.path));
  if (paths.empty()) co_return Unit{};
  co_return co_await discard_files(session_->job(), std::move(paths));
}

Task<> TableWriter::expire(std::chrono::milliseconds retention) {
  for (Retry retry(kCommitAttemptsMax); !context_.brake.stops();) {
    const UnixMs cutoff = context_.clock.now_unix_ms() - retention.count();
    const Result<> removed =
        co_await remove_old_files(session_->job(), *version_.metadata, cutoff, definition_.encryption);
    if (!retry.again_on(removed, Errc::commit_conflict)) co_return removed;
    CO_TRY_LET(version_, co_await session_->load());
  }
  co_return Unit{};
}

void TableWriter::rest() {
  if (session_) session_->worker().stop();
}

}  // namespace firn::iceberg::system
