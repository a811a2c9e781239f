#include "firn/lifecycle/engine.h"

#include <boost/asio/co_spawn.hpp>
#include <boost/asio/use_awaitable.hpp>
#include <utility>

#include "firn/jobs/runner.h"
#include "firn/objects/store.h"
#include "forecast.h"
#include "services.h"
#include "table_watch.h"

namespace firn::lifecycle {

struct Engine::State {
  Runtime& runtime;
  Services services;
  TableWatch tables{services};
};

Engine::Engine(Runtime& runtime, objects::Store& store, tiers::Mover& mover, TableAdvisor& tables,
               EngineOptions options)
    : state_(std::make_unique<State>(runtime, Services{store.metadata(), mover, tables, std::move(options)})) {}

Engine::~Engine() = default;

void Engine::start(jobs::Runner& runner) {
  Services& services = state_->services;
  services.runner = &runner;
  runner.add(index_job(services));
  runner.add(expiry_job(services));
  runner.add(transition_job(services));
}

Task<boost::json::object> Engine::check(std::string bucket) {
  return boost::asio::co_spawn(state_->runtime.io(0), forecast(state_->services, std::move(bucket)),
                               boost::asio::use_awaitable);
}

Task<std::map<std::string, std::string>> Engine::find_endangered_tables() { return state_->tables.warnings(); }

}  // namespace firn::lifecycle
