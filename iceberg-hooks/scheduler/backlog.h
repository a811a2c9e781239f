#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <optional>
#include <string_view>

#include "firn/iceberg/compaction.h"
#include "firn/metadata/entries.h"

namespace firn::iceberg {

/// The speed of a table's compaction, and the trend of its backlog. Key: the table's. Written under its claim, also
/// while a job runs. Costs are those of Backlog. Members are stored by position: append only.
struct BacklogRecord {
  static constexpr std::string_view kKind = "table-backlog";
  std::uint64_t recent_cost = 0, recent_ms = 0;  ///< Sums over the batches, in which older ones fade.
  UnixMs since_ms = 0;                           ///< When the growth began. 0 while the backlog is small.
  UnixMs mark_ms = 0;                            ///< The last daily comparison, or `since_ms`.
  std::uint64_t mark_cost = 0;
  std::uint64_t floor_cost = 0;  ///< At the mark before. A smaller backlog ends the growth.

  friend bool operator==(const BacklogRecord&, const BacklogRecord&) = default;
};

void note_batch(BacklogRecord& record, const Backlog& done, std::chrono::milliseconds duration);
/// For the backlog at the start of each automatic run.
void note_backlog(BacklogRecord& record, const Backlog& backlog, UnixMs now, std::chrono::milliseconds day);

inline bool has_grown_for_a_day(const BacklogRecord& record) { return record.mark_ms > record.since_ms; }
/// Nothing if there is a backlog, and no batch has shown the speed yet.
std::optional<std::chrono::seconds> time_to_clear(const BacklogRecord& record, const Backlog& backlog);

/// Changes the record of the table that `claim` is for. Writes only if it differs.
Task<> edit_backlog(metadata::Client& client, metadata::EntryFence claim, std::function<void(BacklogRecord&)> edit);

}  // namespace firn::iceberg
