#include <algorithm>
#include <map>

#include "rows/scoped.h"
#include "tiers/tier_rows.h"
#include "typed/define.h"

namespace firn::metadata {
namespace {

Result<std::vector<TierState>> list_tiers(const Reader& state, const ListTiers&) { return load_tiers(state); }

Result<Page<TierWork>> list_tier_work(const Reader& state, const ListTierWork& query) {
  TRY_LET(const TierState tier, load_tier(state, query.tier));
  Page<TierWork> page;
  if (!tier.has_due(query.queue, query.until_ms)) return page;
  if (query.queue == TierQueue::deletions && tier.needs_recovery()) return page;
  std::string from = keys::tier_work(tier.name, query.queue, tier.queue(query.queue).head);
  if (query.after) from = std::max(from, keys::tier_work(tier.name, query.queue, *query.after) + '\0');
  const std::string to = keys::tier_work(tier.name, query.queue, {query.until_ms + 1, {}});
  if (from >= to) return page;
  const auto cursor = state.scan(kTierFamily, from, to);
  for (; cursor->valid() && page.rows.size() < std::clamp(query.limit, 1U, kPageRowsMax); cursor->next()) {
    TRY_LET(TierWork work, unseal_row<TierWork>(kTierFamily, cursor->key(), cursor->value()));
    page.rows.push_back(std::move(work));
  }
  TRY(cursor->status());
  page.truncated = cursor->valid();
  return page;
}

Result<std::vector<VersionRef>> list_tier_references(const Reader& state, const ListTierReferences& query) {
  const std::string prefix = keys::tier_references_prefix(query.object) + static_cast<char>(keys::HolderKind::object);
  std::vector<VersionRef> versions;
  const auto cursor = state.scan(kTierFamily, prefix, end_of_prefix(prefix));
  for (; cursor->valid() && versions.size() < kPageRowsMax; cursor->next()) {
    TRY_LET(TierReferenceRow row, unseal_row<TierReferenceRow>(kTierFamily, cursor->key(), cursor->value()));
    versions.push_back(std::move(row.version));
  }
  TRY(cursor->status());
  return versions;
}

Result<std::vector<Uuid>> filter_tier_objects(const Reader& state, const FilterTierObjects& query) {
  TRY_LET(const Progress progress, load_progress(state));
  std::vector<Uuid> objects;
  for (const Uuid& object : query.objects) {
    TRY_LET(const auto row, load_tier_object(state, object));
    // An interrupted recovery may have adopted a pack for only some of its versions.
    const bool selected =
        query.for_recovery ? !row || row->uploading || row->adopted : is_orphan(row, progress.time_ms);
    if (selected) objects.push_back(object);
  }
  return objects;
}

Result<std::vector<TierSlice>> find_tier_copy(const Reader& state, const std::string& prefix,
                                              std::uint64_t size_bytes) {
  // Pieces come in the order of their offsets. For each offset that pieces from 0 reach, this has the last of them.
  std::map<std::uint64_t, FoundPiece> ending_at;
  const auto cursor = state.scan(kTierFamily, prefix, end_of_prefix(prefix));
  for (; cursor->valid(); cursor->next()) {
    TRY_LET(const FoundPiece piece, unseal_row<FoundPiece>(kTierFamily, cursor->key(), cursor->value()));
    if (piece.version_offset != 0 && !ending_at.contains(piece.version_offset)) continue;
    ending_at.emplace(piece.version_offset + piece.slice.length, piece);
  }
  TRY(cursor->status());
  std::vector<TierSlice> slices;
  for (auto last = ending_at.find(size_bytes); last != ending_at.end();) {
    slices.push_back(last->second.slice);
    if (last->second.version_offset == 0) break;
    last = ending_at.find(last->second.version_offset);
  }
  std::ranges::reverse(slices);
  return slices;
}

Result<std::vector<std::vector<TierSlice>>> find_tier_copies(const Reader& state, const FindTierCopies& query) {
  TRY_LET(const TierState tier, load_tier(state, query.tier));
  std::vector<std::vector<TierSlice>> copies;
  for (const auto& [content, size_bytes] : query.contents) {
    TRY_LET(auto slices, find_tier_copy(state, keys::found_pieces_prefix(tier, content), size_bytes));
    copies.push_back(std::move(slices));
  }
  return copies;
}

}  // namespace

extern const QueryType kListTiers = query_type<list_tiers>(1, Snapshot::yes);
extern const QueryType kListTierWork = query_type<list_tier_work>(1, Snapshot::yes);
extern const QueryType kListTierReferences = query_type<list_tier_references>(1, Snapshot::yes);
extern const QueryType kFilterTierObjects = query_type<filter_tier_objects>(1, Snapshot::yes);
extern const QueryType kFindTierCopies = query_type<find_tier_copies>(1, Snapshot::yes);

}  // namespace firn::metadata
