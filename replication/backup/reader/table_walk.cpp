#include "reader/table_walk.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>
#include <span>
#include <utility>

#include "firn/base/try.h"
#include "firn/iceberg/manifest.h"
#include "firn/iceberg/s3_path.h"
#include "firn/iceberg/table_metadata.h"
#include "firn/metadata/checksum.h"

namespace firn::bucket_backup {
namespace {

/// About 50 MiB.
constexpr std::size_t kPendingLeavesMax = 200'000;
constexpr std::uint64_t kContainerBytesMax = 256 << 20;

enum class Container : std::uint8_t { metadata_file, manifest_list, manifest };

/// The paths in one file.
struct NamedPaths {
  std::vector<std::string> lists, manifests, leaves;
  bool has_encrypted = false;
};

Result<NamedPaths> paths_in_metadata(std::string_view bytes) {
  TRY_LET(const iceberg::TableMetadata table, iceberg::TableMetadata::parse(bytes));
  NamedPaths paths{.leaves = table.statistics_files()};
  for (iceberg::SnapshotFiles& snapshot : table.snapshots()) {
    paths.has_encrypted = paths.has_encrypted || snapshot.encrypted;
    if (!snapshot.manifest_list.empty()) {
      (snapshot.encrypted ? paths.leaves : paths.lists).push_back(std::move(snapshot.manifest_list));
    }
    std::ranges::move(snapshot.manifests, std::back_inserter(paths.manifests));
  }
  return paths;
}

Result<NamedPaths> paths_in_list(std::string_view bytes) {
  NamedPaths paths;
  iceberg::ManifestListReader reader(iceberg::Projection::scalars);
  reader.feed(bytes);
  while (true) {
    TRY_LET(auto manifest, reader.next());
    if (!manifest) break;
    const bool is_encrypted = manifest->key_metadata && !manifest->key_metadata->empty();
    paths.has_encrypted = paths.has_encrypted || is_encrypted;
    (is_encrypted ? paths.leaves : paths.manifests).push_back(std::move(manifest->path));
  }
  TRY(reader.finish());
  return paths;
}

Result<NamedPaths> paths_in_manifest(std::string_view bytes) {
  NamedPaths paths;
  iceberg::ManifestReader reader(iceberg::ManifestFile(), iceberg::Projection::scalars);
  reader.feed(bytes);
  while (true) {
    TRY_LET(auto entry, reader.next());
    if (!entry) break;
    if (entry->live()) paths.leaves.push_back(std::move(entry->file.path));
  }
  TRY(reader.finish());
  return paths;
}

Result<NamedPaths> paths_in(Container kind, const Row& row, std::string_view bytes) {
  metadata::RunningChecksum checksum(row.original.checksum.algorithm);
  checksum.update(as_bytes(bytes));
  if (checksum.finish() != row.original.checksum.value) return client_error(kDamagedAtTarget, "its bytes have changed");
  if (kind == Container::metadata_file) return paths_in_metadata(bytes);
  return kind == Container::manifest_list ? paths_in_list(bytes) : paths_in_manifest(bytes);
}

class TableWalk {
 public:
  TableWalk(const RunContext& context, IndexReader& index, const PointTable& table, RowVisitor visit)
      : context_(context), index_(index), table_(table), visit_(std::move(visit)) {}

  Task<bool> run() {
    Keys first;
    add(table_.kind == metadata::TableKind::view ? leaves_ : first, table_.metadata_location);
    CO_TRY(co_await resolve(std::move(first), Container::metadata_file));
    CO_TRY(co_await resolve(std::exchange(lists_, {}), Container::manifest_list));
    CO_TRY(co_await resolve(std::exchange(manifests_, {}), Container::manifest));
    CO_TRY(co_await resolve(std::exchange(leaves_, {}), std::nullopt));
    if (!elsewhere_.empty()) {
      context_.note(
          fmt::format("The table {} has files outside the bucket, which this backup does not hold, such as {}.",
                      name_of(table_), elsewhere_));
    }
    if (has_encrypted_) {
      context_.note(fmt::format(
          "The manifests of the table {} are encrypted, so Firn cannot tell which files it needs.", name_of(table_)));
    }
    co_return is_whole_ && !has_encrypted_;
  }

