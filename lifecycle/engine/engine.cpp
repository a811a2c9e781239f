#include "firn/lifecycle/engine.h"

namespace firn::lifecycle {

// SKELETON
struct Engine::State {};
Engine::Engine(Runtime&, objects::Store&, tiers::Mover&, TableAdvisor&, EngineOptions) {}
Engine::~Engine() = default;
void Engine::start(jobs::Runner&) {}

}  // namespace firn::lifecycle
