#include "status/other_codings.h"

#include <algorithm>
#include <boost/json/array.hpp>
#include <cstddef>
#include <cstdint>
#include <vector>

#include "firn/config/config.h"
#include "firn/placement/map_change.h"

namespace firn::server {
namespace {

/// For each coding. A status request does not walk all data.
constexpr std::size_t kCountedExtentsMax = 20'000;

struct CodingUse {
  erasure::Shape shape;
  bool is_narrow = false;  ///< The temporary sets of an outage, in the narrow form of the current coding.
  std::uint64_t bytes = 0;
  std::size_t extents = 0;
};

Task<std::vector<CodingUse>> count_other_codings(metadata::Client& metadata, const metadata::MapRecord& map) {
  std::vector<CodingUse> uses;
  for (const metadata::SetRecord& set : map.sets) {
    if (shape_of(set) == shape_of(map)) continue;
    const CodingUse kind{.shape = shape_of(set), .is_narrow = set.stopgap && !is_superseded(map, set)};
    auto use = std::ranges::find_if(
        uses, [&kind](const CodingUse& each) { return each.shape == kind.shape && each.is_narrow == kind.is_narrow; });
    if (use == uses.end()) use = uses.insert(use, kind);
    if (use->extents >= kCountedExtentsMax) continue;
    CO_TRY_LET(const auto extents, co_await metadata.list_extents(set.id, {}, kCountedExtentsMax - use->extents));
    use->extents += extents.size();
    for (const metadata::DegradedExtent& extent : extents) use->bytes += extent.extent_bytes;
  }
  co_return uses;
}

}  // namespace

boost::asio::awaitable<void> add_other_codings(metadata::Client& metadata, metadata::MapRecord map,
                                               boost::json::object& growth) {
  const auto uses = co_await count_other_codings(metadata, map);
  if (!uses) co_return;
  boost::json::array earlier;
  for (const CodingUse& use : *uses) {
    const std::string name = config::to_string(use.shape);
    const bool more = use.extents >= kCountedExtentsMax;
    if (use.is_narrow) {
      growth["narrow_erasure"] = name;
      growth["bytes_in_narrow_sets"] = use.bytes;
      growth["more_in_narrow_sets"] = more;
    } else if (use.bytes > 0) {
      earlier.push_back(boost::json::object{{"erasure", name}, {"bytes", use.bytes}, {"more", more}});
      if (!domains_suffice(zones_of(map).size(), use.shape)) growth["zones_suffice"] = false;
    }
  }
  growth["earlier_codings"] = std::move(earlier);
}

}  // namespace firn::server
