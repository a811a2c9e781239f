#include "firn/cluster/recovery/status.h"

#include <boost/json/value.hpp>
#include <utility>

#include "firn/cluster/recovery/state.h"
#include "firn/maintenance/kept_packs.h"

namespace firn::server {

boost::asio::awaitable<void> add_reconciliation(boost::json::object& status, metadata::Client& metadata,
                                                metadata::MapRecord map) {
  status["reconciliation"] = nullptr;
  if (status.contains("why_unknown")) co_return;  // Without a leader the read would only wait for a second timeout.
  const auto state = co_await load_reconciliation(metadata, map);
  if (!state) co_return;
  Result<bool> keeps_packs = false;
  if (was_recovered(map)) keeps_packs = co_await objects::packs_are_kept(metadata);
  if (!keeps_packs) co_return;
  const bool pending = *state != Reconciliation::done;
  boost::json::array drives;
  if (*state == Reconciliation::waiting_for_drives) {
    for (const auto drive : awaited_drives(map)) drives.emplace_back(drive.value + 1);
  }
  auto& reconciliation = status["reconciliation"].emplace_object();
  reconciliation["pending"] = pending;
  reconciliation["state"] = to_string(*state);
  reconciliation["waiting_for_drives"] = std::move(drives);
  reconciliation["packs_kept"] = *keeps_packs;
  if (auto* const growth = status.if_contains("growth"); growth != nullptr && pending) {
    growth->as_object()["gives_up_after_seconds"] = 0;
    growth->as_object()["rebuild_blocked_by"] = "a reconciliation is pending";
  }
}

}  // namespace firn::server
