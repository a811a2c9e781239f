#include "firn/events/notifier.h"

#include <fmt/format.h>

#include <utility>

#include "dispatcher.h"
#include "firn/base/wait_on.h"
#include "firn/events/targets.h"
#include "firn/jobs/runner.h"
#include "firn/objects/store.h"

namespace firn::events {
namespace {

/// An event waits this long for the next poll: at most the first value in a busy group, and the second in an idle one.
constexpr std::chrono::milliseconds kBusyInterval{50}, kIdleInterval{500};

Task<jobs::Outcome> poll(Dispatcher& dispatcher, jobs::Run& run) {
  CO_TRY_LET(const std::size_t backlogs, co_await dispatcher.poll(run.group()));
  if (backlogs == 0) co_return jobs::Outcome{};
  co_return jobs::Outcome{jobs::Outcome::Kind::worked, fmt::format("backlogs to deliver: {}", backlogs)};
}

}  // namespace

struct Notifier::State {
  State(Runtime& given, metadata::Client& metadata, std::string region)
      : runtime(given), targets(metadata), dispatcher(given.io(0), metadata, std::move(region)) {}
  Runtime& runtime;
  Targets targets;
  Dispatcher dispatcher;
};

Notifier::Notifier(Runtime& runtime, objects::Store& store, std::string region)
    : state_(std::make_unique<State>(runtime, store.metadata(), std::move(region))) {}

Notifier::~Notifier() = default;

void Notifier::start(jobs::Runner& runner) {
  // A former leader can only cause duplicates, because cursors move by compare-and-swap. So the job needs no fence.
  runner.add({.name = "events",
              .scope = jobs::Scope::group_leader,
              .interval = kIdleInterval,
              .step = [this](jobs::Run& run) { return poll(state_->dispatcher, run); },
              .interval_min = kBusyInterval,
              .retry_max = std::chrono::seconds(2),
              .fenced = false});
}

void Notifier::stop() { wait_on(state_->runtime.io(0), state_->dispatcher.stop()); }

Targets& Notifier::targets() { return state_->targets; }

}  // namespace firn::events
