#include "firn/tiers/remote_tiers.h"

namespace firn::tiers {

// SKELETON
struct RemoteTiers::State {};
RemoteTiers::RemoteTiers(Runtime&, metadata::Client&) {}
RemoteTiers::~RemoteTiers() = default;
std::unique_ptr<objects::ObjectReader> RemoteTiers::read(const metadata::Tiered&, ByteRange) { return nullptr; }
void RemoteTiers::stop() {}

}  // namespace firn::tiers
