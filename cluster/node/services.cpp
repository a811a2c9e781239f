#include "firn/node/services.h"

#include <algorithm>

#include "firn/base/refusal.h"
#include "firn/cluster/recovery/state.h"

namespace firn::server {

std::size_t drives_in(const volume::ClusterMap& map) {
  return static_cast<std::size_t>(
      std::ranges::count_if(map.drives, [&map](const auto& entry) { return map.is_in(entry.first); }));
}

Task<FsckReport> run_fsck(const NodeServices& node, std::optional<DriveIndex> only) {
  Fsck fsck({.metadata = node.metadata,
             .volumes = node.volumes,
             .drive = [&node](DriveIndex index) { return node.drives.find_service(index); },
             .closing = [&node] { return node.state.closing(); }},
            {.only = only});
  co_return co_await fsck.run();
}

Task<> check_reconciled(const NodeServices& node) {
  CO_TRY_LET(const Reconciliation state, co_await load_reconciliation(node.metadata, node.keeper.current()));
  if (state == Reconciliation::done) co_return Unit{};
  co_return denial("The metadata is not reconciled with the drives yet. Run firn status to see why.");
}

bool has_stale_metadata(const NodeServices& node) {
  const auto is_stale = [](const metadata::Node* group) { return group->status().stale; };
  return node.events.metadata_failed() && std::ranges::any_of(node.metadata_node.groups(), is_stale);
}

}  // namespace firn::server
