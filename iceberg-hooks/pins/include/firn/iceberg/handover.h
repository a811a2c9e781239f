#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "firn/base/ids.h"
#include "firn/base/result.h"
#include "firn/metadata/catalog.h"
#include "firn/metadata/client.h"
#include "firn/metadata/entries.h"

/// Lets a job commit between a writer's commit and the response to it, so that the response shows both. The job and
/// the writer's request may be on different nodes. No table depends on it for its correctness: see
/// docs/internals/decisions/0074.
namespace firn::iceberg {

/// An entry in the scope of the table's metadata group, under the table's key.
struct HandoverRecord {
  static constexpr std::string_view kKind = "table-handover";
  enum class State : std::uint8_t {
    ready,     ///< A job waits for the next commit.
    offered,   ///< A writer has committed, and its response waits.
    accepted,  ///< The job is sending its commit.
  };
  State state = State::ready;
  bool needs_delete = false;  ///< In the state `ready`: only a delete or an overwrite makes an offer.
};

/// The job's side, for a table of the built-in catalog.
///
/// Threads: the job's coroutine.
class Handover {
 public:
  /// `client` must outlive this object. `fence` is that of the job's claim.
  Handover(metadata::Client& client, BucketId bucket, metadata::TableId table, metadata::EntryFence fence);

  /// Whether a writer's response waits now. Otherwise the next commit to the main branch will make an offer.
  Task<bool> is_offered(bool needs_delete);
  /// Call it after `is_offered`, just before the commit. False if the response has not waited.
  Task<bool> accept();
  /// Releases the response, if one waits. After a failure, the next writer removes the entry.
  Task<> end();

 private:
  metadata::Client& client_;
  BucketId bucket_;
  std::string key_;
  metadata::EntryFence fence_;
  metadata::Revision offer_ = metadata::kAbsent;
  bool announced_ = false;
};

/// The writer's side, after its commit. If a job is ready, waits until it has committed or for a bounded time. Returns
/// whether the table may have changed. `deletes`: the commit was a delete or an overwrite.
/// `token` serves the first read only.
Task<bool> offer_handover(metadata::Client& client, BucketId bucket, metadata::TableId table, bool deletes,
                          metadata::ReadToken token = {});

}  // namespace firn::iceberg
