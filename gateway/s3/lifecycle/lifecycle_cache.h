#pragma once

#include <chrono>
#include <cstdint>
#include <memory>

#include "firn/metadata/model.h"
#include "s3/request.h"

namespace firn::lifecycle {
struct Rules;
}

namespace firn::gateway {

/// The buckets' lifecycle rules for response headers. Another node's change shows within a second.
///
/// Threads: any.
class LifecycleCache {
 public:
  explicit LifecycleCache(std::chrono::milliseconds day);
  ~LifecycleCache();

  std::chrono::milliseconds day() const;
  bool known_without_rules(BucketId bucket, UnixMs now_ms) const;
  /// Null if the bucket has no rules, or if they cannot be read. Shared, because the cache may drop them meanwhile.
  boost::asio::awaitable<std::shared_ptr<const lifecycle::Rules>> rules(const Request& request, BucketId bucket);
  /// Call it after this node has changed any bucket's rules.
  void invalidate();

 private:
  struct State;
  std::unique_ptr<State> state_;
};

/// The current version of `request.key`.
struct ExpiringObject {
  std::uint64_t size_bytes = 0;
  UnixMs modified_ms = 0;
  const metadata::NameValues* tags = nullptr;  ///< Null: not known. They are read if a rule needs them.
};

/// False if the bucket is known to have no rules. Lets the request path skip the coroutines below.
bool may_have_rules(const Request& request, BucketId bucket);
/// Adds x-amz-expiration if a rule expires the object. A failure to read the rules only omits the header.
boost::asio::awaitable<void> add_expiration(const Request& request, BucketId bucket, ExpiringObject object,
                                            Reply& reply);
/// The same for x-amz-abort-date and x-amz-abort-rule-id of an upload of `request.key`.
boost::asio::awaitable<void> add_abort_date(const Request& request, BucketId bucket, UnixMs initiated_ms, Reply& reply);

}  // namespace firn::gateway
