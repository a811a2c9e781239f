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
#include "firn/base/transfer_window.h"
#include "firn/import/importer.h"
#include "firn/import/report.h"
#include "firn/outbound/s3_client.h"

namespace firn::importing {

/// The state that all tasks of one run share: its options, its connections, its limits and its abort.
///
/// Threads: any io thread; `abort` also from the main thread.
class Session {
 public:
  Session(Runtime& runtime, objects::Store& store, Report& report, Options options, outbound::Origin origin);

  /// A client for the calling io thread, which `abort` closes. The buckets share that thread's connections, unless they
  /// have virtual hosts. It may be released on any thread.
  std::shared_ptr<outbound::S3Client> connect(std::string bucket, std::string region);

  /// Ends the run. The first reason is kept, with the bucket that has caused it.
  void abort(Error reason, std::string bucket = {});
  std::string failed_bucket() const;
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
  /// The keys of all buckets that may be copied at once.
  const std::int64_t transfers;
  Budget copied_keys{transfers};
  std::atomic<std::size_t> next_thread = 0;
  /// Requests that only read keys or settings. They must not wait for the keys of large objects.
  Budget checks{transfers};
  /// The bodies that are being received. An explicit `--transfers` gives each key room for a stream.
  Budget window{options.transfers == 0 ? kTransferWindowBytes : transfers * kStreamCostBytes};

 private:
  using Client = std::pair<boost::asio::any_io_executor, std::weak_ptr<outbound::S3Client>>;

  std::shared_ptr<outbound::S3Client> new_client(std::string bucket, std::string region);

  const outbound::Origin origin_;
  std::vector<std::shared_ptr<outbound::S3Client>> shared_;  // Each io thread uses its own element.
  std::atomic<bool> aborted_ = false;
  mutable std::mutex mutex_;
  Error reason_;                                         // GUARDED_BY(mutex_)
  std::string failed_bucket_;                            // GUARDED_BY(mutex_)
  std::vector<Client> clients_;                          // GUARDED_BY(mutex_)
  RateLimiter limiter_{std::chrono::milliseconds(100)};  // GUARDED_BY(mutex_)
};

/// The kind of a bucket's entries that record its import. They are local to the site.
inline constexpr std::string_view kImportKind = "import";

/// The Firn bucket that a run writes.
struct Destination {
  BucketId bucket;
  metadata::EntryFence fence;  ///< Holds until another run starts on the bucket.
  bool object_lock = false;
  BucketReport* report = nullptr;
};

}  // namespace firn::importing
