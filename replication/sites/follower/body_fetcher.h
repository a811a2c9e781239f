#pragma once

#include <memory>

#include "follower/pipeline.h"

namespace firn::replication::follower {

/// Gives each step its body: it shares bytes that the replica has, or starts their transfer. Transfers start in the
/// order of the steps, and end in any order. Returns when the pipeline is aborted.
boost::asio::awaitable<void> fetch_bodies(std::shared_ptr<Pipeline> pipeline);

bool comes_in_pieces(const Wanted& wanted);
/// The same in every attempt and for every source.
Uuid transfer_id(const Wanted& wanted);

}  // namespace firn::replication::follower
