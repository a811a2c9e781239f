#include "replay/holes.h"

#include <algorithm>
#include <cstddef>

#include "typed/define.h"

namespace firn::metadata {
namespace {

Result<KeyHoles> load_holes(const Reader& state, const Binding& binding, std::string_view key) {
  if (binding.holes == 0) return KeyHoles{};
  TRY_LET(const auto holes, kHoleRows.get<KeyHoles>(state, binding.bucket, key));
  return holes.value_or(KeyHoles{});
}

Result<Page<Hole>> list_holes(const Reader& state, const ListHoles& query) {
  TRY(expect_scope(state, query.bucket));
  const auto take = [](std::string_view row, std::string_view value, std::vector<Hole>& rows) -> Result<std::size_t> {
    TRY_LET(const KeyHoles holes, unseal_row<KeyHoles>(kHoleRows.family, row, value));
    for (const VersionId& version : holes.versions) rows.push_back({std::string(ScopedRows::suffix_of(row)), version});
    return row.size() * holes.versions.size();
  };
  const PageRange range{kHoleRows.family, kHoleRows.key(query.bucket), kHoleRows.key(query.bucket, query.start_after),
                        kPageRowsMax};
  return scan_page<Hole>(state, range, take);
}

}  // namespace

extern const QueryType kListHoles = query_type<list_holes>(1, Snapshot::yes);

std::string encode(const KeyHoles& row) { return wire::encode(row); }
bool decode(std::string_view payload, KeyHoles& row) { return wire::decode(payload, row); }

Result<bool> is_hole(const Reader& state, const Binding& binding, std::string_view key, const VersionId& version) {
  TRY_LET(const KeyHoles holes, load_holes(state, binding, key));
  return std::ranges::find(holes.versions, version) != holes.versions.end();
}

Result<> add_hole(KeyValues& state, Binding& binding, std::string_view key, const VersionId& version) {
  TRY_LET(KeyHoles holes, load_holes(state, binding, key));
  holes.versions.push_back(version);
  kHoleRows.put(state, binding.bucket, key, holes);
  ++binding.holes;
  return {};
}

Result<> remove_hole(KeyValues& state, Binding& binding, std::string_view key, const VersionId& version) {
  TRY_LET(KeyHoles holes, load_holes(state, binding, key));
  if (std::erase(holes.versions, version) == 0) return {};
  if (holes.versions.empty()) {
    kHoleRows.erase(state, binding.bucket, key);
  } else {
    kHoleRows.put(state, binding.bucket, key, holes);
  }
  --binding.holes;
  return {};
}

Result<std::uint32_t> drop_holes(KeyValues& state, BucketId bucket, std::uint32_t limit) {
  std::uint32_t dropped = 0;
  const std::string prefix = kHoleRows.key(bucket);
  const auto cursor = state.scan(kHoleRows.family, prefix, end_of_prefix(prefix));
  for (; cursor->valid() && dropped < limit; cursor->next(), ++dropped) {
    state.erase(kHoleRows.family, std::string(cursor->key()));
  }
  TRY(cursor->status());
  return dropped;
}

}  // namespace firn::metadata
