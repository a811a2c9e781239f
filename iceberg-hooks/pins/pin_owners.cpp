#include "firn/iceberg/pin_owners.h"

#include <algorithm>
#include <set>

namespace firn::iceberg {

Task<std::vector<bool>> find_pinned(metadata::Client& client, const metadata::GetPins& query,
                                    std::optional<metadata::TableId> except) {
  CO_TRY_LET(const auto pins, co_await client.read(query));
  std::set<metadata::TableId> owners, remaining;
  for (const auto& ids : pins) owners.insert(ids.begin(), ids.end());
  if (except) owners.erase(*except);
  for (const metadata::TableId& id : owners) {
    const metadata::GetTableById by_id{query.bucket, id};
    const auto owner = co_await client.read(by_id);
    if (!owner && owner.code() != Errc::no_such_table) co_return owner.error();
    if (owner && owner->state != metadata::TableState::dropped) remaining.insert(id);
  }
  std::vector<bool> pinned;
  for (const auto& ids : pins) {
    pinned.push_back(std::ranges::any_of(ids, [&](const metadata::TableId& id) { return remaining.contains(id); }));
  }
  co_return pinned;
}

}  // namespace firn::iceberg
