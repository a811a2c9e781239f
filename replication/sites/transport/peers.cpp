#include "firn/replication/peers.h"

namespace firn::replication {

// SKELETON
struct Peers::State {};
Peers::Peers(Runtime&, metadata::Client&) {}
Peers::~Peers() = default;
void Peers::stop() {}

}  // namespace firn::replication
