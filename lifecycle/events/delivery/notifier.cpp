#include "firn/events/notifier.h"

#include <utility>

#include "firn/base/wait_on.h"
#include "firn/changelog/dispatcher.h"
#include "firn/events/configuration.h"
#include "firn/events/targets.h"
#include "firn/jobs/runner.h"
#include "firn/objects/store.h"
#include "round.h"

namespace firn::events {
namespace {

/// Adapts events to changelog::Dispatcher.
struct EventDelivery {
  using Target = events::Target;
  using Connection = Sender;
  using Counters = TargetCounters;
  using Gauges = LagGauges;
  using Memory = Unit;
  static constexpr const metadata::Registry& kRegistry = kTargetRegistry;
  static constexpr std::string_view kPrefix = kConsumerPrefix;
  static constexpr std::chrono::seconds kPollTimeout{5};

  static auto connect(const boost::asio::any_io_executor& executor, const Target& target) {
    return make_sender(executor, target);
  }
  Task<bool> deliver(const changelog::RoundRequest& request, Sender* sender, Counters& counters, Memory&) const {
    return deliver_round({client, request.bucket, request.target, sender, counters, region, request.after_failure});
  }
  /// The round itself counts the failures of the target.
  static bool note_failure(Counters&, Errc) { return true; }
  static bool is_advancing(const metadata::ConsumerStatus&, bool after_failure) { return !after_failure; }

  metadata::Client& client;
  std::string region;
};

}  // namespace

struct Notifier::State {
  State(Runtime& given, metadata::Client& metadata, std::string region)
      : runtime(given), targets(metadata), dispatcher(given.io(0), metadata, {metadata, std::move(region)}) {}
  Runtime& runtime;
  Targets targets;
  changelog::Dispatcher<EventDelivery> dispatcher;
};

Notifier::Notifier(Runtime& runtime, objects::Store& store, std::string region)
    : state_(std::make_unique<State>(runtime, store.metadata(), std::move(region))) {}

Notifier::~Notifier() = default;

void Notifier::start(jobs::Runner& runner) { runner.add(state_->dispatcher.job("events")); }

void Notifier::stop() { wait_on(state_->runtime.io(0), state_->dispatcher.stop()); }

Targets& Notifier::targets() { return state_->targets; }

}  // namespace firn::events
