#include "firn/node/run_state.h"

#include <unistd.h>
#include <utility>

#include "firn/base/wait_on.h"

namespace firn::server {
namespace {

boost::asio::awaitable<void> run_inside([[maybe_unused]] Gate::Pass pass, boost::asio::awaitable<void> work) {
  co_await std::move(work);
}

}  // namespace

RunState::RunState(Runtime& runtime, std::function<bool()> stop_requested)
    : runtime_(runtime), stop_requested_(std::move(stop_requested)), gate_(runtime.io(0).get_executor()) {}

StopPhase RunState::enter(StopPhase phase) {
  const StopPhase previous = stop_phase_.exchange(phase);
  FIRN_ASSERT(phase != StopPhase::none && previous != StopPhase::leaving);
  return previous;
}

void RunState::restart() {
  if (!restarting_.exchange(true)) kill(getpid(), kRestartSignal);
}

bool RunState::spawn(boost::asio::awaitable<void> work) {
  if (!gate_.enter()) return false;
  spawn_quiet(runtime_.io(0), run_inside(Gate::Pass(gate_), std::move(work)));
  return true;
}

}  // namespace firn::server