 private:
  using Keys = std::set<std::string>;

  void add(Keys& keys, const std::string& path) {
    if (const auto key = iceberg::key_in(context_.point.bucket, path)) {
      keys.emplace(*key);
    } else {
      elsewhere_ = path;
    }
  }

  void fail(const std::string& key, std::string_view reason) {
    is_whole_ = false;
    context_.fail(key, fmt::format("the table {} needs it, but {}", name_of(table_), reason));
  }

  /// Finds the rows of the keys, and reads those of containers.
  Task<> resolve(Keys keys, std::optional<Container> kind) {
    const std::size_t batch = kind ? kTransfersInFlightMax : kRowsPerBatch;
    for (auto key = keys.begin(); key != keys.end();) {
      CO_TRY(context_.session.running());
      std::vector<Row> rows;
      for (; key != keys.end() && rows.size() < batch; ++key) {
        CO_TRY_LET(const Row* const row, co_await index_.find(*key));
        if (row == nullptr) fail(*key, "the point does not have it");
        if (row != nullptr && row->state == Row::State::skipped)
          fail(*key, "the backup has skipped it: " + row->reason);
        if (row != nullptr && row->state == Row::State::stored) rows.push_back(*row);
      }
      if (kind) CO_TRY(co_await read_all(rows, *kind));
      if (visit_) CO_TRY(co_await visit_(std::move(rows)));
      if (kind && leaves_.size() >= kPendingLeavesMax)
        CO_TRY(co_await resolve(std::exchange(leaves_, {}), std::nullopt));
    }
    co_return Unit{};
  }

  Task<> read_all(std::span<const Row> rows, Container kind) {
    const std::function<std::int64_t(std::size_t)> cost = [rows](std::size_t i) {
      return kRequestCostBytes + static_cast<std::int64_t>(std::min(rows[i].size_bytes, kContainerBytesMax));
    };
    const std::function<Task<>(std::size_t)> each = [this, rows, kind](std::size_t i) { return read(rows[i], kind); };
    co_return co_await run_in_window(context_.session.window, rows.size(), cost, each);
  }

  Task<> read(const Row& row, Container kind) {
    const auto bytes = co_await context_.archive.read(target_key(row.key), row.version_id, kContainerBytesMax);
    if (bytes.code() == kDamagedAtTarget) {
      fail(row.key, "it is missing at the target");
      co_return Unit{};
    }
    CO_TRY(bytes);
    std::function<Result<NamedPaths>()> parse = [&] { return paths_in(kind, row, *bytes); };
    const Result<NamedPaths> paths = co_await run_blocking(context_.session.runtime, std::move(parse));
    if (!paths) {
      fail(row.key, "it cannot be read: " + importing::describe(paths.error()));
      co_return Unit{};
    }
    for (const std::string& path : paths->lists) add(lists_, path);
    for (const std::string& path : paths->manifests) add(manifests_, path);
    for (const std::string& path : paths->leaves) add(leaves_, path);
    has_encrypted_ = has_encrypted_ || paths->has_encrypted;
    co_return Unit{};
  }

  const RunContext& context_;
  IndexReader& index_;
  const PointTable& table_;
  const RowVisitor visit_;
  Keys lists_, manifests_, leaves_;
  std::string elsewhere_;
  bool is_whole_ = true, has_encrypted_ = false;
};

}  // namespace

Task<bool> walk_table(const RunContext& context, IndexReader& index, const PointTable& table, RowVisitor visit) {
  TableWalk walk(context, index, table, std::move(visit));
  co_return co_await walk.run();
}

}  // namespace firn::bucket_backup
