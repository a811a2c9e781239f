#include "snapshot_walk.h"

#include <utility>

#include "firn/iceberg/charged.h"
#include "firn/iceberg/json_shape.h"
#include "firn/iceberg/read_object.h"
#include "firn/iceberg/table_files.h"

namespace firn::iceberg::cleanup {

Roots select_roots(const TableMetadata& table, const std::function<bool(std::int64_t)>& selects) {
  Roots roots{.snapshots = table.snapshots()};
  std::erase_if(roots.snapshots, [&](const SnapshotFiles& snapshot) { return !selects(snapshot.id); });
  for (const std::string_view list : {"statistics", "partition-statistics"}) {
    for (const json::value& item : items(table.json(), list)) {
      const json::object& file = item.as_object();
      if (selects(number(file, "snapshot-id"))) roots.statistics.emplace_back(text(file, "statistics-path"));
    }
  }
  return roots;
}

Task<Roots> read_roots(const TableJob& job, std::string key) {
  const auto bytes = co_await read_object(job.store, job.bucket.id, std::move(key), kMetadataBytesMax);
  if (bytes.code() == Errc::no_such_key || bytes.code() == Errc::entity_too_large) co_return Roots{};
  if (!bytes) co_return bytes.error();
  const std::function<Result<Roots>()> parse = [&] {
    const auto table = TableMetadata::parse(*bytes);
    return table ? Roots{table->snapshots(), table->statistics_files()} : Roots{};
  };
  co_return co_await run_charged(job, parse);
}

SnapshotWalk::SnapshotWalk(const TableJob& job, Sink sink, Options options)
    : job_(job), sink_(std::move(sink)), options_(std::move(options)) {}

bool SnapshotWalk::has_visited(Level level, std::string_view path) const {
  return (level == Level::manifest ? manifests_ : lists_).contains(path);
}

Task<> SnapshotWalk::visit(const Roots& roots) {
  for (const SnapshotFiles& snapshot : roots.snapshots) CO_TRY(co_await visit_snapshot(snapshot));
  co_return co_await sink_(Level::leaf, roots.statistics);
}

Result<> SnapshotWalk::tolerate(const Error& failure) const {
  if (options_.skip_unreadable && failure.code == Errc::unprocessable && !sink_failed_) return Unit{};
  return failure;
}

Task<> SnapshotWalk::visit_snapshot(const SnapshotFiles& snapshot) {
  std::vector<std::string> list;
  if (!snapshot.manifest_list.empty()) {
    if (!lists_.insert(snapshot.manifest_list)) co_return Unit{};
    list.push_back(snapshot.manifest_list);
  }
  CO_TRY(co_await job_.control.checkpoint());
  auto manifests = co_await read_manifest_list(job_, snapshot, Projection::scalars);
  if (!manifests) {
    CO_TRY(tolerate(manifests.error()));
    manifests = std::vector<ManifestFile>();
  }
  const std::function<Task<>(std::vector<ManifestEntry>)> batch = std::bind_front(&SnapshotWalk::report_entries, this);
  std::vector<std::string> paths;
  for (ManifestFile& manifest : *manifests) {
    if (!manifests_.insert(manifest.path)) continue;
    if (options_.skip_manifest && options_.skip_manifest(manifest.path)) continue;
    const auto read = co_await read_manifest(job_, manifest, Projection::scalars, batch);
    if (!read) CO_TRY(tolerate(read.error()));
    paths.push_back(std::move(manifest.path));
  }
  CO_TRY(co_await sink_(Level::manifest, std::move(paths)));
  co_return co_await sink_(Level::manifest_list, std::move(list));
}

Task<> SnapshotWalk::report_entries(std::vector<ManifestEntry> entries) {
  CO_TRY(co_await job_.control.checkpoint());
  std::vector<std::string> paths;
  for (ManifestEntry& entry : entries) {
    if (entry.live()) paths.push_back(std::move(entry.file.path));
  }
  Result<> reported = co_await sink_(Level::leaf, std::move(paths));
  sink_failed_ = !reported;
  co_return reported;
}

}  // namespace firn::iceberg::cleanup
