#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "firn/metadata/sites.h"
#include "firn/replication/services.h"

/// The details that the status needs about buckets that are not in sync. Members are sent by position (wire.h).
namespace firn::replication {

struct BucketQuestion {
  std::string name;
  Uuid uuid;
  std::optional<metadata::Position> position;  ///< A replica's head, to be located in the log.
};

struct BucketFacts {
  std::optional<metadata::BoundBucket> copy;  ///< Read after the question was sent.
  bool name_taken = false;                    ///< By a bucket that cannot become this one's replica.
  bool diverged = false;                      ///< The position is not part of this copy's history.
  UnixMs next_ms = 0;                         ///< The time of the first change after the position; 0 if unknown.
  std::uint64_t versions = 0, bytes = 0;
  UnixMs now_ms = 0;
  Uuid occupant = {};  ///< The uuid of the bucket that has taken the name, if it has one.
};

struct Inspection {
  std::vector<BucketFacts> buckets;  ///< In the order of the questions.
};

/// Each question costs a few queries, and the call must fit into its timeout.
inline constexpr std::size_t kQuestionsMax = 100;

struct InspectBuckets {
  static constexpr std::string_view kCall = "inspect";
  using Response = Inspection;
  std::vector<BucketQuestion> buckets;
};

Task<Inspection> inspect_buckets(const Services& services, const InspectBuckets& request);

}  // namespace firn::replication
