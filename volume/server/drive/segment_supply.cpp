#include "server/drive/segment_supply.h"

#include <algorithm>

#include "firn/base/clock.h"
#include "firn/base/digest.h"
#include "shard/segment_scan.h"

namespace firn::volume {

/// How much of a segment is allocated before its first record, on a drive with that many segments.
std::uint64_t SegmentSupply::initial_bytes(std::uint32_t segments) const {
  return segments > 1 ? core_.identity.segment_bytes : std::min(kGrowthStepBytesMin, core_.identity.segment_bytes);
}

Task<std::shared_ptr<OpenSegment>> SegmentSupply::take_segment(bool may_take_the_spare) {
  for (;;) {
    std::optional<SegmentId> id;
    {
      const std::lock_guard lock(core_.mutex);
      if (core_.is_closed()) co_return core_.refusal();
      // A drive's only segment needs no spare: there is nothing to rewrite before a second one is taken. It is
      // partly allocated, so rewriting never takes it.
      const bool only = core_.segments.size() == 1;
      if (may_take_the_spare ? !only : only || core_.segments.free_segments() > 1) id = core_.segments.take_free();
    }
    if (id) co_return co_await begin_incarnation(*id);
    // No spare segment: create one and retry.
    CO_TRY(co_await create_segment());
  }
}

Task<> SegmentSupply::create_segment() {
  ByteRange range;
  {
    // Only the clients' lane creates the first segment, so this cannot change while the turn is awaited.
    const std::lock_guard lock(core_.mutex);
    range.length = initial_bytes(core_.segments.size() + 1);
  }
  CO_TRY_LET(const AsyncTurn::Pass turn, co_await core_.allocator.claim(range.length));
  SegmentId id;
  {
    const std::lock_guard lock(core_.mutex);
    id = SegmentId{core_.segments.size()};
  }
  CO_TRY_LET(auto file, co_await core_.disk->open(core_.segment_path(id), Disk::Open::create));
  const auto taken = co_await core_.allocator.allocate(*file, range);
  Result<> allocated = taken ? Result<>() : taken.error();
  if (allocated) allocated = co_await core_.disk->sync_directory(core_.directory + "/" + kSegmentsDirectory);
  if (!allocated) {
    file.reset();
    CO_TRY(co_await core_.disk->remove(core_.segment_path(id)));
    co_return allocated;
  }
  const std::lock_guard lock(core_.mutex);
  core_.segments.add(id).present = true;
  core_.segments.keep_file(id, std::move(file), core_.options.open_segments_max);
  co_return Unit{};
}

Task<std::shared_ptr<OpenSegment>> SegmentSupply::begin_incarnation(SegmentId id) {
  auto begun = co_await write_segment_header(id);
  if (!begun) {
    if (begun.code() != Errc::drive_full && begun.code() != Errc::slow_down) core_.fence(begun.error());
    const std::lock_guard lock(core_.mutex);
    core_.segments.at(id).use = SegmentTable::Use::idle;
    core_.segments.at(id).row.state = SegmentState::free;
  }
  co_return begun;
}

Task<std::shared_ptr<OpenSegment>> SegmentSupply::write_segment_header(SegmentId id) {
  CO_TRY_LET(auto file, co_await core_.segment_file(id));
  ByteRange range;
  {
    const std::lock_guard lock(core_.mutex);
    range.length = initial_bytes(core_.segments.size());
  }
  // Waits for the pending direct writes of a killed process, and extends a truncated file.
  CO_TRY_LET(const std::uint64_t allocated_bytes, co_await core_.allocator.allocate(*file, range));
  // The header may be ahead of the index: it was prepared and never used.
  SegmentIdentity identity = segment_identity(core_.identity, id);
  auto old = co_await read_segment_header(file, identity);
  // An unreadable sector may have been torn by a power loss. Writing it repairs it.
  if (!old && old.code() != Errc::not_found && old.code() != Errc::io_error) co_return std::move(old).error();
  {
    const std::lock_guard lock(core_.mutex);
    const std::uint32_t last = core_.segments.at(id).row.incarnation;
    identity.incarnation = std::max(last, old ? old->incarnation : 0) + 1;
    birth_ = std::max(birth_, old ? old->birth : 0) + 1;
    identity.birth = birth_;
  }
  fill_random(std::as_writable_bytes(std::span(&identity.nonce, 1)));
  const auto now = static_cast<std::uint64_t>(system_clock_source().now_unix_ms());
  const Buffer header = make_segment_header(identity, now);
  CO_TRY(co_await file->write(0, header.view()));
  // Synced before the first record: a scan believes no record whose incarnation the header does not name.
  CO_TRY(co_await file->sync());
  // The index row must also be durable before the first record: crash recovery does not scan free segments.
  {
    CO_TRY_LET(const AsyncTurn::Pass turn, co_await index_.take_turn());
    IndexBatch batch;
    {
      const std::lock_guard lock(core_.mutex);
      SegmentRow& row = core_.segments.at(id).row;
      row = SegmentRow{.state = SegmentState::active,
                       .incarnation = identity.incarnation,
                       .nonce = identity.nonce,
                       .birth = identity.birth,
                       .mark_bytes = kFirstRecordOffset};
      batch.put(id, row);
    }
    CO_TRY(co_await index_.write(std::move(batch)));
  }
  CO_TRY(co_await index_.flush());
  auto segment = std::make_shared<OpenSegment>(identity, std::move(file));
  segment->allocated_bytes = allocated_bytes;
  co_return segment;
}

Task<> SegmentSupply::ensure_spare() {
  {
    const std::lock_guard lock(core_.mutex);
    if (core_.segments.free_segments() > 0 || core_.segments.size() == 0) co_return Unit{};
    if (core_.segments.size() == 1 && core_.segments.at(SegmentId{0}).row.state != SegmentState::sealed)
      co_return Unit{};
  }
  co_return co_await create_segment();
}

}  // namespace firn::volume
