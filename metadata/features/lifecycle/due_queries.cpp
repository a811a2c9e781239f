#include <algorithm>
#include <utility>

#include "changes/change_rows.h"
#include "lifecycle/due_index.h"
#include "query/table_claims.h"
#include "typed/define.h"
#include "versions/key_versions.h"

namespace firn::metadata {
namespace {

/// A key with more versions or uploads is evaluated in pages, in turn with the other keys.
constexpr std::uint32_t kRowsPerKeyMax = 250;

/// The room that is left in a response.
struct Room {
  std::uint32_t rows = kDueItemsMax;
  std::size_t slices = kSlicesPerBatch;
  std::uint32_t rows_of_key() const { return std::min(rows, kRowsPerKeyMax); }
};

/// Keeps only the members that rules depend on, so that a response of large records stays small.
void strip(Object& object) {
  object.parts = std::vector<PartInfo>();
  object.slices = std::vector<Slice>();
  if (object.tiered) object.tiered->slices = std::vector<TierSlice>();
  object.attributes.user_metadata = NameValues();
}

Result<> read_versions(const Reader& state, BucketId bucket, Room& room, DueKey& due) {
  TRY_LET(due.claim, query::table_claim(state, bucket, due.key));
  ScanVersions scan{.bucket = bucket, .prefix = due.key, .exact = true, .limit = room.rows_of_key()};
  if (due.progress) scan.after = ScanPoint{due.key, due.progress->below_sequence};
  TRY_LET(Page<KeyedVersion> page, scan_versions(state, scan));
  for (KeyedVersion& version : page.rows) {
    room.slices -= std::min(room.slices, count_slices(version.object));
    strip(version.object);
  }
  due.versions = std::move(page.rows);
  due.truncated = page.truncated;
  return {};
}

Result<> read_uploads(const Reader& state, BucketId bucket, std::uint32_t limit, DueKey& due) {
  PageRange range{.family = Family::uploads, .prefix = keys::uploads_prefix(bucket, due.key), .limit = limit};
  if (due.progress) range.after = keys::upload(bucket, due.key, due.progress->after_upload);
  const auto take = [](std::string_view key, std::string_view value, std::vector<Upload>& rows) -> Result<std::size_t> {
    TRY_LET(Upload upload, unseal_row<Upload>(Family::uploads, key, value));
    rows.push_back(std::move(upload));
    return value.size();
  };
  TRY_LET(Page<Upload> page, scan_page<Upload>(state, range, take));
  due.uploads = std::move(page.rows);
  due.truncated = page.truncated;
  return {};
}

Result<DueKey> read_key(const Reader& state, BucketQueue queue, std::string_view row, Room& room) {
  TRY_LET(DuePoint point, point_of_row(row));
  TRY_LET(const auto item, load<DueItem>(state, kDueItemRows.family, due_item_key(queue, point.key)));
  if (!item) return corrupt_row(kDueTimeRows.family, row, "a due time without its item");
  DueKey due{.key = std::move(point.key), .revision = item->revision, .progress = item->progress};
  TRY(queue.queue == DueQueue::uploads ? read_uploads(state, queue.bucket, room.rows_of_key(), due)
                                       : read_versions(state, queue.bucket, room, due));
  room.rows -= std::max(1U, static_cast<std::uint32_t>(due.versions.size() + due.uploads.size()));
  return due;
}

Result<Page<DueKey>> read_due_keys(const Reader& state, const ReadDueKeys& query) {
  TRY(expect_scope(state, query.bucket));
  const BucketQueue queue{query.bucket, query.queue};
  Page<DueKey> page;
  TRY_LET(const auto head, load<DueHead>(state, kDueHeadRows.family, due_head_key(queue)));
  if (!head || head->floor.time_ms > query.now_ms) return page;
  const auto cursor =
      state.scan(kDueTimeRows.family, due_time_key(queue, head->floor), due_time_key(queue, {query.now_ms + 1}));
  for (Room room; cursor->valid(); cursor->next()) {
    page.truncated = room.rows == 0 || room.slices == 0;
    if (page.truncated) break;
    TRY_LET(DueKey due, read_key(state, queue, cursor->key(), room));
    page.rows.push_back(std::move(due));
  }
  TRY(cursor->status());
  return page;
}

Result<DueQueues> list_due_queues(const Reader& state, const ListDueQueues& query) {
  DueQueues queues;
  const auto cursor = state.scan(kDueHeadRows.family, kDueHeadRows.prefix(), end_of_prefix(kDueHeadRows.prefix()));
  for (; cursor->valid(); cursor->next()) {
    TRY_LET(const BucketQueue queue, queue_of_row(cursor->key()));
    TRY_LET(const DueHead head, unseal_row<DueHead>(kDueHeadRows.family, cursor->key(), cursor->value()));
    queues.updated_ms = std::max(queues.updated_ms, head.updated_ms);
    const bool wanted = (queue.queue == DueQueue::transition) == query.transitions;
    if (!wanted || head.visit_ms > query.now_ms) continue;
    // A retired bucket is emptied as a whole.
    TRY_LET(const LogHead log, load_head(state, queue.bucket));
    if (log.mode != LogMode::silent) queues.due.push_back(queue);
  }
  TRY(cursor->status());
  return queues;
}

}  // namespace

extern const QueryType kReadDueKeys = query_type<read_due_keys>(1, Snapshot::yes);
extern const QueryType kListDueQueues = query_type<list_due_queues>(1, Snapshot::yes);

}  // namespace firn::metadata
