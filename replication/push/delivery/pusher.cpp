#include "firn/push/pusher.h"

namespace firn::push {

// SKELETON
struct Pusher::State {};
Pusher::Pusher(Runtime&, objects::Store&) {}
Pusher::~Pusher() = default;
void Pusher::start(jobs::Runner&) {}
void Pusher::stop() {}

}  // namespace firn::push
