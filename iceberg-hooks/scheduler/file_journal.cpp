#include "file_journal.h"

#include <utility>

#include "firn/base/try.h"
#include "firn/iceberg/own_objects.h"
#include "firn/metadata/table_claims.h"
#include "firn/objects/store.h"
#include "records.h"

namespace firn::iceberg {

FileJournal::FileJournal(SchedulerContext& context, const TableKey& table, metadata::EntryFence fence)
    : context_(context), bucket_(table.bucket), prefix_(table.text() + '/'), fence_(std::move(fence)) {}

Task<> FileJournal::record(std::string_view key) {
  Changes changes{put_entry(kNewFileKind, prefix_ + own_keys_.emplace_back(key))};
  CO_TRY(co_await change_fenced(context_.metadata, fence_, std::move(changes)));
  co_return Unit{};
}

Task<> FileJournal::discard_own(bool may_be_committed) {
  for (const std::string& key : std::exchange(own_keys_, {})) CO_TRY(co_await delete_unpinned({key}, may_be_committed));
  co_return Unit{};
}

Task<> FileJournal::clear(const std::optional<std::set<std::string>>& named_keys) {
  own_keys_.clear();
  const metadata::ListEntries query{
      .scope = fence_.scope, .kind = std::string(kNewFileKind), .prefix = prefix_, .limit = metadata::kEntryChangesMax};
  for (;;) {
    CO_TRY_LET(const auto page, co_await context_.metadata.read(query));
    if (page.rows.empty()) co_return Unit{};
    // After the listing, so that it cannot have the files of a later attempt.
    CO_TRY(co_await check_fence(context_.metadata, fence_));
    Changes changes;
    std::vector<std::string> keys;
    for (const metadata::Entry& entry : page.rows) {
      changes.push_back(remove_entry(kNewFileKind, entry.key));
      std::string key = entry.key.substr(prefix_.size());
      if (!named_keys || !named_keys->contains(key)) keys.push_back(std::move(key));
    }
    const Result<> deleted = co_await delete_unpinned(std::move(keys), !named_keys);
    if (deleted.code() != Errc::no_such_bucket) CO_TRY(deleted);
    CO_TRY(co_await change_fenced(context_.metadata, fence_, std::move(changes)));
  }
}

Task<> FileJournal::delete_unpinned(std::vector<std::string> keys, bool may_be_committed) {
  // The guard may be off, so the deletion itself does not check the pins.
  const metadata::GetTableClaims query{bucket_, std::move(keys)};
  CO_TRY_LET(const auto claims, co_await context_.metadata.read(query));
  std::vector<std::string> unused;
  for (std::size_t i = 0; i < claims.size(); ++i) {
    if (claims[i] == metadata::TableClaim::pinned) continue;
    if (may_be_committed && claims[i] != metadata::TableClaim::located) continue;
    const metadata::UploadQuery uploads{.bucket = bucket_, .prefix = unused.emplace_back(query.keys[i])};
    CO_TRY_LET(const metadata::UploadPage page, co_await context_.store.list_uploads(uploads));
    for (const metadata::Upload& upload : page.uploads) {
      const Result<> aborted = co_await context_.store.abort_upload(bucket_, upload.key, upload.id);
      if (aborted.code() != Errc::no_such_upload) CO_TRY(aborted);
    }
  }
  CO_TRY(co_await delete_own_objects(context_.store, bucket_, std::move(unused)));
  co_return Unit{};
}

}  // namespace firn::iceberg
