#include "commit_pins.h"

#include <fmt/format.h>

#include <map>
#include <set>
#include <unordered_set>

#include "file_walk.h"
#include "firn/iceberg/json_shape.h"
#include "firn/iceberg/s3_path.h"
#include "firn/iceberg/snapshot_index.h"
#include "firn/metadata/dialect.h"
#include "firn/metadata/table_locations.h"
#include "pin_batches.h"
#include "stale_deletes.h"

namespace firn::iceberg {
namespace {

/// Leaves room in a TableChange for the metadata file.
constexpr std::size_t kFilesInCommitMax = 100;
static_assert(kFilesInCommitMax < metadata::kCommitFilesMax);

struct Difference {
  TableRoots added;
  std::vector<SnapshotFiles> parents;  ///< The added snapshots' parents that were already in the table.
  bool removes = false;
};

bool same_files(const SnapshotFiles& a, const SnapshotFiles& b) {
  return a.manifest_list == b.manifest_list && a.manifests == b.manifests && a.encrypted == b.encrypted;
}

/// For a commit that only appends snapshots. The cost hardly grows with the earlier ones.
Difference compare_appended(const TableMetadata& before, const TableMetadata& after) {
  const HistoryList &known = before.history().snapshots, &all = after.history().snapshots;
  Difference difference;
  std::set<std::int64_t> parents;
  for (std::size_t i = known.size(); i < all.size(); ++i) {
    difference.added.snapshots.push_back(files_of_snapshot(all[i].as_object()));
    if (const auto parent = difference.added.snapshots.back().parent_id) parents.insert(*parent);
  }
  for (auto each = known.rbegin(); each != known.rend() && !parents.empty(); ++each) {
    const json::object& snapshot = each->as_object();
    if (parents.erase(number(snapshot, "snapshot-id")) != 0) difference.parents.push_back(files_of_snapshot(snapshot));
  }
  return difference;
}

Difference compare(const Pins::Commit& commit) {
  if (commit.before && commit.after->extends_snapshots() &&
      commit.before->statistics_files() == commit.after->statistics_files()) {
    return compare_appended(*commit.before, *commit.after);
  }
  const TableRoots before = commit.before ? roots_of(*commit.before) : TableRoots{};
  TableRoots after = roots_of(*commit.after);
  Difference difference{.removes = removes_roots(before, after)};

  std::map<std::int64_t, const SnapshotFiles*> known;
  for (const SnapshotFiles& snapshot : before.snapshots) known[snapshot.id] = &snapshot;
  std::set<std::int64_t> parents;
  for (SnapshotFiles& snapshot : after.snapshots) {
    if (const auto old = known.find(snapshot.id); old != known.end() && same_files(*old->second, snapshot)) continue;
    const auto parent = snapshot.parent_id ? known.find(*snapshot.parent_id) : known.end();
    if (parent != known.end() && parents.insert(parent->first).second) difference.parents.push_back(*parent->second);
    difference.added.snapshots.push_back(std::move(snapshot));
  }

  const std::unordered_set<std::string_view> old_statistics(before.statistics.begin(), before.statistics.end());
  for (std::string& path : after.statistics) {
    if (!old_statistics.contains(path)) difference.added.statistics.push_back(std::move(path));
  }
  return difference;
}

/// Pins end at the bucket, so the other table's maintenance would remove such a file.
Task<> reject_files_of_other_warehouses(PinContext& context, const OtherBucketPaths& paths) {
  for (const auto& [folder, path] : paths) {
    const auto parsed = parse_s3_path(path);
    if (!parsed) continue;
    const auto bucket = co_await context.metadata().find_bucket(std::string(parsed->bucket));
    if (bucket.code() == Errc::no_such_bucket) continue;
    if (!bucket) co_return bucket.error();
    const metadata::OverlapsTableLocation query{bucket->id, fmt::format("{}/", parsed->key)};
    const auto owned = co_await context.metadata().read(query);
    if (!owned && owned.code() != Errc::no_such_bucket) co_return owned.error();
    if (!owned || !*owned) continue;
    co_return client_error(Errc::invalid_argument,
                           fmt::format("Cannot add {}: it is in the location of a table in another warehouse, whose "
                                       "maintenance would remove it. Copy the file to this warehouse.",
                                       path));
  }
  co_return Unit{};
}

Task<> ignore_files(std::vector<metadata::PinnedFile> /*files*/) { co_return Unit{}; }

Task<> find_leading_slash(std::string& found, std::vector<metadata::PinnedFile> files) {
  for (metadata::PinnedFile& file : files) {
    if (file.key.starts_with('/')) found = std::move(file.key);
  }
  co_return Unit{};
}

/// With MinIO's dialect, engines read such a file under another key, which the table would not pin.
Task<> reject_dropped_slash(const WarehouseFiles& files, const TableRoots& roots) {
  const metadata::GetEntry query{files.bucket(), std::string(metadata::kSettingKind),
                                 std::string(metadata::kDialectKey)};
  CO_TRY_LET(const auto dialect, co_await files.context().metadata().read(query));
  if (!dialect) co_return Unit{};
  std::string key;
  FileWalk walk(files, std::bind_front(find_leading_slash, std::ref(key)), {.tolerate_damage = true});
  for (const SnapshotFiles& snapshot : roots.snapshots) CO_TRY(co_await walk.visit(snapshot));
  if (key.empty()) co_return Unit{};
  co_return client_error(
      Errc::invalid_argument,
      fmt::format("Cannot guard {}: the bucket has MinIO's dialect, which drops that leading slash. "
                  "Rewrite the table's files with one slash after the bucket's name, and expire its older snapshots.",
                  key));
}

Task<> pin_allowed(const Pins::Commit& commit, PinBatches& batches, std::vector<metadata::PinnedFile> files) {
  if (!commit.may_pin) co_return co_await batches.add(std::move(files));
  std::vector<metadata::PinnedFile> allowed;
  for (metadata::PinnedFile& file : files) {
    CO_TRY_LET(const bool pins, co_await commit.may_pin(file));
    if (pins) allowed.push_back(std::move(file));
  }
  co_return co_await batches.add(std::move(allowed));
}

}  // namespace

Task<> check_registered(WarehouseFiles files, const TableMetadata& table) {
  const std::function<Result<TableRoots>()> work = [&table] { return roots_of(table); };
  CO_TRY_LET(const TableRoots roots, co_await run_blocking(files.context().runtime, work));
  CO_TRY(co_await reject_dropped_slash(files, roots));
  OtherBucketPaths elsewhere;
  files.collect_other_buckets(elsewhere, true);
  FileWalk walk(files, ignore_files, {.tolerate_damage = true});
  for (const SnapshotFiles& snapshot : roots.snapshots) {
    files.note_if_in_other_bucket(snapshot.manifest_list);
    if (snapshot.id == table.current_snapshot_id()) CO_TRY(co_await walk.visit(snapshot));
  }
  co_return co_await reject_files_of_other_warehouses(files.context(), elsewhere);
}

Task<> prepare_commit(const WarehouseFiles& files, const Pins::Commit& commit, metadata::TableChange& change) {
  const std::function<Result<Difference>()> work = [&commit] { return compare(commit); };
  CO_TRY_LET(const Difference difference, co_await run_blocking(files.context().runtime, work));
  change.unsettle = difference.removes;

  const bool creates = change.action == metadata::TableChange::Action::create;
  PinBatches batches(files.context().metadata(), {.bucket = files.bucket(), .id = change.id, .stage = creates});
  std::set<std::string> added_data;
  OtherBucketPaths elsewhere;
  WarehouseFiles walked = files;
  walked.collect_other_buckets(elsewhere, commit.before == nullptr);
  FileWalk walk(walked, std::bind_front(pin_allowed, std::cref(commit), std::ref(batches)),
                {.may_read = commit.may_read, .added_data = &added_data});
  for (const SnapshotFiles& parent : difference.parents) CO_TRY(co_await walk.exclude_manifests(parent));
  const OtherBucketPaths inherited = elsewhere;
  CO_TRY(co_await walk.visit_all(difference.added));
  for (const SnapshotFiles& snapshot : difference.added.snapshots)
    walked.note_if_in_other_bucket(snapshot.manifest_list);
  std::erase_if(elsewhere, [&](const auto& folder) { return inherited.contains(folder.first); });
  CO_TRY(co_await reject_files_of_other_warehouses(files.context(), elsewhere));
  if (commit.before && !added_data.empty()) {
    CO_TRY(co_await reject_compacted_files(files, *commit.after, difference.added.snapshots, added_data));
  }
  if (walk.saw_backdated_data()) {
    CO_TRY(co_await reject_stale_compactions(files, *commit.after, difference.added.snapshots));
  }
  if (walk.saw_position_deletes())
    CO_TRY(co_await reject_stale_deletes(files, *commit.after, difference.added.snapshots));

  if (batches.waiting().size() > kFilesInCommitMax) CO_TRY(co_await batches.flush());
  change.pins.insert(change.pins.end(), batches.waiting().begin(), batches.waiting().end());
  change.expected_releases = batches.first_releases();
  // Another writer may have pinned ahead on an existing table, so only a release can settle that one.
  if (creates) change.settles = batches.last_unsettled();
  co_return Unit{};
}

}  // namespace firn::iceberg
