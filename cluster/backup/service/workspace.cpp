#include "service/workspace.h"

#include <fmt/format.h>
#include <sys/stat.h>

#include <algorithm>
#include <system_error>
#include <utility>

#include "firn/base/log.h"
#include "firn/base/refusal.h"
#include "firn/metadata/backup_times.h"
#include "firn/metadata/node.h"
#include "firn/node/cluster.h"

namespace firn::backup {
namespace {

namespace fs = std::filesystem;

/// Snapshots of one node start with this, so that several nodes can share a staging directory.
std::string snapshot_prefix(const server::NodeServices& node) {
  const std::uint32_t number = node.cluster == nullptr ? 0 : node.cluster->own().value;
  return fmt::format("snapshot-{}-{}-", to_string(node.keeper.current().cluster), number);
}

void remove_snapshots(const fs::path& directory, const std::string& prefix, const std::string& kept) {
  std::error_code failure, ignored;
  for (fs::directory_iterator at(directory, failure), end; !failure && at != end; at.increment(failure)) {
    const std::string name = at->path().filename();
    if (name.starts_with(prefix) && (kept.empty() || !name.starts_with(kept))) fs::remove(at->path(), ignored);
  }
}

/// Follows symbolic links. True if the directory shares a file system with a drive.
Result<bool> check_outside_drives(const fs::path& directory, const std::vector<fs::path>& drives) {
  struct stat own = {};
  if (stat(directory.c_str(), &own) != 0) return false;  // The listing reports it.
  std::error_code ignored;
  const fs::path resolved = fs::weakly_canonical(directory, ignored);
  bool shares = false;
  for (const fs::path& drive : drives) {
    if (lies_within(resolved, fs::weakly_canonical(drive, ignored))) {
      return refusal(
          fmt::format("{} lies in the drive {}, and would be lost with it", directory.string(), drive.string()));
    }
    struct stat other = {};
    shares = shares || (stat(drive.c_str(), &other) == 0 && other.st_dev == own.st_dev);
  }
  return shares;
}

}  // namespace

bool lies_within(const fs::path& path, const fs::path& directory) {
  return !directory.empty() && (path / "").string().starts_with((directory / "").string());
}

std::string reason_of(const Error& failure) {
  if (!failure.message.empty()) return failure.message;
  return failure.detail.empty() ? std::string(to_string(failure.code)) : failure.detail;
}

Workspace::Workspace(const server::NodeServices& node, fs::path staging) : node_(node), staging_(std::move(staging)) {}

std::shared_ptr<Store> Workspace::open(const Location& location, std::function<bool()> stopping) {
  std::shared_ptr<Store> store =
      open_store(node_.runtime, location, [this, also = std::move(stopping)] { return stopped_ || (also && also()); });
  if (stopped_) store->close();
  std::erase_if(stores_, [](const auto& each) { return each.expired(); });
  stores_.push_back(store);
  return store;
}

void Workspace::stop() {
  stopped_ = true;
  for (const auto& each : std::exchange(stores_, {})) {
    if (const auto store = each.lock()) store->close();
  }
}

std::vector<fs::path> Workspace::drives() const {
  std::vector<fs::path> paths;
  const auto map = node_.volumes.map();
  for (const auto& [index, drive] : node_.drives.local()) {
    if (map->is_in(index)) paths.emplace_back(drive->directory());
  }
  return paths;
}

Task<> Workspace::check_outside(Store& store, const Location& location) {
  if (location.is_s3()) co_return co_await check_outside_buckets(store, location);
  std::function<Result<bool>()> check = [directory = location.directory, paths = drives()] {
    return check_outside_drives(directory, paths);
  };
  CO_TRY_LET(const bool shares, co_await on_disk<bool>(node_.runtime, location.text(), std::move(check)));
  if (shares && !std::exchange(warned_of_shared_device_, true)) {
    log::warn("the backups in {} share a file system with a drive, and would be lost with it", location.text());
  }
  co_return Unit{};
}

// Comparing addresses is not enough: a load balancer or a proxy may route back to this cluster.
Task<> Workspace::check_outside_buckets(Store& store, const Location& location) {
  const auto bucket = co_await node_.metadata.find_bucket(location.bucket);
  if (bucket.code() == Errc::no_such_bucket) co_return Unit{};
  if (!bucket) co_return bucket.error();
  const std::string probe = fmt::format("{}probe-{}", kNamePrefix, random_tag()), key = location.prefix + probe;
  CO_TRY(co_await store.touch(probe));
  const auto found = co_await node_.metadata.find_object(bucket->id, key, false);
  [[maybe_unused]] const Result<> removed = co_await store.remove(probe);
  if (found.code() == Errc::no_such_key) co_return Unit{};
  if (!found) co_return found.error();
  co_return refusal(location.text() +
                    " is a bucket of this store itself, and cannot be read once the metadata is lost");
}

std::vector<fs::path> Workspace::staging_candidates() const {
  if (!staging_.empty()) return {staging_};
  std::vector<fs::path> paths = drives();
  for (fs::path& path : paths) path /= "meta";
  return paths;
}

Task<fs::path> Workspace::staging_directory() {
  fs::path best;
  std::uintmax_t best_bytes = 0;
  Error failure = client_error(Errc::io_error, "this node has no drive for the temporary copy of the backup");
  for (const fs::path& candidate : staging_candidates()) {
    std::function<Result<std::uintmax_t>()> measure = [candidate]() -> Result<std::uintmax_t> {
      std::error_code code;
      const std::uintmax_t bytes = fs::space(candidate, code).available;
      if (code) return client_error(Errc::io_error, "cannot use " + candidate.string() + ": " + code.message());
      return bytes;
    };
    const auto bytes = co_await on_disk<std::uintmax_t>(node_.runtime, candidate.string(), std::move(measure));
    if (!bytes) failure = bytes.error();
    if (!bytes || (!best.empty() && *bytes <= best_bytes)) continue;
    best = candidate;
    best_bytes = *bytes;
  }
  if (best.empty()) co_return failure;
  co_return best;
}

boost::asio::awaitable<void> Workspace::remove_leftovers() {
  const std::string prefix = snapshot_prefix(node_), own = prefix + process_tag_;
  for (const fs::path& directory : staging_candidates()) {
    if (stopped_) co_return;
    std::function<Result<>()> sweep = [directory, prefix, own] {
      remove_snapshots(directory, prefix, own);
      return Result<>();
    };
    [[maybe_unused]] const Result<> swept = co_await on_disk<Unit>(node_.runtime, directory.string(), std::move(sweep));
  }
}

Task<File> Workspace::snapshot() {
  co_await remove_leftovers();
  CO_TRY_LET(const fs::path directory, co_await staging_directory());
  if (stopped_) co_return Errc::cancelled;
  const std::string name = snapshot_prefix(node_) + process_tag_ + random_tag();
  const Result<> written =
      co_await metadata::run_recorded_backup(node_.metadata, node_.metadata_node.backup(directory / name));
  Result<File> file = Errc::internal;
  if (written) file = co_await File::open(node_.runtime, directory / name);
  // The prefix also covers NAME.incomplete, which each retry would add.
  std::function<Result<>()> unlink = [directory, name] {
    remove_snapshots(directory, name, "");
    return Result<>();
  };
  [[maybe_unused]] const Result<> removed =
      co_await on_disk<Unit>(node_.runtime, directory.string(), std::move(unlink));
  if (written) co_return file;
  // The file is gone, and its random name would make each repeat of the failure look new.
  std::string reason = reason_of(written.error());
  reason.resize(std::min(reason.size(), reason.find("; the incomplete backup")));
  if (const auto at = reason.find(name); at != std::string::npos) reason.replace(at, name.size(), "snapshot");
  co_return client_error(written.error().code, "cannot write the temporary copy: " + reason);
}

Task<> Workspace::inspect(File file) {
  if (stopped_) co_return Errc::cancelled;
  using Summary = metadata::Node::BackupSummary;
  std::function<Result<Summary>()> read = [&file] { return metadata::Node::inspect_backup(file.path()); };
  CO_TRY_LET(const auto summary, co_await run_blocking<Summary>(node_.runtime, std::move(read)));
  if (summary.map.cluster != cluster()) co_return error(Errc::corrupt, "it is a backup of another cluster");
  co_return Unit{};
}

Task<std::uint64_t> Workspace::verify(Store& store, std::string name) {
  CO_TRY_LET(fs::path directory, co_await staging_directory());
  CO_TRY_LET(const File copy, co_await File::temporary(node_.runtime, std::move(directory)));
  Result<> valid = co_await store.download(std::move(name), copy);
  if (valid) valid = co_await inspect(copy);
  if (!valid) co_return client_error(valid.error().code, "reading the backup back failed: " + reason_of(valid.error()));
  co_return co_await copy.size();
}

}  // namespace firn::backup
