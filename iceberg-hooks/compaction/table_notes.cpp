#include "table_notes.h"

#include "node_cache.h"

namespace firn::iceberg::compaction {
namespace {

NodeCache<TableNotes>& all_notes() {
  static NodeCache<TableNotes> cache(16 << 20);
  return cache;
}

std::string notes_key(const TableJob& job, std::string_view name) { return std::string(name) + '/' + job.table.name(); }

}  // namespace

TableNotes TableNotes::load(const TableJob& job, std::string_view name) {
  const auto saved = all_notes().find(notes_key(job, name));
  TableNotes notes = saved ? *saved : TableNotes{};
  const UnixMs now = job.clock.now_unix_ms();
  std::erase_if(notes.failed, [now](const auto& entry) { return entry.second.retry_at <= now; });
  return notes;
}

void TableNotes::save(const TableJob& job, std::string_view name) {
  if (failed.empty() && held_since.empty() && row_bytes == 0) return all_notes().erase(notes_key(job, name));
  all_notes().put(notes_key(job, name), std::make_shared<const TableNotes>(*this));
}

std::size_t TableNotes::memory_bytes() const {
  constexpr std::size_t kEntryBytes = 80;
  return sizeof(*this) + kEntryBytes * (failed.size() + held_since.size());
}

}  // namespace firn::iceberg::compaction
