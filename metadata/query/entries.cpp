#include "firn/metadata/counters.h"
#include "firn/metadata/request_client.h"
#include "firn/metadata/table_queue.h"
#include "query/query.h"
#include "rows/scoped.h"
#include "typed/define.h"

namespace firn::metadata {
namespace {

Result<std::uint32_t> get_feature_level(const Reader& state, const GetFeatureLevel&) {
  TRY_LET(const Progress progress, load_progress(state));
  return progress.feature_level;
}

/// Needs no snapshot: a bucket that exists after the entry was read had not lost any entry to its deletion.
Result<std::optional<Entry>> get_entry(const Reader& state, const GetEntry& query) {
  TRY_LET(auto entry, kEntryRows.get<Entry>(state, query.scope, entry_suffix(query.kind, query.key)));
  TRY(expect_scope(state, query.scope));
  if (entry) entry->key = query.key;
  return entry;
}

Result<Page<Entry>> list_entries(const Reader& state, const ListEntries& query) {
  TRY(expect_scope(state, query.scope));
  const std::string of_kind = kEntryRows.key(query.scope, entry_suffix(query.kind, {}));
  PageRange range{.family = kEntryRows.family, .prefix = of_kind + query.prefix, .limit = query.limit};
  if (query.start_after) range.after = of_kind + *query.start_after;
  const auto take = [&](std::string_view key, std::string_view value, std::vector<Entry>& rows) -> Result<std::size_t> {
    TRY_LET(Entry entry, unseal_row<Entry>(kEntryRows.family, key, value));
    entry.key = key.substr(of_kind.size());
    rows.push_back(std::move(entry));
    return key.size() + value.size();
  };
  return scan_page<Entry>(state, range, take);
}

Result<ListEntriesTogether::Response> list_together(const Reader& state, const ListEntriesTogether& query) {
  ListEntriesTogether::Response pages;
  for (const ListEntries& listing : query.listings) {
    TRY_LET(Page<Entry> page, list_entries(state, listing));
    pages.push_back(std::move(page));
  }
  return pages;
}

Result<Upload> run_find_upload(const Reader& state, const FindUpload& find) {
  return query::find_upload(state, find.bucket, find.key, find.upload);
}

Result<PartPage> run_list_parts(const Reader& state, const ListParts& list) {
  return query::list_parts(state, {list.bucket, list.key, list.upload, list.part_number_marker, list.max_parts});
}

Result<UploadPage> run_list_uploads(const Reader& state, const ListUploads& list) {
  return query::list_uploads(state, list);
}

Result<BucketUsage> run_get_usage(const Reader& state, const GetUsage& get) { return query::usage(state, get.bucket); }

Result<Counters> get_counters(const Reader& state, const GetCounters&) {
  TRY_LET(const Progress progress, load_progress(state));
  return Counters{progress.next_freed, progress.next_lease};
}

}  // namespace

extern const QueryType kGetCounters = query_type<get_counters>(1, Snapshot::no);
extern const QueryType kFindUpload = query_type<run_find_upload>(1, Snapshot::no);
extern const QueryType kListParts = query_type<run_list_parts>(1, Snapshot::yes);
extern const QueryType kListUploads = query_type<run_list_uploads>(1, Snapshot::yes);
extern const QueryType kGetUsage = query_type<run_get_usage>(1, Snapshot::no);
extern const QueryType kGetFeatureLevel = query_type<get_feature_level>(1, Snapshot::no);
extern const QueryType kGetEntry = query_type<get_entry>(1, Snapshot::no);
extern const QueryType kListEntries = query_type<list_entries>(1, Snapshot::yes);
extern const QueryType kListEntriesTogether = query_type<list_together>(1, Snapshot::yes);

}  // namespace firn::metadata
