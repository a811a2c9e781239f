#include "audit_buffer.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "audit_rows.h"
#include "firn/base/runtime.h"

namespace firn::iceberg::system {

AuditBuffer::AuditBuffer(std::size_t io_threads, NodeId node)
    : node_(node),
      lost_(metrics().counter("firn_audit_dropped_total", "Audit records that were not written or delivered",
                              {{"sink", "table"}})),
      lanes_(io_threads) {}

bool AuditBuffer::reserve(std::size_t bytes) {
  std::size_t used = used_bytes_.load(std::memory_order_relaxed);
  do {
    if (used + bytes > kBytesMax) return false;
  } while (!used_bytes_.compare_exchange_weak(used, used + bytes));
  const std::size_t untaken = untaken_bytes_.fetch_add(bytes);
  jobs::Runner* const runner = runner_;
  if (runner != nullptr && untaken < kFileRowBytes && untaken + bytes >= kFileRowBytes) runner->wake(kAuditJob);
  return true;
}

void AuditBuffer::record(const gateway::AuditRecord& record) {
  // These would make an idle store commit for ever. Site calls would also carry the table's own changes.
  if (gateway::is_routine(record)) return;
  Lane& lane = lanes_[Runtime::current() % lanes_.size()];
  const std::lock_guard lock(lane.mutex);
  ++lane.seen;
  lane.row.clear();
  append_audit_row(lane.row, record, node_);
  if (const std::size_t growth = lane.rows.growth(record.time, lane.row); growth > 0 && !reserve(growth)) {
    ++lane.dropped;
    return lost_.add();
  }
  lane.rows.add(record.time, lane.row);
}

std::uint64_t AuditBuffer::take(Rows& rows) {
  untaken_bytes_ = 0;
  std::uint64_t dropped = 0;
  for (Lane& lane : lanes_) {
    const std::lock_guard lock(lane.mutex);
    std::ranges::move(lane.rows.chunks, std::back_inserter(rows.chunks));
    lane.rows.chunks.clear();
    dropped += std::exchange(lane.dropped, 0);
  }
  return dropped;
}

std::uint64_t AuditBuffer::seen() {
  std::uint64_t total = 0;
  for (Lane& lane : lanes_) {
    const std::lock_guard lock(lane.mutex);
    total += lane.seen;
  }
  return total;
}

}  // namespace firn::iceberg::system
