#include "firn/tiers/mover.h"

namespace firn::tiers {

// SKELETON
struct Mover::State {};
Mover::Mover(Runtime&, objects::Store&, RemoteTiers&, MoverOptions) {}
Mover::~Mover() = default;
void Mover::start(jobs::Runner&) {}
Task<std::vector<std::optional<Errc>>> Mover::transition(TransitionRequest) { co_return error(Errc::not_implemented); }
Task<> Mover::recall(BucketId, metadata::ExpectedVersion) { co_return error(Errc::not_implemented); }
Task<TierUsage> Mover::usage(const std::string&) { co_return TierUsage{}; }
Task<> Mover::admit(const std::string&) { co_return Unit{}; }
Task<> Mover::retire(const std::string&) { co_return Unit{}; }
Task<> Mover::begin_recovery(const std::string&) { co_return error(Errc::not_implemented); }
Task<RecoveryStatus> Mover::recovery_status(const std::string&) { co_return error(Errc::not_implemented); }

}  // namespace firn::tiers
