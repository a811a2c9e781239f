// The queries by which a site serves its log to others.
#include <algorithm>
#include <cstddef>
#include <string>
#include <utility>

#include "changes/change_hash.h"
#include "changes/change_rows.h"
#include "firn/metadata/replay.h"
#include "typed/define.h"

namespace firn::metadata {
namespace {

using Location = LocatedPosition::Kind;

Result<LocatedPosition> locate(const Reader& state, BucketId bucket, const LogHead& head, const Position& position) {
  if (position.sequence > head.position.sequence) return LocatedPosition{Location::ahead, head.position};
  if (position.sequence == head.position.sequence) {
    return LocatedPosition{position == head.position ? Location::in_log : Location::diverged, head.position};
  }
  // The position's own row may be trimmed. The next change proves it, because its hash is seeded with that one.
  TRY_LET(const std::optional<Change> next, load_change(state, bucket, position.sequence + 1));
  if (!next) return LocatedPosition{Location::trimmed, head.position};
  const bool continues = hash_change(position.hash, *next) == next->position.hash;
  return LocatedPosition{continues ? Location::in_log : Location::diverged, head.position, next->time_ms};
}

Result<LocatedPosition> locate_position(const Reader& state, const LocatePosition& query) {
  TRY(expect_scope(state, query.bucket));
  TRY_LET(const LogHead head, load_head(state, query.bucket));
  return locate(state, query.bucket, head, query.position);
}

Error lost_after(std::uint64_t sequence) {
  return error(Errc::consumer_lost, "the log no longer has the changes after " + std::to_string(sequence));
}

/// The log has a change after `query.after`.
Result<ChangePage> read_rows(const Reader& state, const LogHead& head, const ReadCommands& query) {
  ChangePage page{.head = head.position};
  const std::uint64_t after = query.after.sequence;
  const std::uint64_t last_start =
      std::min(query.through.value_or(UINT64_MAX), after + std::clamp(query.limit, 1U, kPageRowsMax));
  const auto cursor = state.scan(kChangeRows.family, sequence_key(kChangeRows, query.bucket, after + 1),
                                 sequence_key(kChangeRows, query.bucket, head.position.sequence + 1));
  std::size_t bytes = 0;
  for (std::uint64_t next = after + 1; next <= head.position.sequence; ++next, cursor->next()) {
    TRY(cursor->status());
    // No rows were written while all consumers were lost.
    if (!cursor->valid() || sequence_of(cursor->key()) != next) return lost_after(after);
    TRY_LET(Change change, unseal_row<Change>(kChangeRows.family, cursor->key(), cursor->value()));
    if (change.command == next && (next > last_start || bytes >= kPageBytesMax)) break;
    const bool needs_record = adds_version(change.kind) || changes_attributes(change.kind);
    // No consumer held bytes at that time, or the version was beyond this site's own scan.
    if (needs_record && query.needs_bytes && !change.record) return lost_after(after);
    if (!needs_record) change.record.reset();
    page.changes.push_back(std::move(change));
    bytes += cursor->value().size();
  }
  return page;
}

Result<ChangePage> read_commands(const Reader& state, const ReadCommands& query) {
  TRY(expect_scope(state, query.bucket));
  TRY_LET(const LogHead head, load_head(state, query.bucket));
  TRY_LET(const LocatedPosition located, locate(state, query.bucket, head, query.after));
  const std::uint64_t after = query.after.sequence;
  if (located.kind == Location::trimmed) return lost_after(after);
  if (located.kind != Location::in_log) {
    return error(Errc::site_diverged, "position " + std::to_string(after) + " is not in this site's log");
  }
  if (after == head.position.sequence) return ChangePage{.head = head.position};
  if (query.needs_bytes && (head.holders == 0 || after < head.held_erased)) return lost_after(after);
  return read_rows(state, head, query);
}

Result<std::optional<Object>> find_replaced_bytes(const Reader& state, const FindReplacedBytes& query) {
  TRY(expect_scope(state, query.bucket));
  TRY_LET(const LogHead head, load_head(state, query.bucket));
  const std::uint64_t first = std::max(query.after, head.held_erased) + 1;
  const auto cursor = state.scan(kHeldRows.family, sequence_key(kHeldRows, query.bucket, first),
                                 end_of_prefix(kHeldRows.key(query.bucket)));
  for (; cursor->valid(); cursor->next()) {
    TRY_LET(HeldBytes held, unseal_row<HeldBytes>(kHeldRows.family, cursor->key(), cursor->value()));
    if (held.key == query.key && held.object.version == query.version) return std::optional(std::move(held.object));
  }
  TRY(cursor->status());
  return std::optional<Object>();
}

}  // namespace

extern const QueryType kReadCommands = query_type<read_commands>(1, Snapshot::yes);
extern const QueryType kFindReplacedBytes = query_type<find_replaced_bytes>(1, Snapshot::yes);
extern const QueryType kLocatePosition = query_type<locate_position>(1, Snapshot::yes);

}  // namespace firn::metadata
