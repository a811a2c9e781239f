#include "firn/objects/quota_ledger.h"

#include <algorithm>
#include <string>
#include <utility>

#include "firn/base/try.h"
#include "firn/metadata/request_client.h"
#include "firn/metadata/shared_bytes.h"
#include "firn/objects/store.h"

namespace firn::objects {
namespace {

constexpr std::chrono::seconds kCountLifetimeMin{1};
/// Routine counting takes at most this fraction of the time.
constexpr int kCountShare = 20;
constexpr int kCountAttemptsMax = 3;
/// An empty part has a record too.
constexpr std::uint64_t kPartBytesMin = 64;

/// The shared bytes need a snapshot, so they are left out if `pending_bytes` fit without them.
Task<metadata::CountedUsage> read_usage(metadata::Client& client, BucketId bucket, std::uint64_t pending_bytes,
                                        std::uint64_t quota_bytes) {
  metadata::CountedUsage plain;
  CO_TRY_LET(plain.usage, co_await client.usage(bucket));
  if (plain.usage.uploads == 0 && plain.counted_bytes() + pending_bytes <= quota_bytes) co_return plain;
  co_return co_await client.read(metadata::GetCountedUsage{bucket});
}

Task<std::uint64_t> bytes_of_upload(metadata::Client& client, BucketId bucket, const metadata::Upload& upload) {
  constexpr std::uint32_t kPartsPerPage = 1000;
  std::uint64_t bytes = 0;
  for (std::uint32_t marker = 0;;) {
    const auto page = co_await client.list_parts(bucket, upload.key, upload.id, marker, kPartsPerPage);
    if (page.code() == Errc::no_such_upload) co_return bytes;
    if (!page) co_return page.error();
    for (const metadata::Part& part : page->parts) bytes += std::max(part.size_bytes, kPartBytesMin);
    if (!page->truncated) co_return bytes;
    marker = page->next_part_number_marker;
  }
}

Task<std::uint64_t> bytes_of_open_uploads(metadata::Client& client, BucketId bucket) {
  std::uint64_t bytes = 0;
  for (metadata::UploadQuery query{.bucket = bucket};;) {
    CO_TRY_LET(const metadata::UploadPage page, co_await client.list_uploads(query));
    for (const metadata::Upload& upload : page.uploads) {
      CO_TRY_LET(const std::uint64_t own, co_await bytes_of_upload(client, bucket, upload));
      bytes += own;
    }
    if (!page.truncated) co_return bytes;
    query.key_marker = page.next_key_marker;
    query.upload_id_marker = page.next_upload_id_marker;
  }
}

}  // namespace

QuotaLedger::Reservation::Reservation(std::shared_ptr<QuotaLedger> ledger, std::uint64_t bytes)
    : ledger_(std::move(ledger)), bytes_(bytes) {
  const std::lock_guard lock(ledger_->mutex_);
  ledger_->in_progress_ += bytes_;
  with_others_ = ledger_->in_progress_;
}

QuotaLedger::Reservation::~Reservation() {
  if (!ledger_) return;
  const std::lock_guard lock(ledger_->mutex_);
  ledger_->in_progress_ -= bytes_;
  if (leaves_part_) ledger_->ended_parts_ += bytes_;
}

// The write is entered before the usage is read, so another write is never missing from both.
Task<QuotaLedger::Reservation> QuotaLedger::reserve(Store& store, std::uint64_t quota_bytes, std::uint64_t bytes,
                                                    Write write, metadata::ReadToken token) {
  // A write of this node is applied here before it ends, so it needs no new barrier to be seen.
  metadata::RequestClient client(store.metadata(), token);
  if (write == Write::part) bytes = std::max(bytes, kPartBytesMin);
  Reservation reservation(shared_from_this(), write == Write::completion ? 0 : bytes);
  const std::uint64_t pending = write == Write::completion ? bytes : reservation.with_others_;
  CO_TRY_LET(metadata::CountedUsage stored, co_await read_usage(client, bucket_, pending, quota_bytes));
  std::uint64_t used = stored.counted_bytes() + pending;
  // A completion moves bytes from the parts to the usage. In this order they may count twice, but never not at all.
  for (int attempt = 0; write != Write::completion && attempt < kCountAttemptsMax; ++attempt) {
    const std::uint64_t before = stored.counted_bytes(), uploads = stored.usage.uploads;
    if (uploads == 0 || before + pending > quota_bytes) break;
    CO_TRY_LET(const std::uint64_t parts, co_await part_bytes(client, quota_bytes - before - pending, uploads));
    CO_TRY_LET(stored, co_await client.read(metadata::GetCountedUsage{bucket_}));
    used = stored.counted_bytes() + pending + parts;
    if (used <= quota_bytes || stored.counted_bytes() == before) break;
  }
  if (used > quota_bytes) {
    co_return client_error(Errc::quota_exceeded,
                           "The bucket's quota of " + std::to_string(quota_bytes) + " bytes is exceeded.");
  }
  reservation.leaves_part_ = write == Write::part;
  co_return std::move(reservation);
}

Task<std::uint64_t> QuotaLedger::part_bytes(metadata::Client& client, std::uint64_t room_bytes, std::uint64_t uploads) {
  const Time start = std::chrono::steady_clock::now();
  std::uint64_t ended = 0, estimate = 0;
  bool is_recent = false, is_exact = false;
  {
    const std::lock_guard lock(mutex_);
    ended = ended_parts_;
    estimate = counted_parts_ + (ended_parts_ - ended_parts_at_count_);
    is_recent = start < count_valid_until_;
    is_exact = ended == ended_parts_at_count_ && uploads == uploads_at_count_ && room_bytes == room_at_count_;
  }
  if (is_recent && (is_exact || estimate <= room_bytes)) co_return estimate;
  CO_TRY_LET(const std::uint64_t counted, co_await bytes_of_open_uploads(client, bucket_));
  const Time end = std::chrono::steady_clock::now();
  const std::lock_guard lock(mutex_);
  counted_parts_ = counted;
  ended_parts_at_count_ = ended;
  uploads_at_count_ = uploads;
  room_at_count_ = room_bytes;
  count_valid_until_ = end + std::max<Time::duration>(kCountLifetimeMin, (end - start) * kCountShare);
  co_return counted;
}

}  // namespace firn::objects
