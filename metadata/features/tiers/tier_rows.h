#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "apply/context.h"
#include "firn/metadata/tiers.h"
#include "rows/keys.h"

/// The rows of tiers, and the functions that keep their queues and counters consistent:
/// docs/internals/formats/tiers.md.
namespace firn::metadata {

inline constexpr Family kTierFamily = Family::extents;

struct TierObjectRow {
  std::string tier;
  std::uint64_t payload_bytes = 0;  ///< 0 for an orphan.
  bool uploading = false;
  bool adopted = false;  ///< A recovery gave it its first reference.
  std::uint64_t references = 0;
  std::uint64_t referenced_bytes = 0;
  UnixMs queued_ms = 0;  ///< Its time in `queue()`.

  std::optional<TierQueue> queue() const;
};

struct TierReferenceRow {
  VersionRef version;
  std::uint64_t bytes = 0;
};

/// The place of a version in `restores` or `restored`.
struct RestoreSlot {
  std::string tier;
  TierQueue queue = TierQueue::restores;
  TierQueuePosition position;
  friend bool operator==(const RestoreSlot&, const RestoreSlot&) = default;
};
std::optional<RestoreSlot> restore_slot(const Object* object);

namespace keys {
inline constexpr std::string_view kTierObjects = "T", kTierReferences = "U", kTierWork = "W", kTiers = "X",
                                  kFoundPieces = "Z";
/// Exists while a tier may be recovering, so that other writes need one lookup to find out that none is.
inline constexpr std::string_view kRecoveryFlag = "Y";
std::string tier(std::string_view name);
std::string tier_object(const Uuid& object);
std::string tier_references_prefix(const Uuid& object);
std::string tier_reference(const Uuid& object, HolderKind kind, const VersionOrder& order);
std::string tier_queue_prefix(std::string_view tier, TierQueue queue);
std::string tier_work(std::string_view tier, TierQueue queue, const TierQueuePosition& position);
std::string found_pieces_prefix(std::string_view tier);
std::string found_pieces_prefix(const TierState& tier, const Uuid& content);
std::string found_piece(const TierState& tier, const FoundPiece& piece);
}  // namespace keys

std::string encode(const TierState& row);
bool decode(std::string_view payload, TierState& row);
std::string encode(const TierObjectRow& row);
bool decode(std::string_view payload, TierObjectRow& row);
std::string encode(const TierReferenceRow& row);
bool decode(std::string_view payload, TierReferenceRow& row);
std::string encode(const TierWork& row);
bool decode(std::string_view payload, TierWork& row);
std::string encode(const FoundPiece& row);
bool decode(std::string_view payload, FoundPiece& row);

/// Errc::not_found.
Result<TierState> load_tier(const Reader& state, std::string_view name);
Result<std::vector<TierState>> load_tiers(const Reader& state);
void store_tier(KeyValues& state, const TierState& tier);
/// Errc::not_found if the tier is retired, tier_unavailable while it needs recovery.
Result<> expect_open_tier(const Reader& state, std::string_view name);

Result<std::optional<TierObjectRow>> load_tier_object(const Reader& state, const Uuid& object);
/// Writes the row, or erases it if `row` is unset, and updates the tier's counters and queues. The object gets the
/// current time if it changes queues, or if `requeue` is set.
Result<> store_tier_object(Context& context, const Uuid& object, std::optional<TierObjectRow> row,
                           bool requeue = false);

/// Both change `tier`, which the caller then stores. The row must be new to the queue, or be in it, respectively.
void enqueue_tier_work(KeyValues& state, TierState& tier, TierQueue queue, const TierWork& work);
Result<> dequeue_tier_work(KeyValues& state, TierState& tier, TierQueue queue, const TierQueuePosition& position);

/// Queues a new version for the recoveries that may have to repoint it: it may be a copy or a rename of a lost one.
Result<> queue_recheck(Context& context, const VersionRef& ref, const Object& version);

/// The version, if it still has the order that `ref` names.
Result<std::optional<KeyedVersion>> load_referred(const Reader& state, const VersionRef& ref);
/// Errc::invalid_argument unless the slices lie within their objects and add up to a version of this size.
Result<> check_tier_slices(const std::vector<TierSlice>& slices, std::uint64_t size_bytes);
/// Whether `queue_orphan` applies to an object with this row.
bool is_orphan(const std::optional<TierObjectRow>& row, UnixMs now_ms);

}  // namespace firn::metadata
