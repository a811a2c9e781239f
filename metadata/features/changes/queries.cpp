// The queries of the change log. All read from a snapshot.
#include <algorithm>
#include <cstring>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "apply/extents.h"
#include "changes/change_rows.h"
#include "changes/trim.h"
#include "typed/define.h"
#include "versions/key_versions.h"

namespace firn::metadata {
namespace {

Result<ChangePage> read_changes(const Reader& state, const ReadChanges& query) {
  TRY(expect_scope(state, query.bucket));
  TRY_LET(const LogHead head, load_head(state, query.bucket));
  if (query.after == head.position.sequence) return ChangePage{.head = head.position};
  const Error lost = error(Errc::consumer_lost, "the log has no change after " + std::to_string(query.after));
  if (query.after < head.rows_erased || query.after > head.position.sequence) return lost;

  ChangePage page{.head = head.position};
  const std::uint64_t last = std::min(head.position.sequence, query.after + std::clamp(query.limit, 1U, kPageRowsMax));
  const auto cursor = state.scan(kChangeRows.family, sequence_key(kChangeRows, query.bucket, query.after + 1),
                                 sequence_key(kChangeRows, query.bucket, last + 1));
  std::size_t bytes = 0;
  for (std::uint64_t next = query.after + 1; next <= last && bytes < kPageBytesMax; ++next, cursor->next()) {
    TRY(cursor->status());
    // No rows were written while all consumers were lost.
    if (!cursor->valid() || sequence_of(cursor->key()) != next) return lost;
    TRY_LET(Change change, unseal_row<Change>(kChangeRows.family, cursor->key(), cursor->value()));
    page.changes.push_back(std::move(change));
    bytes += cursor->value().size();
  }
  return page;
}

/// Appends the matching consumers among the rows whose keys begin with `prefix`, until the page is full.
Result<> append_consumers(const Reader& state, const ListConsumers& query, const std::string& prefix,
                          Page<ConsumerStatus>& page) {
  const std::string from = std::max(prefix, kConsumerRows.key(query.after_bucket, query.after_name) + '\0');
  const std::string to = end_of_prefix(prefix);
  if (from >= to) return {};
  BucketId bucket;
  LogHead head;
  const auto cursor = state.scan(kConsumerRows.family, from, to);
  for (; cursor->valid(); cursor->next()) {
    if (!ScopedRows::suffix_of(cursor->key()).starts_with(query.name_prefix)) continue;
    TRY_LET(Consumer consumer, unseal_row<Consumer>(kConsumerRows.family, cursor->key(), cursor->value()));
    if (std::exchange(bucket, consumer.bucket) != consumer.bucket) {
      TRY_LET(head, load_head(state, bucket));
    }
    if (query.only_with_work && !has_work(consumer, head)) continue;
    page.truncated = page.rows.size() >= std::clamp(query.limit, 1U, kPageRowsMax);
    if (page.truncated) break;
    TRY_LET(const auto oldest, load_change(state, bucket, consumer.cursor.sequence + 1));
    page.rows.push_back({std::move(consumer), head.position, oldest ? oldest->time_ms : 0});
  }
  return cursor->status();
}

Result<Page<ConsumerStatus>> list_consumers(const Reader& state, const ListConsumers& query) {
  TRY(expect_scope(state, query.scope));
  Page<ConsumerStatus> page;
  if (within_group(query.scope.value) != 0) {
    TRY(append_consumers(state, query, kConsumerRows.key(query.scope, query.name_prefix), page));
  } else if (!query.only_with_work) {
    TRY(append_consumers(state, query, kConsumerRows.prefix(), page));
  } else {
    const auto busy =
        state.scan(kBusyLogRows.family, kBusyLogRows.key(query.after_bucket), end_of_prefix(kBusyLogRows.prefix()));
    for (; busy->valid() && !page.truncated; busy->next()) {
      TRY(append_consumers(state, query, kConsumerRows.key(ScopedRows::scope_of(busy->key()), query.name_prefix),
                           page));
    }
    TRY(busy->status());
  }
  return page;
}

Result<ScanPage> scan_bucket(const Reader& state, const ScanBucket& query) {
  TRY(expect_scope(state, query.bucket));
  TRY_LET(const LogHead head, load_head(state, query.bucket));
  const ScanVersions scan{.bucket = query.bucket, .after = query.after, .limit = query.limit};
  TRY_LET(Page<KeyedVersion> versions, scan_versions(state, scan));
  return ScanPage{.versions = std::move(versions), .position = head.position, .after = query.after};
}

Result<SharedBytes> load_inline_slice(const Reader& state, const Slice& slice) {
  const std::string key = keys::inline_body(slice.extent.counter);
  TRY_LET(const auto body, get_row(state, Family::inline_bodies, key));
  if (!body || slice.offset > body->size() || slice.length > body->size() - slice.offset) {
    return corrupt_row(Family::inline_bodies, key, "a slice exceeds the inline body");
  }
  Buffer buffer(static_cast<std::size_t>(slice.length));
  std::memcpy(buffer.data(), body->data() + slice.offset, buffer.size());
  const auto owner = std::make_shared<const Buffer>(std::move(buffer));
  return SharedBytes{owner, owner->view()};
}

Result<FoundObject> find_held_bytes(const Reader& state, const FindHeldBytes& query) {
  TRY(expect_scope(state, query.bucket));
  TRY_LET(const Progress progress, load_progress(state));
  FoundObject found{.object = query.record, .next_freed = progress.next_freed};
  for (const Slice& slice : query.record.slices) {
    TRY_LET(const auto held, find_held(state, slice.extent));
    if (!held) return error(Errc::source_changed, "extent " + to_string(slice.extent) + " is no longer referenced");
    if (!slice.is_inline()) continue;
    TRY_LET(SharedBytes body, load_inline_slice(state, slice));
    found.inline_bodies.push_back(std::move(body));
  }
  return found;
}

Result<Page<ChangeLogStatus>> list_change_logs(const Reader& state, const ListChangeLogs& query) {
  const auto take = [&](std::string_view key, std::string_view,
                        std::vector<ChangeLogStatus>& rows) -> Result<std::size_t> {
    const BucketId bucket = ScopedRows::scope_of(key);
    TRY_LET(const LogHead head, load_head(state, bucket));
    TRY_LET(const std::vector<Consumer> consumers, load_consumers(state, bucket));
    TRY_LET(const ChangeLogStatus status, log_status(state, bucket, head, consumers));
    rows.push_back(status);
    return sizeof status;
  };
  const PageRange range{kBusyLogRows.family, kBusyLogRows.prefix(), kBusyLogRows.key(query.after_bucket), kPageRowsMax};
  return scan_page<ChangeLogStatus>(state, range, take);
}

}  // namespace

extern const QueryType kReadChanges = query_type<read_changes>(1, Snapshot::yes);
extern const QueryType kListConsumers = query_type<list_consumers>(1, Snapshot::yes);
extern const QueryType kScanBucket = query_type<scan_bucket>(1, Snapshot::yes);
extern const QueryType kFindHeldBytes = query_type<find_held_bytes>(1, Snapshot::yes);
extern const QueryType kListChangeLogs = query_type<list_change_logs>(1, Snapshot::yes);

}  // namespace firn::metadata
