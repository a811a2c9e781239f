#include "firn/import/session.h"

#include <algorithm>
#include <boost/asio/post.hpp>

#include "firn/base/sleep.h"

namespace firn::importing {
namespace {

using SteadyClock = std::chrono::steady_clock;

/// A pause notices an abort after this time at most.
constexpr std::chrono::milliseconds kAbortPoll{100};
/// The session's budgets and the number of buckets bound the requests, so none waits for a connection.
constexpr std::size_t kSourceConnectionsMax = 3 * kTransfersInFlightMax;

/// A client must be destroyed on its io thread.
std::shared_ptr<outbound::S3Client> owned_by(boost::asio::any_io_executor executor,
                                             std::unique_ptr<outbound::S3Client> client) {
  return {client.release(), [executor = std::move(executor)](outbound::S3Client* released) {
            boost::asio::post(executor, [owned = std::unique_ptr<outbound::S3Client>(released)] {});
          }};
}

}  // namespace

Session::Session(Runtime& given_runtime, objects::Store& given_store, Report& given_report, Options given_options,
                 outbound::Origin origin)
    : runtime(given_runtime),
      store(given_store),
      report(given_report),
      options(std::move(given_options)),
      transfers(static_cast<std::int64_t>(options.transfers == 0 ? kTransfersInFlightMax : options.transfers)),
      origin_(std::move(origin)),
      shared_(runtime.io_threads()) {}

std::shared_ptr<outbound::S3Client> Session::connect(std::string bucket, std::string region) {
  if (options.access.virtual_host) return new_client(std::move(bucket), std::move(region));
  std::shared_ptr<outbound::S3Client>& shared = shared_.at(Runtime::current());
  if (!shared) shared = new_client("", options.region);
  return owned_by(runtime.io(Runtime::current()).get_executor(),
                  std::make_unique<outbound::S3Client>(*shared, std::move(bucket), std::move(region)));
}

std::shared_ptr<outbound::S3Client> Session::new_client(std::string bucket, std::string region) {
  const boost::asio::any_io_executor executor = runtime.io(Runtime::current()).get_executor();
  const outbound::Target target{.origin = origin_,
                                .ca_pem = options.ca_pem,
                                .connections_max = kSourceConnectionsMax,
                                .stall_timeout = std::chrono::seconds(options.timeout_seconds),
                                .obeys_retry_after = true};
  auto client = owned_by(executor, std::make_unique<outbound::S3Client>(
                                       executor, target,
                                       outbound::S3Bucket{std::move(bucket), std::move(region), options.access_key,
                                                          options.secret_key, options.access}));
  const std::scoped_lock lock(mutex_);
  if (aborted_) client->close();
  std::erase_if(clients_, [](const Client& each) { return each.second.expired(); });
  clients_.emplace_back(executor, client);
  return client;
}

void Session::abort(Error reason, std::string bucket) {
  const std::scoped_lock lock(mutex_);
  if (aborted_) return;
  reason_ = std::move(reason);
  failed_bucket_ = std::move(bucket);
  aborted_ = true;
  for (const Client& each : clients_) {
    boost::asio::post(each.first, [weak = each.second] {
      if (const auto client = weak.lock()) client->close();
    });
  }
}

std::string Session::failed_bucket() const {
  const std::scoped_lock lock(mutex_);
  return failed_bucket_;
}

Result<> Session::running() const {
  if (!aborted_) return {};
  const std::scoped_lock lock(mutex_);
  return reason_;
}

Task<> Session::pause(SteadyClock::duration duration) const {
  const SteadyClock::time_point end = SteadyClock::now() + duration;
  while (!aborted_ && SteadyClock::now() < end) {
    co_await async_sleep_until(std::min<SteadyClock::time_point>(end, SteadyClock::now() + kAbortPoll));
  }
  co_return running();
}

Task<> Session::throttle(std::size_t bytes) {
  if (options.bytes_per_second == 0) co_return running();
  SteadyClock::duration wait{};
  {
    const std::scoped_lock lock(mutex_);
    const SteadyClock::time_point now = SteadyClock::now();
    wait = limiter_.charge(bytes, options.bytes_per_second, now) - now;
  }
  co_return co_await pause(wait);
}

}  // namespace firn::importing
