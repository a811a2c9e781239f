#include "own_node.h"

#include <chrono>
#include <memory>
#include <mutex>
#include <optional>
#include <thread>
#include <utility>

#include "firn/base/clock.h"
#include "firn/base/log.h"
#include "firn/base/running.h"
#include "firn/base/try.h"
#include "firn/node/local_machine.h"
#include "firn/node/numbers/own_number.h"

namespace firn::server {
namespace {

/// Names may come up later than the node.
constexpr std::chrono::seconds kNameRetryPause{1};

Result<> find_own_position(config::Config& config, const std::function<bool()>& stopping) {
  const auto machine = local_machine();
  for (bool said = false; !stopping(); std::this_thread::sleep_for(kNameRetryPause)) {
    auto settled = config::settle_own_node(config, machine);
    if (settled || settled.error().code != Errc::request_timeout) return settled;
    if (!std::exchange(said, true)) log::info("waiting for a name to be known: {}", settled.error().detail);
  }
  return error(Errc::cancelled, "stopping");
}

/// The S3 port of a node that does not know its number yet.
class WaitingGateway final : public gateway::Health {
 public:
  ~WaitingGateway() override {
    if (server_) server_->stop({});
  }

  Result<Runtime*> open(const config::Config& config, gateway::Server::Options options) {
    constexpr std::size_t kConnectionsMax = 256;
    options.listen_host = config.listen_host;
    options.listen_port = config.listen_port;
    options.connections_max = kConnectionsMax;
    const gateway::Server::Parts parts{.runtime = runtime_,
                                       .health = *this,
                                       .clock = system_clock_source(),
                                       .root = {config.root->user, config.root->password}};
    if (!server_) {
      TRY_LET(server_, gateway::Server::listen(parts, std::move(options)));
    }
    return &runtime_;
  }
  void set_reason(std::string why) {
    const std::lock_guard lock(mutex_);
    why_ = std::move(why);
  }

  bool ready() const override { return false; }
  boost::asio::awaitable<gateway::ClusterHealth> cluster(gateway::ClusterProbe /*probe*/) override {
    co_return gateway::ClusterHealth{};
  }
  std::string waits_for() const override {
    const std::lock_guard lock(mutex_);
    return why_;
  }

 private:
  mutable std::mutex mutex_;  // Guards `why_`.
  std::string why_;
  Runtime runtime_{1};
  std::unique_ptr<gateway::Server> server_;
  Running running_{runtime_};
};

}  // namespace

Result<> find_own_node(config::Config& config, gateway::Server::Options options,
                       const std::function<bool()>& stopping) {
  TRY(find_own_position(config, stopping));
  if (!config.cluster->assigns_numbers) return {};
  std::optional<WaitingGateway> waiting;
  const auto waits = [&](const std::string& why) {
    if (!waiting) waiting.emplace();
    waiting->set_reason(why);
    return waiting->open(config, options);
  };
  return find_own_number(config, {.waits = waits, .stopping = stopping});
}

}  // namespace firn::server
