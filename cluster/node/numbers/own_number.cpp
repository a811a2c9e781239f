#include "firn/node/numbers/own_number.h"

#include <algorithm>
#include <chrono>
#include <memory>
#include <thread>
#include <utility>

#include "firn/base/log.h"
#include "firn/base/try.h"
#include "firn/base/wait_on.h"
#include "firn/metadata/peer_transport.h"
#include "firn/node/drives/drives.h"
#include "numbers/number_files.h"

namespace firn::server {
namespace {

/// Includes a name lookup, a TLS handshake and a change of the cluster map.
constexpr std::chrono::seconds kNumberRequestTimeout{3};
constexpr std::chrono::seconds kNumberRetryPause{1};
/// An isolated drained node starts as a member after this many rounds. The others may need its vote.
constexpr int kDrainedRoundsMax = 10;

struct Round {
  NumberResponse response;
  bool has_old_release = false;
};

Task<std::string> reject_heartbeat(NodeId /*from*/, std::string /*request*/) { co_return Errc::drive_unreachable; }

class NumberFinder {
 public:
  NumberFinder(config::Config& config, const NumberSearch& search, std::optional<Numbering> stored)
      : drives_(config.drives), cluster_(*config.cluster), search_(search), stored_(std::move(stored)) {
    request_ = {.address = cluster_.nodes[cluster_.own - 1],
                .position = cluster_.own,
                .may_be_new = stored_ || std::ranges::none_of(drives_, holds_metadata),
                .previous_cluster = stored_ ? stored_->cluster : Uuid{},
                .previous = stored_ ? stored_->own : NodeId{}};
  }
  ~NumberFinder() {
    if (transport_) transport_->stop();
  }

  Result<> run() {
    TRY_LET(runtime_, search_.waits("asking the other nodes for this node's number"));
    const ClusterIdentity identity{
        .cluster = {}, .node = {}, .key = cluster_.key, .tls = cluster_.tls, .accepted_key = cluster_.accepted_key};
    TRY_LET(transport_, metadata::PeerTransport::start(
                            *runtime_, {.identity = identity, .host = "127.0.0.1", .hello = reject_heartbeat}));
    std::string logged;
    for (int rounds = 1; !search_.stopping(); ++rounds, std::this_thread::sleep_for(kNumberRetryPause)) {
      const Round round = ask_listed_nodes();
      TRY_LET(const std::string why, stored_ ? judge_with_drained_drives(round, rounds) : judge(round));
      if (why.empty()) return {};
      if (std::exchange(logged, why) == why) continue;
      log::info("waiting: {}", why);
      TRY(search_.waits(why));
    }
    return error(Errc::cancelled, "stopping");
  }

 private:
  Round ask_listed_nodes() {
    Round round;
    for (const NodeAddress& peer : cluster_.nodes) {
      if (peer == request_.address || search_.stopping()) continue;
      transport_->add({NodeId{}, peer.host, static_cast<std::uint16_t>(peer.port + cluster_.metadata_port_offset)});
      const auto text = wait_on(runtime_->io(0), transport_->hello({}, encode(request_), kNumberRequestTimeout));
      round.has_old_release |= text.code() == Errc::invalid_argument;
      if (!text) continue;
      auto response = decode_number_response(*text);
      if (response && response->numbering) return {*std::move(response)};
      if (response && round.response.why_waiting.empty()) round.response = *std::move(response);
    }
    return round;
  }

  /// Both return the reason to wait, or an empty text once the settings have their numbering.
  Result<std::string> judge(const Round& round) {
    if (round.response.numbering) {
      TRY(apply_numbering(*round.response.numbering, cluster_));
      return std::string();
    }
    // Drives with metadata but no number were last used with --membership list.
    if (!request_.may_be_new) return std::string();
    cluster_.is_provisional = !round.has_old_release && round.response.why_waiting.empty();
    return round.response.why_waiting;
  }

  Result<std::string> judge_with_drained_drives(const Round& round, int rounds) {
    const auto& numbering = round.response.numbering;
    if (numbering && numbering->own != stored_->own) {
      TRY(apply_numbering(*numbering, cluster_));
      log::warn("erasing the drives of the retired node {}; this is node {}", stored_->own.value, numbering->own.value);
      TRY(erase_retired_drives(drives_, *stored_));
      return std::string();
    }
    const bool is_known_as_retired = stored_->state == Numbering::State::retired || round.response.is_retired;
    if (numbering || (!is_known_as_retired && rounds >= kDrainedRoundsMax)) {
      TRY(apply_numbering(*stored_, cluster_));
      return std::string();
    }
    const std::string& why = round.response.why_waiting;
    return why.empty() ? "these drives were drained, and no member responds" : why;
  }

  const std::vector<std::filesystem::path>& drives_;
  config::Config::Cluster& cluster_;
  const NumberSearch& search_;
  const std::optional<Numbering> stored_;
  NumberRequest request_;
  Runtime* runtime_ = nullptr;
  std::unique_ptr<metadata::PeerTransport> transport_;
};

}  // namespace

Result<> find_own_number(config::Config& config, const NumberSearch& search) {
  TRY_LET(std::optional<Numbering> stored, read_numbering(config.drives));
  if (stored && stored->state == Numbering::State::member) return apply_numbering(*stored, *config.cluster);
  return NumberFinder(config, search, std::move(stored)).run();
}

}  // namespace firn::server
