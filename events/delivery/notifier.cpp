#include "firn/events/notifier.h"

namespace firn::events {

// SKELETON
struct Notifier::State {};
Notifier::Notifier(Runtime&, objects::Store&, std::string) {}
Notifier::~Notifier() = default;
void Notifier::start(jobs::Runner&) {}
void Notifier::stop() {}

}  // namespace firn::events
