#include "relay/relay_setting.h"

#include <fmt/format.h>

#include <chrono>
#include <cstdint>
#include <string_view>

#include "firn/base/sleep.h"
#include "firn/base/try.h"
#include "firn/metadata/typed.h"
#include "firn/replication/calls.h"
#include "firn/replication/peers.h"

namespace firn::replication {
namespace {

constexpr std::uint32_t kLevelOfForwarding = 5;
/// Sites read each other's settings twice a second.
constexpr std::chrono::seconds kSettingWaitMax{5};
constexpr std::chrono::milliseconds kSettingPoll{100};

struct RelayState {
  std::uint32_t feature_level = 0;
  std::uint64_t forwards_revision = 0;
};

struct ReadRelayState {
  static constexpr std::string_view kCall = "relay-state";
  using Response = RelayState;
  Uuid site;
};

Task<RelayState> serve_relay_state(const Services& services, const Caller& caller, const ReadRelayState& request) {
  CO_TRY_LET(const std::uint32_t level, co_await services.metadata.read(metadata::GetFeatureLevel{}));
  const Member* const site = caller.membership.set.find(request.site);
  co_return RelayState{.feature_level = level, .forwards_revision = site != nullptr ? site->forwards_revision : 0};
}

Result<> check_relay_level(const Member& site, std::uint32_t level) {
  if (level >= kLevelOfForwarding) return {};
  return client_error(Errc::feature_level_required,
                      fmt::format("Forwarding needs feature level 5. Run `firn raise-level` at site {}.", site.name));
}

}  // namespace

Result<> check_route(const Member& sender, const Member& writer) {
  const auto refuse = [](std::string message) { return client_error(Errc::site_conflict, std::move(message)); };
  if (!sender.forwards) return refuse(fmt::format("Forwarding is off for site {}.", sender.name));
  for (const Member* site : {&sender, &writer}) {
    if (site->removed) return refuse(fmt::format("Site {} was removed from the set.", site->name));
    if (!site->all_buckets) return refuse(fmt::format("Forwarding needs site {} to take all buckets.", site->name));
    if (!site->url.starts_with("https://")) {
      return refuse(fmt::format("Forwarding needs an https:// URL for site {}.", site->name));
    }
  }
  return {};
}

Result<> check_routes(const SiteSet& set) {
  for (const Member& sender : set.members) {
    if (sender.removed || !sender.forwards) continue;
    TRY(check_route(sender, sender));
    for (const Member& writer : set.members) {
      if (!writer.removed && writer.all_buckets) TRY(check_route(sender, writer));
    }
  }
  return {};
}

Task<> check_sites_can_forward(const Services& services, const Membership& membership, const Uuid& site) {
  CO_TRY_LET(const std::uint32_t level, co_await services.metadata.read(metadata::GetFeatureLevel{}));
  CO_TRY(check_relay_level(membership.own(), level));
  const ReadRelayState query{};
  for (const Member& peer : membership.peers()) {
    if (!peer.all_buckets) continue;
    const auto state = co_await services.peers.call(peer, query);
    if (state.code() == Errc::not_implemented) {
      co_return client_error(Errc::site_conflict,
                             fmt::format("Site {} runs a release without forwarding. Upgrade it first.", peer.name));
    }
    if (state.code() == Errc::site_unreachable && peer.id != site) continue;
    if (!state) co_return state.error();
    CO_TRY(check_relay_level(peer, state->feature_level));
  }
  co_return Unit{};
}

Task<std::string> await_setting(const Services& services, const Membership& membership, const Member& site) {
  const auto deadline = std::chrono::steady_clock::now() + kSettingWaitMax;
  const ReadRelayState query{.site = site.id};
  std::string warning;
  for (const Member& peer : membership.peers()) {
    // Only the site itself acts on `off`. It must not wait for the others, which may be the reason for the command.
    if (!peer.all_buckets || (!site.forwards && peer.id != site.id)) continue;
    for (;;) {
      const auto state = co_await services.peers.call(peer, query);
      if (state && state->forwards_revision >= site.forwards_revision) break;
      if (!state || std::chrono::steady_clock::now() >= deadline) {
        warning =
            fmt::format("Site {} does not have the setting yet. It receives it when it reaches this site.", peer.name);
        break;
      }
      co_await async_sleep(kSettingPoll);
    }
  }
  co_return warning;
}

void serve_relay(Calls& calls, const Services& services) { calls.serve<ReadRelayState>(services, serve_relay_state); }

}  // namespace firn::replication
