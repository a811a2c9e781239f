#include "packs/pack_rows.h"

#include <algorithm>

#include "apply/entries.h"
#include "apply/extents.h"
#include "firn/metadata/wire.h"
#include "query/checker.h"
#include "rows/bytes.h"

namespace firn::metadata {
namespace {

constexpr std::string_view kPackPrefix = "P";
/// A recovery raises the next lease by at least twice this.
constexpr std::uint64_t kRecoveryLeaseGap = 1ULL << 31;

bool may_be_pack(const Context& context, const Slice& slice) {
  return context.progress.feature_level >= 2 && !slice.is_inline() && has_pack_length(slice.extent_bytes);
}

class PackCheck : query::Checker {
 public:
  using Checker::Checker;

  Result<> run() {
    return each(kPackFamily, kPackPrefix, [&](std::string_view key, std::string_view value) -> Result<> {
      TRY_LET(const PackRow row, unseal_row<PackRow>(kPackFamily, key, value));
      ByteReader in(key.substr(kPackPrefix.size()));
      const ExtentId extent{LeaseId{in.big<std::uint64_t>()}, in.big<std::uint64_t>()};
      TRY_LET(const auto held, find_held(state_, extent));
      expect(in.done() && held && row.payload_bytes < held->extent_bytes, "unreferenced or invalid pack", key);
      return {};
    });
  }
};

}  // namespace

std::string pack_key(const ExtentId& extent) {
  std::string key(kPackPrefix);
  append_big(key, extent.lease.value);
  append_big(key, extent.counter);
  return key;
}

std::string encode(const PackRow& row) { return wire::encode(row); }
bool decode(std::string_view payload, PackRow& row) { return wire::decode(payload, row); }
std::string encode(const PackVersion& row) { return wire::encode(row); }
bool decode(std::string_view payload, PackVersion& row) { return wire::decode(payload, row); }

bool predates_recovery(const Progress& progress, const Slice& slice) {
  return !slice.is_inline() && slice.extent.lease.value + kRecoveryLeaseGap < progress.next_lease;
}

Result<> count_packed_bytes(Context& context, const std::vector<Slice>& slices, bool gained) {
  for (const Slice& slice : slices) {
    if (!may_be_pack(context, slice)) continue;
    const std::string key = pack_key(slice.extent);
    TRY_LET(auto row, load<PackRow>(context.state, kPackFamily, key));
    if (!row) continue;
    if (gained) {
      row->live_bytes += slice.length;
    } else {
      row->live_bytes -= std::min(row->live_bytes, slice.length);
      if (row->released_ms == 0) row->released_ms = context.now_ms;
    }
    store(context.state, kPackFamily, key, *row);
  }
  return {};
}

void forget_pack(Context& context, const Slice& slice) {
  if (may_be_pack(context, slice)) context.state.erase(kPackFamily, pack_key(slice.extent));
}

Result<> track_copy(Context& context, BucketId bucket, std::string_view key, const Object& version) {
  const auto is_old = [&](const Slice& slice) { return predates_recovery(context.progress, slice); };
  if (std::ranges::none_of(version.slices, is_old)) return {};
  std::string ignored;
  TRY_LET(const bool tracking, context.state.get(kPackFamily, kTrackingKey, ignored));
  if (!tracking) return {};
  std::string row(kTrackedPrefix);
  append_big(row, revision_of(context));
  append_big(row, version.order.shard_epoch);
  append_big(row, version.order.log_index);
  store(context.state, kPackFamily, row, PackVersion{bucket, std::string(key), version.version, version.order});
  return {};
}

Result<> check_pack_rows(const Reader& state, query::CheckReport& report) { return PackCheck(state, report).run(); }

}  // namespace firn::metadata
