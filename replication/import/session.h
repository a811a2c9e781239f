#pragma once

#include <atomic>
#include <boost/asio/any_io_executor.hpp>
#include <chrono>
#include <cstddef>
#include <memory>
#include <mutex>
#include <string>
#include <utility>
#include <vector>

#include "firn/base/rate_limiter.h"
#include "firn/import/importer.h"
#include "firn/outbound/s3_client.h"
#include "report.h"

namespace firn::importing {

/// The state that all tasks of one run share: its options, its bandwidth limit and its abort.
///
/// Threads: any io thread; `abort` also from the main thread.
class Session {
 public:
  Session(Runtime& runtime, objects::Store& store, Report& report, Options options, outbound::Origin origin);

  /// A client that `abort` closes. Shared only so that `abort` can tell whether it still exists.
  std::shared_ptr<outbound::S3Client> connect(const boost::asio::any_io_executor& executor, std::string bucket,
                                              std::string region);

  /// Ends the run. The first reason is kept.
  void abort(Error reason);
  /// The reason, once the run is aborted.
  Result<> running() const;

  /// Ends early with the reason of an abort.
  Task<> pause(std::chrono::steady_clock::duration duration) const;
  /// Waits until the bandwidth limit allows for bytes that were just received.
  Task<> throttle(std::size_t bytes);

  Runtime& runtime;
  objects::Store& store;
  Report& report;
  const Options options;

 private:
  using Client = std::pair<boost::asio::any_io_executor, std::weak_ptr<outbound::S3Client>>;

  const outbound::Origin origin_;
  std::atomic<bool> aborted_ = false;
  mutable std::mutex mutex_;
  Error reason_;                                         // GUARDED_BY(mutex_)
  std::vector<Client> clients_;                          // GUARDED_BY(mutex_)
  RateLimiter limiter_{std::chrono::milliseconds(100)};  // GUARDED_BY(mutex_)
};

/// The Firn bucket that a run writes.
struct Destination {
  BucketId bucket;
  metadata::EntryFence fence;  ///< Holds until another run starts on the bucket.
  bool object_lock = false;
  BucketReport* report = nullptr;
};

}  // namespace firn::importing
