#include "lost_metadata_files.h"

#include <algorithm>
#include <functional>
#include <string>
#include <utility>
#include <vector>

#include "firn/iceberg/metadata_file.h"
#include "firn/maintenance/unreadable_objects.h"
#include "firn/metadata/table_claims.h"
#include "firn/metadata/unreadable.h"
#include "firn/node/node.h"
#include "firn/objects/store.h"

namespace firn::server {
namespace {

Task<std::vector<ExtentId>> list_lost_extents(const NodeServices& node) {
  const auto sets = metadata::set_availability(node.keeper.current());
  std::vector<ExtentId> lost;
  for (ExtentId after; lost.size() < kUnreadableExtentsMax;) {
    CO_TRY_LET(const auto page, co_await node.metadata.list_degraded(after, metadata::kPageRowsMax));
    for (const metadata::DegradedExtent& each : page) {
      if (sets.contains(each.set) && !sets.at(each.set).tolerates(each.missing)) lost.push_back(each.extent);
    }
    if (page.size() < metadata::kPageRowsMax) break;
    after = page.back().extent;
  }
  co_return lost;
}

Task<> remove_if_former_metadata(objects::Store& store, std::uint64_t& removed, BucketId bucket,
                                 const metadata::KeyedVersion& version) {
  if (!iceberg::is_catalog_file_name(version.key)) co_return Unit{};
  metadata::GetTableClaims query{bucket, {}};
  query.keys.push_back(version.key);
  CO_TRY_LET(const auto claims, co_await store.metadata().read(std::move(query)));
  if (claims.at(0) != metadata::TableClaim::located) co_return Unit{};
  std::vector<metadata::DeleteObject> keys;
  keys.push_back(
      {.key = version.key, .version = version.object.version, .cause = {.kind = metadata::Cause::Kind::maintenance}});
  const auto results = co_await store.remove(bucket, std::move(keys));
  if (results.code() == Errc::read_only_replica) co_return Unit{};
  CO_TRY(results);
  removed += results->at(0).existed && !results->at(0).failure ? 1 : 0;
  co_return Unit{};
}

}  // namespace

Task<std::uint64_t> remove_lost_metadata_files(Node& node) {
  CO_TRY_LET(std::vector<ExtentId> lost, co_await list_lost_extents(node.services()));
  std::uint64_t removed = 0;
  const std::function<bool()> closing = [&node] { return node.state().closing(); };
  const VersionVisitor visit = std::bind_front(remove_if_former_metadata, std::ref(node.store()), std::ref(removed));
  CO_TRY(co_await find_unreadable_objects(node.services().metadata, std::move(lost), closing, visit));
  co_return removed;
}

}  // namespace firn::server
