#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "firn/metadata/catalog.h"

/// The queue of tables that have changed since maintenance last checked them. See docs/internals/decisions/0046.
///
/// It consists of entries in the scope of each metadata group. Apply adds a table when it is committed to, becomes
/// fully pinned, or is dropped. The scheduler removes both of a table's entries in one ChangeEntries.
namespace firn::metadata {

/// Key: `timed_key` of the first change. No value.
inline constexpr std::string_view kTableQueueKind = "table-queue";
/// Key: the table's. Value: the key of its entry in the queue.
inline constexpr std::string_view kTableQueuedKind = "table-queued";
/// Entries of kinds with this prefix can be written while the drives are full, because maintenance frees space.
inline constexpr std::string_view kTableKindPrefix = "table-";
inline constexpr std::size_t kTimeKeyBytes = 16;
inline constexpr std::size_t kTableKeyBytesMax = kEntryKeyBytesMax - kTimeKeyBytes;

/// "b", then the bucket and the id in hexadecimal. Keys sort as `ListAllTables` does.
std::string table_key(BucketId bucket, const TableId& id);
/// The time in hexadecimal, then `table`.
std::string timed_key(UnixMs time, std::string_view table);

/// Command: adds the tables that are not in the queue yet. At most kPageRowsMax.
struct QueueTables {
  using Response = Revision;
  BucketId scope;  ///< A `group_scope`.
  std::vector<std::string> tables;
};

/// Query: the live tables, without views, ordered by bucket and id.
struct ListAllTables {
  using Response = Page<Table>;
  BucketId scope;         ///< A bucket, or `group_scope` for all buckets of a metadata group.
  BucketId after_bucket;  ///< With `after_id`: the last row of the previous page. Zero: from the start.
  TableId after_id;
};

/// Query: several listings in the group of `scope`, from one snapshot and with one read barrier.
struct ListEntriesTogether {
  using Response = std::vector<Page<Entry>>;
  BucketId scope;
  std::vector<ListEntries> listings;
};

}  // namespace firn::metadata
