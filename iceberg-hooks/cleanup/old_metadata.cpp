#include "old_metadata.h"

#include <algorithm>
#include <boost/algorithm/string/predicate.hpp>
#include <set>
#include <span>
#include <utility>

#include "firn/base/invariant.h"
#include "firn/base/try.h"
#include "firn/iceberg/cleanup.h"
#include "firn/iceberg/json_shape.h"
#include "firn/iceberg/own_objects.h"
#include "firn/iceberg/pin_owners.h"
#include "firn/iceberg/s3_path.h"
#include "firn/metadata/backup_times.h"
#include "firn/objects/store.h"
#include "foreign_files.h"
#include "trash_mover.h"

namespace firn::iceberg {
namespace cleanup {
namespace {

/// About 60 MiB, and more files than a table has commits before its metadata is at the limit.
constexpr std::size_t kOldFilesMax = 200'000;
/// A file stays current until the commit of the next one, which follows the write of that file.
constexpr UnixMs kCommitDelayMaxMs = 10'000;

struct MetadataVersion {
  metadata::ListEntry file;
  std::uint32_t number = 0;
  std::optional<UnixMs> successor_ms = {};  ///< When the next file was written, if that is in the folder.
};

Task<> add_versions(const TableJob& job, std::uint32_t number_max, std::vector<MetadataVersion>& versions,
                    metadata::ListPage page) {
  CO_TRY(co_await job.control.checkpoint());
  for (metadata::ListEntry& file : page.entries) {
    const std::uint32_t number = metadata_file_number(file.key);
    const bool is_old = number <= number_max && is_catalog_file_name(file.key);
    if (is_old && versions.size() < kOldFilesMax) versions.push_back({std::move(file), number});
  }
  co_return Unit{};
}

/// The files with a number below `first_kept`, oldest first.
Task<std::vector<MetadataVersion>> list_old_versions(const TableJob& job, std::string folder,
                                                     std::uint32_t first_kept) {
  std::vector<MetadataVersion> versions;
  const metadata::ListQuery query{.bucket = job.bucket.id, .prefix = std::move(folder), .delimiter = "/"};
  const auto page = std::bind_front(add_versions, std::cref(job), first_kept, std::ref(versions));
  CO_TRY(co_await for_each_page(job.store, query, page));
  // A commit that lost may have left a second file with the same number, so the latest successor counts.
  std::ranges::sort(versions, {}, [](const auto& each) { return std::pair(each.number, -each.file.modified_ms); });
  for (MetadataVersion& version : versions) {
    const auto next = std::ranges::upper_bound(versions, version.number, {}, &MetadataVersion::number);
    if (next != versions.end()) version.successor_ms = next->file.modified_ms;
  }
  std::erase_if(versions, [first_kept](const MetadataVersion& each) { return each.number == first_kept; });
  co_return versions;
}

class OldMetadataRemoval {
 public:
  OldMetadataRemoval(const TableJob& job, const TableScope& scope, metadata::BackupTimes backups, OldMetadata& removed)
      : job_(job), scope_(scope), backups_(std::move(backups)), removed_(removed) {}

  Task<> remove(std::span<const MetadataVersion> batch) {
    metadata::GetPins query{job_.bucket.id, {}};
    for (const MetadataVersion& version : batch) query.keys.push_back(version.file.key);
    // A table may have been registered from one of these files.
    CO_TRY_LET(const std::vector<bool> pinned, co_await find_pinned(job_.store.metadata(), query, std::nullopt));
    std::vector<std::string> keys;
    std::vector<std::uint64_t> sizes;
    for (std::size_t i = 0; i < batch.size(); ++i) {
      if (pinned[i]) continue;
      const Result<bool> deletes = co_await examine(batch[i]);
      if (!deletes && deletes.code() != Errc::no_such_key) co_return deletes.error();
      if (!deletes || !*deletes) continue;
      keys.push_back(batch[i].file.key);
      sizes.push_back(batch[i].file.size_bytes);
    }
    CO_TRY_LET(const auto results, co_await delete_own_objects(job_.store, job_.bucket.id, std::move(keys)));
    for (std::size_t i = 0; i < results.size(); ++i) {
      if (results[i].existed && !results[i].failure) count(sizes[i]);
    }
    co_return Unit{};
  }

