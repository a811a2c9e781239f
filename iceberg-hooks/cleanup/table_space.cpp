#include "firn/iceberg/table_space.h"

#include <algorithm>
#include <functional>
#include <utility>

#include "firn/iceberg/cleanup.h"
#include "firn/iceberg/s3_path.h"
#include "firn/iceberg/trash_layout.h"
#include "firn/metadata/upload_bytes.h"
#include "firn/metadata/versions.h"
#include "firn/objects/store.h"
#include "table_scope.h"

namespace firn::iceberg {
namespace cleanup {
namespace {

/// Adds the noncurrent versions below `prefix` to `space`, and passes the current ones to `visit`.
Task<> count_versions_below(const TableJob& job, std::string prefix, TableSpace& space,
                            std::function<void(const metadata::ListEntry&)> visit) {
  metadata::ListVersions query{.bucket = job.bucket.id, .prefix = std::move(prefix)};
  for (bool more = true; more;) {
    CO_TRY(co_await job.control.checkpoint());
    CO_TRY_LET(const metadata::VersionPage page, co_await job.store.metadata().read(query));
    more = page.truncated;
    query.key_marker = page.next_key;
    query.version_marker = page.next_version;
    for (const metadata::VersionEntry& entry : page.entries) {
      // A location that is a whole bucket contains the trash.
      if (query.prefix.empty() && entry.object.key.starts_with(kTrashRoot)) continue;
      ++space.versions;
      if (entry.delete_marker) continue;
      if (entry.latest) {
        visit(entry.object);
      } else {
        space.noncurrent_bytes += entry.object.size_bytes;
      }
    }
  }
  co_return Unit{};
}

}  // namespace
}  // namespace cleanup

Task<TableSpace> measure_space(const TableJob& job, std::uint64_t live_bytes) {
  CO_TRY_LET(const TableVersion version, co_await job.table.load());
  CO_TRY_LET(const std::string uuid, cleanup::uuid_of(*version.metadata));
  const auto location = key_in(job.bucket.name, version.metadata->location());
  if (!location) co_return cleanup::refusal("The table's location is outside its bucket.");
  const std::string prefix = location->empty() ? std::string() : std::string(*location) + '/';
  const std::string metadata_folder = prefix + "metadata/";
  const std::uint32_t first_logged = first_logged_number(version);

  TableSpace space;
  std::uint64_t data_bytes = 0;
  const auto count_file = [&](const metadata::ListEntry& file) {
    const bool is_document = file.key.ends_with(".metadata.json");
    (is_document || file.key.starts_with(metadata_folder) ? space.metadata_bytes : data_bytes) += file.size_bytes;
    if (is_document && metadata_file_number(file.key) < first_logged) space.unlogged_bytes += file.size_bytes;
  };
  const auto count_trash = [&space](const metadata::ListEntry& file) { space.trash_bytes += file.size_bytes; };
  CO_TRY(co_await cleanup::count_versions_below(job, prefix, space, count_file));
  CO_TRY(co_await cleanup::count_versions_below(job, cleanup::trash_prefix(uuid), space, count_trash));
  CO_TRY_LET(space.upload_bytes, co_await metadata::count_upload_bytes(job.store.metadata(), job.bucket.id, prefix));
  space.live_bytes = std::min(live_bytes, data_bytes);
  space.history_bytes = data_bytes - space.live_bytes;
  co_return space;
}

}  // namespace firn::iceberg
