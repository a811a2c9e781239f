#include "hold_reader.h"

#include <algorithm>

#include "file_names.h"
#include "firn/base/try.h"
#include "firn/iceberg/charged.h"
#include "firn/iceberg/future_times.h"
#include "firn/iceberg/snapshot_index.h"
#include "firn/iceberg/table_files.h"
#include "firn/objects/store.h"

namespace firn::iceberg::compaction {
namespace {

/// About a quarter of a second.
constexpr int kUploadPagesMax = 50;

/// When a writer last stored a data or delete file after the table's last commit. 0 if none has.
Task<UnixMs> last_upload(const TableJob& job, const TableMetadata& table, const View& view) {
  const std::vector<UnixMs> writes = last_writes(table);
  const std::string folder = data_directory(table) + '/';
  const Result<std::string_view> prefix = key_of(job, folder);
  UnixMs last = 0;
  if (!prefix || writes.empty()) co_return last;
  metadata::ListQuery query{.bucket = job.bucket.id, .prefix = std::string(*prefix)};
  for (int pages = 0; pages < kUploadPagesMax; ++pages) {
    CO_TRY_LET(const metadata::ListPage page, co_await job.store.list(query));
    for (const metadata::ListEntry& file : page.entries) {
      if (file.modified_ms <= std::max(last, writes.front()) || is_written_by_firn(file.key)) continue;
      // The writer's clock dates its commit, and may be behind.
      const bool is_live = view.find(id_of(folder + file.key.substr(prefix->size()))) != nullptr;
      if (!is_live && !is_future(file.modified_ms, job.clock.now_unix_ms())) last = file.modified_ms;
    }
    if (!page.truncated) break;
    query.start_after = page.next;
  }
  co_return last;
}

}  // namespace

Task<Holds> read_holds(const TableJob& job, const CompactionOptions& options, const TableMetadata& table,
                       const View& view) {
  HoldRecord record;
  if (options.read_record) {
    CO_TRY_LET(record, co_await options.read_record());
  }
  const UnixMs now = job.clock.now_unix_ms();
  const std::function<Result<Holds>()> find = [&] { return find_holds(table, record, options, job.manual, now); };
  CO_TRY_LET(Holds holds, co_await run_charged(job, find));
  // A stream always has such files, and too many to list them for each compaction.
  const bool is_idle = std::ranges::count(holds, Hold::Cause::writer, &Hold::cause) == 0;
  if (job.manual || !is_idle || options.writer_pause.count() == 0) co_return holds;
  CO_TRY_LET(const UnixMs uploaded, co_await last_upload(job, table, view));
  const UnixMs until = uploaded + options.quiet_period.count();
  if (until > now) holds.push_back({Hold::Cause::upload, until});
  co_return holds;
}

}  // namespace firn::iceberg::compaction
