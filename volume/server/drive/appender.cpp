#include "server/drive/appender.h"

#include <cstring>

#include "firn/base/clock.h"
#include "server/index_rebuild.h"

namespace firn::volume {
namespace {

Result<> check_append(const Append& request) {
  const std::size_t bytes = request.record.size();
  const bool lengths = bytes >= kPageBytes && bytes % kPageBytes == 0 && bytes - kPageBytes <= request.chunk_bytes &&
                       request.chunk_bytes <= kChunkBytesMax && request.chunk_bytes % kBlockBytes == 0;
  const bool aligned = reinterpret_cast<std::uintptr_t>(request.record.data()) % kPageBytes == 0;
  if (!lengths || !aligned) return error(Errc::invalid_argument, "append: invalid lengths or alignment");
  if (!erasure::valid(request.shape) || request.key.shard >= request.shape.total()) {
    return error(Errc::invalid_argument, "append: invalid erasure coding or shard number");
  }
  return {};
}

}  // namespace

Task<> Appender::append(Append request) {
  const DriveCore::Pass pass(core_);
  const CallCounter::Call call(appends_);
  CO_TRY(check_append(request));
  std::optional<Result<Reserved>> outcome;
  {
    const std::lock_guard lock(core_.mutex);
    outcome = try_reserve(core_.lanes.clients, request.record.size(), &request);
  }
  if (!outcome) outcome = co_await reserve(core_.lanes.clients, request.record.size(), &request);
  CO_TRY_LET(Reserved reserved, std::move(*outcome));
  fill_header(request, reserved);
  co_return co_await write_record(core_.lanes.clients, std::move(reserved), request.key, request.record);
}

std::optional<Result<Reserved>> Appender::try_reserve(Lane& lane, std::uint64_t record_bytes, const Append* request) {
  if (core_.is_closed()) return Result<Reserved>(core_.refusal());
  if (index_.is_full())
    return Result<Reserved>(error(Errc::drive_full, core_.directory + " has no space left for its index"));
  // Checked each time: the epoch may have been raised while this append waited.
  if (request != nullptr) {
    if (auto admitted = epochs_.admits(request->set, request->set_epoch); !admitted)
      return Result<Reserved>(admitted.error());
  }
  if (lane.prepared && !(lane.current && lane.current->has_room(record_bytes))) rotate(lane);
  if (!lane.current || !lane.current->has_room(record_bytes)) return std::nullopt;
  if (!lane.current->is_allocated(record_bytes)) return std::nullopt;
  if (!lane.current->in_window(record_bytes) || !flusher_.has_room(record_bytes)) return std::nullopt;
  Reserved reserved{lane.current, lane.current->reserve(record_bytes)};
  prepare_ahead(lane);
  return Result<Reserved>(std::move(reserved));
}

Task<Reserved> Appender::reserve(Lane& lane, std::uint64_t record_bytes, const Append* request) {
  std::uint64_t awaited_attempt = 0;
  for (;;) {
    std::unique_lock lock(core_.mutex);
    if (auto outcome = try_reserve(lane, record_bytes, request)) co_return std::move(*outcome);
    const bool full = !lane.current || !lane.current->has_room(record_bytes);
    if ((full || !lane.current->is_allocated(record_bytes)) && !lane.preparing) {
      // An attempt that began after this append found no room has failed.
      if (awaited_attempt != 0 && lane.attempts >= awaited_attempt && lane.refusal) co_return *lane.refusal;
      full ? prepare_in_background(lane) : grow_in_background();
      awaited_attempt = lane.attempts + 1;
    }
    // The waiter must request the flush: a rewrite flushes only after many records, and a running flush may cover
    // little.
    if (!flusher_.has_room(record_bytes)) flusher_.flush_in_background();
    co_await core_.room.wait(lock);
  }
}

void Appender::rotate(Lane& lane) {
  if (lane.current) {
    core_.lanes.closing.push_back(std::move(lane.current));
    core_.owner.wake_janitor();
  }
  lane.current = std::move(lane.prepared);
  lane.prepared.reset();
  lane.prepared_ahead = false;
}

void Appender::prepare_ahead(Lane& lane) {
  if (lane.current->unallocated_bytes() > 0) {
    // Half a step before the allocated space ends, and once for each step.
    const std::uint64_t allocated = lane.current->allocated_bytes;
    if (lane.preparing || lane.current->is_allocated(growth_step_bytes(allocated) / 2)) return;
    if (std::exchange(lane.grown_ahead_from_bytes, allocated) != allocated) grow_in_background();
    return;
  }
  // Prepare once, when the segment is half full. On a full drive, only an append without space retries.
  if (lane.prepared_ahead || lane.may_take_the_spare || lane.current->tail_bytes() < core_.identity.segment_bytes / 2)
    return;
  lane.prepared_ahead = true;
  if (!lane.prepared && !lane.preparing) prepare_in_background(lane);
}

void Appender::fill_header(const Append& request, const Reserved& reserved) const {
  RecordHeader& header = *reinterpret_cast<RecordHeader*>(request.record.data());
  // All but the block checksums, which the caller has filled in.
  std::memset(request.record.data(), 0, offsetof(RecordHeader, block_xxh3));
  std::memset(header.reserved3, 0, sizeof header.reserved3);
  const SegmentIdentity& segment = reserved.segment->identity();
  header.version = kRecordVersion;
  header.shard = request.key.shard;
  header.data_shards = request.shape.data;
  header.parity_shards = request.shape.parity;
  header.set = request.set.value;
  header.set_epoch = request.set_epoch.value;
  header.lease = request.key.extent.lease.value;
  header.counter = request.key.extent.counter;
  header.extent_bytes = request.extent_bytes;
  header.stripe = request.key.stripe;
  header.chunk_bytes = request.chunk_bytes;
  header.stored_bytes = static_cast<std::uint32_t>(request.record.size() - kPageBytes);
  header.segment = segment.segment.value;
  header.segment_incarnation = segment.incarnation;
  header.segment_nonce = segment.nonce;
  header.offset_bytes = reserved.place.offset_bytes;
  std::memcpy(header.cluster, segment.cluster.bytes.data(), sizeof header.cluster);
  header.owner_bucket = request.owner_bucket.value;
  header.written_unix_ms = static_cast<std::uint64_t>(system_clock_source().now_unix_ms());
  seal_header(header);
}

Task<> Appender::write_record(Lane& lane, Reserved reserved, RecordKey key, ByteView record) {
  const SummaryEntry entry = summary_entry(*reinterpret_cast<const RecordHeader*>(record.data()));
  auto outcome = co_await reserved.segment->file()->write(reserved.place.offset_bytes, record);
  Flusher::Written written{.key = key,
                           .row = row_of(entry, reserved.segment->identity()),
                           .segment = reserved.segment,
                           .ticket = reserved.place.ticket};
  AsyncCondition::Wakeups wakeups;
  const std::lock_guard lock(core_.mutex);
  reserved.segment->written(reserved.place.ticket, outcome ? std::optional(entry) : std::nullopt);
  core_.room.notify_all(wakeups);
  if (!outcome) co_return write_failed(lane, reserved, outcome.error());
  if (auto still = epochs_.admits(written.row.set, written.row.set_epoch); !still) {
    // Raised while it was written: no record of an older epoch may appear after raise_epoch has returned.
    reserved.segment->settled(reserved.place.ticket);
    co_return still;
  }
  flusher_.add(std::move(written), record.size());
  ++core_.stats.appends;
  core_.stats.appended_bytes += record.size();
  co_return Unit{};
}

Error Appender::write_failed(Lane& lane, const Reserved& reserved, const Error& failure) {
  reserved.segment->settled(reserved.place.ticket);
  if (failure.code != Errc::drive_full) {
    core_.fence_locked(failure);
    return error(Errc::io_error, failure.detail);
  }
  // No record may follow the hole, because a scan crosses only small gaps.
  if (lane.current == reserved.segment) {
    core_.lanes.closing.push_back(std::move(lane.current));
    lane.current.reset();
    core_.owner.wake_janitor();
  }
  return failure;
}

void Appender::prepare_in_background(Lane& lane) {
  lane.preparing = true;
  core_.run_in_background([this, &lane] { return prepare(lane); });
}

Task<> Appender::prepare(Lane& lane) {
  auto taken = co_await supply_.take_segment(lane.may_take_the_spare);
  {
    const std::lock_guard lock(core_.mutex);
    lane.preparing = false;
    ++lane.attempts;
    if (taken) {
      lane.prepared = std::move(taken).value();
      lane.refusal.reset();
    } else {
      lane.refusal = taken.error();
      // A rewrite that found no space must not trigger another rewrite.
      if (&lane == &core_.lanes.clients) core_.owner.wake_janitor();
    }
    core_.room.notify_all();
  }
  co_return Unit{};
}

void Appender::grow_in_background() {
  core_.lanes.clients.preparing = true;
  core_.run_in_background([this] { return grow_current(); });
}

Task<> Appender::grow_current() {
  std::shared_ptr<OpenSegment> segment;
  Result<std::uint64_t> allocated = std::uint64_t{0};
  {
    const std::lock_guard lock(core_.mutex);
    // A failed write may have closed the segment meanwhile.
    if (core_.lanes.clients.current && core_.lanes.clients.current->unallocated_bytes() > 0)
      segment = core_.lanes.clients.current;
    if (segment) allocated = segment->allocated_bytes;
  }
  if (segment) allocated = co_await core_.allocator.grow(*segment->file(), *allocated);
  const std::lock_guard lock(core_.mutex);
  core_.lanes.clients.preparing = false;
  ++core_.lanes.clients.attempts;
  core_.lanes.clients.refusal = allocated ? std::nullopt : std::optional(allocated.error());
  if (segment && allocated) segment->allocated_bytes = *allocated;
  core_.room.notify_all();
  co_return Unit{};
}

}  // namespace firn::volume
