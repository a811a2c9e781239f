#include "reader/object_restorer.h"

#include <boost/asio/co_spawn.hpp>
#include <boost/asio/use_awaitable.hpp>
#include <functional>
#include <utility>

#include "firn/import/key_sync.h"
#include "firn/objects/names.h"

namespace firn::bucket_backup {
namespace {

/// Beyond this number, every key counts as failed.
constexpr std::size_t kFailedKeysMax = 100'000;

bool has_bytes_of(const metadata::Object& version, const Row& row) {
  return version.size_bytes == row.size_bytes && (version.etag == row.original.etag || version.etag == row.etag);
}

/// Metadata can outlive its bytes, as after the loss of too many drives.
Task<> check_readable(objects::Store& store, BucketId bucket, std::string key, bool reads_all) {
  CO_TRY_LET(const metadata::FoundObject found, co_await store.find_with_bodies(bucket, key));
  const std::uint64_t length = found.object.stored_bytes();
  if (length == 0) co_return Unit{};
  CO_TRY_LET(const auto reader, store.read_stored(found, {.length = reads_all ? length : 1}));
  for (;;) {
    CO_TRY_LET(const ByteView run, co_await reader->next());
    if (run.empty()) co_return Unit{};
  }
}

}  // namespace

ObjectRestorer::ObjectRestorer(const RunContext& context, const importing::Destination& destination)
    : context_(context), destination_(destination), threads_(context.session.runtime.io_threads()) {}

Task<> ObjectRestorer::restore(std::vector<Row> rows) {
  const std::function<Task<>(std::size_t)> each = [&](std::size_t i) { return dispatch(rows[i]); };
  co_return co_await run_in_window(context_.session.copied_keys, rows.size(), 1, each);
}

Task<> ObjectRestorer::restore_missing(std::vector<Row> rows) {
  const std::function<Task<>(std::size_t)> each = [&](std::size_t i) { return dispatch_if_missing(rows[i]); };
  co_return co_await run_in_window(context_.session.copied_keys, rows.size(), 1, each);
}

Task<> ObjectRestorer::dispatch_if_missing(const Row& row) {
  const auto found = co_await context_.session.store.find(destination_.bucket, row.key);
  if (found) co_return Unit{};
  co_return co_await dispatch(row);
}

bool ObjectRestorer::has_failed(const std::string& key) const {
  return failed_.size() >= kFailedKeysMax || failed_.contains(key);
}

Task<> ObjectRestorer::dispatch(const Row& row) {
  importing::Session& session = context_.session;
  auto& thread = session.runtime.io(session.next_thread++ % threads_.size());
  CO_TRY_LET(const bool is_restored,
             co_await boost::asio::co_spawn(thread, restore_row(row), boost::asio::use_awaitable));
  ++context_.report.listed;
  if (!is_restored && failed_.size() < kFailedKeysMax) failed_.insert(row.key);
  co_return Unit{};
}

Task<bool> ObjectRestorer::restore_row(const Row& row) {
  if (row.state == Row::State::skipped) {
    context_.fail_skipped(row);
    co_return false;
  }
  std::unique_ptr<ThreadState>& state = threads_.at(Runtime::current());
  if (!state) {
    const push::Target& target = context_.request.target;
    state =
        std::make_unique<ThreadState>(context_.session, importing::SourceBucket{target.bucket, target.region, true});
  }
  importing::Worker worker{context_.session, destination_, state->source, state->last_encryption};
  worker.original = &row.original;
  worker.source_key = target_key(row.key);
  std::string difference;
  const importing::KeyStep step = [&] { return attempt(worker, row, difference); };
  CO_TRY_LET(const std::optional<Error> failure, co_await importing::repeat_for_key(worker, step, nullptr));
  if (failure) context_.fail(row.key, importing::describe(*failure));
  if (!difference.empty()) context_.session.report.differ(context_.report, {.key = row.key, .reason = difference});
  co_return !failure && difference.empty();
}

Task<> ObjectRestorer::attempt(importing::Worker& worker, const Row& row, std::string& difference) {
  if (!objects::check_key(row.key)) co_return client_error(Errc::invalid_request, "Firn rejects the key");
  const metadata::ScanVersions query{.bucket = destination_.bucket, .prefix = row.key, .exact = true, .limit = 1};
  CO_TRY_LET(const auto page, co_await context_.session.store.metadata().read(query));
  const metadata::Object* const newest = page.rows.empty() ? nullptr : &page.rows.front().object;
  const bool exists = newest != nullptr && !newest->delete_marker;
  const bool is_same = exists && has_bytes_of(*newest, row), overwrites = context_.request.overwrites;
  bool has_bytes = false;
  if (is_same) {
    const Result<> read = co_await check_readable(context_.session.store, destination_.bucket, row.key, overwrites);
    has_bytes = read.has_value();
  }
  if (has_bytes && overwrites && newest->attributes.tags != row.original.tags) {
    CO_TRY(co_await context_.session.store.put_tags(destination_.bucket, row.key, row.original.tags));
  }
  // Headers and user metadata change only together with the time.
  if (has_bytes && (!overwrites || newest->modified_ms == row.original.modified_ms)) co_return Unit{};
  if (exists && !overwrites) {
    difference = is_same ? "it exists and cannot be read" : "it exists with other bytes";
    co_return Unit{};
  }
  // The commit fails if a client writes the key meanwhile.
  const metadata::NewestVersion expected = newest != nullptr ? std::optional(newest->order) : std::nullopt;
  const metadata::SourceVersion version = target_version(row);
  const auto copied = co_await importing::copy_version(worker, row.key, version, expected, nullptr);
  if (copied.code() == Errc::source_changed)
    co_return client_error(kDamagedAtTarget, "it is missing or has changed at the target");
  // A table's readers need only the bytes.
  if (has_bytes && copied.code() == Errc::object_pinned) co_return Unit{};
  CO_TRY(copied);
  co_return Unit{};
}

}  // namespace firn::bucket_backup
