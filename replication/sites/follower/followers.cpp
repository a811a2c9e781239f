#include "firn/replication/followers.h"

namespace firn::replication {

// SKELETON
struct Followers::State {};
Followers::Followers(const Services&) {}
Followers::~Followers() = default;
void Followers::follow(const metadata::BoundBucket&, const Member&, const metadata::BoundBucket&) {}
Task<> Followers::stop(metadata::GroupId) { co_return Unit{}; }

}  // namespace firn::replication
