#include "s3/lifecycle/handlers.h"

#include "s3/lifecycle/lifecycle_cache.h"

namespace firn::gateway {

// SKELETON
Task<Reply> get_bucket_lifecycle(Request&) { co_return error(Errc::not_implemented); }
Task<Reply> put_bucket_lifecycle(Request&) { co_return error(Errc::not_implemented); }
Task<Reply> delete_bucket_lifecycle(Request&) { co_return error(Errc::not_implemented); }
struct LifecycleCache::State {};
LifecycleCache::LifecycleCache(std::chrono::milliseconds) {}
LifecycleCache::~LifecycleCache() = default;
bool may_have_rules(const Request&, BucketId) { return false; }
boost::asio::awaitable<void> add_expiration(const Request&, BucketId, ExpiringObject, Reply&) { co_return; }
boost::asio::awaitable<void> add_abort_date(const Request&, BucketId, UnixMs, Reply&) { co_return; }

}  // namespace firn::gateway
