#include "firn/replication/reconciler.h"
#include "firn/replication/calls.h"
#include "firn/replication/summary.h"

namespace firn::replication {

// SKELETON
struct Reconciler::State {};
Reconciler::Reconciler(const Services&, Followers&) {}
Reconciler::~Reconciler() = default;
Task<> Reconciler::fence_at_start() { co_return Unit{}; }
void Reconciler::start(jobs::Runner&) {}
void serve_summaries(Calls&, const Services&) {}

}  // namespace firn::replication
