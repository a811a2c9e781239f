#include "reader/verification.h"

#include <fmt/format.h>

#include <algorithm>
#include <functional>
#include <utility>

#include "firn/base/buffer.h"
#include "firn/import/key_sync.h"
#include "firn/metadata/checksum.h"
#include "reader/table_walk.h"

namespace firn::bucket_backup {
namespace {

constexpr std::size_t kCheckedPieceBytes = 256 << 10;

Error damage(std::string reason) { return client_error(kDamagedAtTarget, std::move(reason)); }

class Verification {
 public:
  explicit Verification(const RunContext& context)
      : context_(context),
        source_(context.session, {context.request.target.bucket, context.request.target.region, true}),
        listing_(context.archive.s3(), "", "") {}

  Task<> check_objects() {
    IndexReader index = context_.read_index();
    const std::string all;
    while (true) {
      CO_TRY_LET(std::vector<Row> rows, co_await next_rows(index, all));
      if (rows.empty()) co_return Unit{};
      std::vector<Row> unproven;
      for (Row& row : rows) {
        ++context_.report.listed;
        if (row.state == Row::State::skipped) {
          context_.fail_skipped(row);
          continue;
        }
        CO_TRY_LET(const bool is_listed, co_await lists(row));
        if (!is_listed) unproven.push_back(std::move(row));
      }
      const std::function<Task<>(std::size_t)> each = [&](std::size_t i) { return check(unproven[i]); };
      CO_TRY(co_await run_in_window(context_.session.checks, unproven.size(), 1, each));
    }
  }

 private:
  Task<bool> lists(const Row& row) {
    if (context_.request.is_deep) co_return false;
    for (;; listing_.pop()) {
      CO_TRY_LET(const importing::ListedKey* const listed, co_await listing_.peek());
      if (listed == nullptr || listed->key > row.key) co_return false;
      if (listed->key != row.key) continue;
      co_return std::ranges::any_of(listed->versions, [&row](const metadata::SourceVersion& each) {
        return each.id == row.version_id && each.size_bytes == row.size_bytes && each.etag == row.etag;
      });
    }
  }

  Task<> check(const Row& row) {
    importing::LastEncryption unused;
    const importing::Destination none;
    importing::Worker worker{context_.session, none, source_, unused};
    const importing::KeyStep attempt = [&] { return check_once(row); };
    CO_TRY_LET(const std::optional<Error> failure, co_await importing::repeat_for_key(worker, attempt, nullptr));
    if (failure) context_.fail(row.key, importing::describe(*failure));
    co_return Unit{};
  }

  /// A store may skip keys in its listing, or list another ETag than it serves.
  Task<> check_once(const Row& row) {
    CO_TRY_LET(const auto found, co_await context_.archive.find(target_key(row.key), row.version_id));
    if (!found) co_return damage("it is missing at the target");
    if (found->size_bytes != row.size_bytes) {
      co_return damage(fmt::format("it has {} bytes at the target, and not {}", found->size_bytes, row.size_bytes));
    }
    if (found->etag != row.etag) co_return damage("it has changed at the target");
    if (!context_.request.is_deep) co_return Unit{};
    co_return co_await read(row);
  }

  Task<> read(const Row& row) {
    importing::Session& session = context_.session;
    const Budget::Share share =
        co_await session.window.acquire(transfer_cost(row.size_bytes, session.options.bytes_per_second));
    const importing::Source::Fields none;
    const metadata::SourceVersion version = target_version(row);
    const std::string key = target_key(row.key);
    CO_TRY_LET(const auto download, co_await source_.get(key, version, none, none));
    metadata::RunningChecksum checksum(row.original.checksum.algorithm);
    Buffer buffer(kCheckedPieceBytes);
    while (true) {
      CO_TRY_LET(const std::size_t count, co_await download->read(buffer.span()));
      if (count == 0) break;
      checksum.update(buffer.view().first(count));
      context_.report.copied_bytes += count;
      CO_TRY(co_await session.throttle(count));
    }
    if (checksum.finish() == row.original.checksum.value) co_return Unit{};
    co_return client_error(Errc::bad_digest, "its bytes have changed at the target");
  }

  const RunContext& context_;
  importing::Source source_;
  VersionLister listing_;
};

}  // namespace

Task<> verify_point(const RunContext& context) {
  context.report.state = "objects";
  Verification verification(context);
  CO_TRY(co_await verification.check_objects());
  context.report.state = "tables";
  std::vector<const PointTable*> tables;
  for (const PointTable& table : context.point.tables) tables.push_back(&table);
  // In this order, each page of the index is read a few times at most.
  std::ranges::sort(tables, {}, &PointTable::metadata_location);
  IndexReader index = context.read_index();
  std::uint64_t done = 0;
  for (const PointTable* const table : tables) {
    CO_TRY(co_await walk_table(context, index, *table, nullptr));
    context.session.report.set("tables", ++done);
  }
  co_return Unit{};
}

}  // namespace firn::bucket_backup
