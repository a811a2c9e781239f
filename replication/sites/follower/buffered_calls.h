#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "firn/objects/store.h"
#include "follower/pipeline.h"

/// The transfers whose response is held in memory: batches and deltas. Both only save time or bytes, so the caller
/// streams a body that they do not deliver. That works with older releases, and reports why a body is unreadable.
///
/// Threads: any io thread. The caller holds a share of the window.
namespace firn::replication::follower {

struct BatchItem {
  std::shared_ptr<Step> step;
  std::optional<objects::StagedBody> staged = {};
};
using Batch = std::vector<BatchItem>;

/// Fetches and stages the bodies. Fails if the source is unreachable, or a body cannot be written.
Task<> receive_batch(const Pipeline& pipeline, Batch& batch);

/// The verified body. Fails if the source is unreachable.
Task<std::optional<std::string>> receive_delta(const Pipeline& pipeline, const Wanted& wanted);

}  // namespace firn::replication::follower
