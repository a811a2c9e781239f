#include "remote/peer_drive.h"

#include <algorithm>
#include <span>
#include <utility>

#include "firn/base/retry.h"
#include "firn/base/sleep.h"

namespace firn::volume {

using wire::FrameKind;

namespace {

/// The exponential backoff after a rejection. A busy drive completes tens of records in that time.
constexpr Backoff kSlowDownBackoff{std::chrono::milliseconds(20), std::chrono::milliseconds(1'000)};

/// Turns share the connections among drives, and a thread that is always busy may keep them from others for longer.
constexpr std::chrono::milliseconds kTurnPatience{1'000};

}  // namespace

PeerDrive::PeerDrive(std::shared_ptr<Peer> peer, const wire::ServedDrive& drive)
    : peer_(std::move(peer)),
      index_(drive.index),
      opening_(drive.opening),
      turns_(std::make_shared<Admission>(peer_->runtime(), peer_->options().drive_bytes_max)) {}

Task<> PeerDrive::ask(Call& call, std::uint64_t record_bytes) {
  CO_TRACE_CONTEXT(call.traced);
  // Send even if the wait times out: the peer has its own limit.
  const auto turn = co_await turns_->take(wire::weight(record_bytes), kTurnPatience);
  for (std::uint64_t failures = 1;; ++failures) {
    co_await peer_->ask(call);
    if (call.outcome().code() != Errc::slow_down) co_return call.outcome();
    co_await async_sleep(kSlowDownBackoff.after(failures));
    call.begin_again();
  }
}

Error PeerDrive::broken() const {
  return error(Errc::drive_unreachable, "node " + std::to_string(peer_->node().value) + ": invalid response");
}

Task<> PeerDrive::ask_plainly(FrameKind kind) {
  Call call(kind);
  call.frame.begin(kind, 0);
  wire::put_drive(call.frame, target());
  co_return co_await ask(call, 0);
}

Task<> PeerDrive::append(Append request) { return send_record(FrameKind::append, request); }

Task<> PeerDrive::append_synced(Append request) {
  if (!syncs_apart_.load(std::memory_order_relaxed)) {
    Result<> outcome = co_await send_record(FrameKind::append_synced, request);
    if (outcome.code() != Errc::not_implemented) co_return outcome;
    syncs_apart_.store(true, std::memory_order_relaxed);
  }
  co_return co_await DriveService::append_synced(request);
}

Task<> PeerDrive::send_record(FrameKind kind, Append request) {
  if (request.record.size() < kPageBytes || request.record.size() > wire::kPayloadBytesMax) {
    co_return error(Errc::invalid_argument, "append: invalid lengths");
  }
  Call call(kind);
  call.frame.begin(kind, 0);
  wire::put_append(call.frame, opening_, index_, request);
  call.frame.set_payload(request.record);
  co_return co_await ask(call, request.record.size());
}

Task<> PeerDrive::sync() { return ask_plainly(FrameKind::sync); }

Task<> PeerDrive::sync_index() { return ask_plainly(FrameKind::sync_index); }

Task<RecordBytes> PeerDrive::read(RecordKey key, ByteRange range) {
  if (range.offset > kChunkBytesMax || range.length > kChunkBytesMax - range.offset) {
    co_return error(Errc::invalid_argument, "read: range exceeds the maximum record size");
  }
  Call call(FrameKind::read);
  call.frame.begin(FrameKind::read, 0);
  wire::put_read(call.frame, {.drive = index_, .key = key, .range = range});
  CO_TRY(co_await ask(call, range.length));
  const auto first_block = wire::decode_first_block(call.body());
  if (!first_block) co_return broken();
  RecordBytes bytes;
  bytes.memory = call.take_payload();
  bytes.first_block = *first_block;
  // The bytes prove themselves to the caller, their number does not.
  const std::uint64_t first = range.offset / kBlockBytes;
  const std::uint64_t wanted = range.length == 0 ? 0 : round_up_to_page(range.end()) - first * kBlockBytes;
  if (bytes.memory.size() != kPageBytes + wanted || bytes.first_block != first) co_return broken();
  co_return bytes;
}

Task<> PeerDrive::remove(std::vector<ExtentId> extents) {
  for (std::span<const ExtentId> left = extents; !left.empty();) {
    const auto part = left.first(std::min(left.size(), wire::kExtentsPerRemove));
    left = left.subspan(part.size());
    Call call(FrameKind::remove);
    call.frame.begin(FrameKind::remove, 0);
    wire::put_drive(call.frame, target());
    for (const ExtentId& extent : part) {
      call.frame.put(wire::ExtentBody{.lease = extent.lease.value, .counter = extent.counter});
    }
    CO_TRY(co_await ask(call, part.size_bytes()));
  }
  co_return Unit{};
}

Task<std::vector<RecordInfo>> PeerDrive::list(RecordKey after, std::size_t limit) {
  std::vector<RecordInfo> rows;
  while (rows.size() < limit) {
    Call call(FrameKind::list);
    call.frame.begin(FrameKind::list, 0);
    const auto wanted = static_cast<std::uint32_t>(std::min<std::size_t>(limit - rows.size(), wire::kRowsPerList));
    wire::put_list(call.frame, {.drive = index_, .after = after, .limit = wanted});
    CO_TRY(co_await ask(call, wire::kBodyBytesMax));
    auto answer = wire::decode_rows(call.body());
    const bool sound = answer && answer->rows.size() <= wanted && (answer->complete || !answer->rows.empty());
    if (!sound) co_return broken();
    rows.insert(rows.end(), answer->rows.begin(), answer->rows.end());
    if (answer->complete) break;
    after = rows.back().key;
  }
  co_return rows;
}

Task<> PeerDrive::raise_epoch(SetId set, SetEpoch epoch) {
  Call call(FrameKind::raise_epoch);
  call.frame.begin(FrameKind::raise_epoch, 0);
  wire::put_epoch(call.frame, {.target = target(), .set = set, .epoch = epoch});
  co_return co_await ask(call, 0);
}

Task<DriveUsage> PeerDrive::usage() {
  Call call(FrameKind::usage);
  call.frame.begin(FrameKind::usage, 0);
  wire::put_drive(call.frame, target());
  CO_TRY(co_await ask(call, 0));
  const auto found = wire::decode_usage(call.body());
  if (!found) co_return broken();
  co_return *found;
}

}  // namespace firn::volume