 private:
  /// Returns whether the file is still to be deleted.
  Task<bool> examine(const MetadataVersion& version) {
    const metadata::ListEntry& file = version.file;
    CO_TRY(co_await job_.control.checkpoint());
    const Result<bool> foreign = co_await is_foreign_metadata(job_, scope_.uuid, file);
    // A restored backup lists files whose bytes were deleted after it.
    if (!foreign && foreign.code() != Errc::no_such_key && foreign.code() != Errc::cancelled) co_return false;
    if (!foreign) co_return foreign;
    if (*foreign) co_return false;
    const UnixMs replaced_ms = version.successor_ms.value_or(now_) + kCommitDelayMaxMs;
    if (!job_.dry_run && !backups_.overlap(file.modified_ms, replaced_ms)) co_return true;
    const TrashKey target = trash_key(scope_.uuid, now_, file.key);
    const auto moved = co_await move_to_trash(job_, file.key, target, file.modified_ms, job_.dry_run);
    if (moved) count(*moved);
    const bool stays = moved.code() == Errc::object_pinned || moved.code() == Errc::precondition_failed;
    if (!moved && !stays) co_return moved.error();
    co_return false;
  }

  void count(std::uint64_t bytes) {
    ++removed_.files;
    removed_.bytes += bytes;
  }

  const TableJob& job_;
  const TableScope& scope_;
  const metadata::BackupTimes backups_;
  OldMetadata& removed_;
  const UnixMs now_ = job_.clock.now_unix_ms();
};

Result<> check_unlogged(std::string_view bucket, const TableVersion& table, std::span<const MetadataVersion> old) {
  std::vector<std::string> paths = table.metadata->previous_metadata_files();
  paths.push_back(table.metadata_location);
  std::set<std::string_view> logged;
  for (const std::string& path : paths) logged.insert(key_in(bucket, path).value_or(""));
  for (const MetadataVersion& version : old) TRY(FIRN_INVARIANT(!logged.contains(version.file.key)));
  return Unit{};
}

}  // namespace

Task<> remove_old_metadata(const TableJob& job, const TableScope& scope, std::chrono::milliseconds reader_grace,
                           OldMetadata& removed) {
  CO_TRY_LET(const TableVersion version, co_await job.table.load());
  const std::uint32_t first_kept = first_logged_number(version);
  const std::string_view current = key_in(job.bucket.name, version.metadata_location).value_or("");
  if (first_kept == 0 || current.empty() || !scope.contains(current)) co_return Unit{};
  const std::string folder(current.substr(0, current.rfind('/') + 1));
  CO_TRY_LET(std::vector<MetadataVersion> versions, co_await list_old_versions(job, folder, first_kept));
  const UnixMs now = job.clock.now_unix_ms(), updated = number(version.metadata->json(), "last-updated-ms");
  std::erase_if(versions, [&](const MetadataVersion& each) {
    const UnixMs due = each.successor_ms.value_or(std::min(updated, now)) + reader_grace.count();
    const bool waits = reader_grace.count() > 0 && due > now;
    if (waits) removed.next_due = std::min(removed.next_due.value_or(due), due);
    return waits;
  });
  if (versions.empty()) co_return Unit{};
  CO_TRY_LET(metadata::BackupTimes backups, co_await metadata::read_backup_times(job.store.metadata()));
  CO_TRY(check_unlogged(job.bucket.name, version, versions));
  OldMetadataRemoval removal(job, scope, std::move(backups), removed);
  for (std::span<const MetadataVersion> rest = versions; !rest.empty();) {
    const std::size_t count = std::min(rest.size(), metadata::kPinFilesMax);
    CO_TRY(co_await removal.remove(rest.first(count)));
    rest = rest.subspan(count);
  }
  co_return Unit{};
}

}  // namespace cleanup

std::uint32_t first_logged_number(const TableVersion& version) {
  std::uint32_t first = metadata_file_number(version.metadata_location);
  for (const std::string& path : version.metadata->previous_metadata_files()) {
    first = std::min(first, metadata_file_number(path));
  }
  return first;
}

bool removes_metadata_files(const TableMetadata& table, bool is_wanted) {
  const auto stated = table.property(kExpireMetadataProperty);
  return is_gc_enabled(table) && (stated ? boost::iequals(*stated, "true") : is_wanted);
}

}  // namespace firn::iceberg
