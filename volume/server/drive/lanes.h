#pragma once

#include <memory>
#include <optional>
#include <vector>

#include "firn/base/result.h"
#include "shard/open_segment.h"

namespace firn::volume {

/// One stream of appends: those of clients, or those of segment compaction.
struct Lane {
  bool may_take_the_spare = false;  ///< The last free segment is reserved for rewrites.
  std::shared_ptr<OpenSegment> current;
  std::shared_ptr<OpenSegment> prepared;     ///< Its header is on disk.
  bool preparing = false;                    ///< The next segment, or more space in `current`.
  std::uint64_t grown_ahead_from_bytes = 0;  ///< The size of `current` at the last early growth request.
  bool prepared_ahead = false;               ///< Requested while `current` was filling.
  std::uint64_t attempts = 0;                ///< The number of finished preparations.
  std::optional<Error> refusal;              ///< The error of the last preparation, if it failed.
};

/// The segments of a drive that have records and are not sealed. The drive's mutex guards them.
struct Lanes {
  /// Clients go on in the last of the segments.
  explicit Lanes(std::vector<std::shared_ptr<OpenSegment>> unsealed) : closing(std::move(unsealed)) {
    rewriting.may_take_the_spare = true;
    if (closing.empty()) return;
    clients.current = std::move(closing.back());
    closing.pop_back();
  }

  template <class Visit>
  void for_each_segment(const Visit& visit) const {
    if (clients.current) visit(clients.current);
    if (rewriting.current) visit(rewriting.current);
    for (const auto& segment : closing) visit(segment);
  }

  Lane clients;
  Lane rewriting;
  std::vector<std::shared_ptr<OpenSegment>> closing;  ///< These are full, and are sealed once no append is in flight.
};

}  // namespace firn::volume
