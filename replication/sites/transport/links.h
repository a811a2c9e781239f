#pragma once

#include <boost/asio/any_io_executor.hpp>
#include <boost/asio/steady_timer.hpp>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "firn/outbound/client.h"
#include "firn/replication/site_set.h"

namespace firn::replication {

/// Each has its own limit of concurrent calls.
enum class Traffic : std::uint8_t { control, pages, streams, relayed };

/// One connection to a site, for one call at a time. A timeout closes it for good.
///
/// Threads: one io thread.
class Link final : public outbound::Meter, public std::enable_shared_from_this<Link> {
 public:
  using Time = std::chrono::steady_clock::time_point;

  Link(const boost::asio::any_io_executor& executor, const outbound::Url& url, const Member& peer, Traffic traffic);

  outbound::Client& client() { return client_; }
  /// The path of the site's URL, without a final slash.
  const std::string& base_path() const { return base_path_; }

  /// `renewed`: each byte that arrives restarts the timeout.
  void start_timeout(std::chrono::milliseconds timeout, bool renewed);
  void cancel_timeout();
  bool timed_out() const { return timed_out_; }

  void count_request(std::string_view) override {}
  void count_sent(std::size_t) override {}
  void count_received(std::size_t bytes) override;

 private:
  friend class Links;
  void watch_deadline();

  const std::string url_, ca_pem_, base_path_;
  outbound::Client client_;
  boost::asio::steady_timer timer_;
  Time deadline_ = Time::max();
  std::chrono::milliseconds renewal_{0};
  bool timed_out_ = false;
  const Uuid peer_;
  const Traffic traffic_;
  Time idle_since_;
};

/// The connections of one io thread to all sites. No call ever waits for another.
class Links : public std::enable_shared_from_this<Links> {
 public:
  /// Returns the link to the pool. Shares the pool, because a stream may outlive Peers at the end of the process.
  struct Release {
    std::shared_ptr<Links> links;
    void operator()(Link* link) const { links->release(link); }
  };
  using Lease = std::unique_ptr<Link, Release>;

  explicit Links(boost::asio::any_io_executor executor) : executor_(std::move(executor)) {}

  /// Errc::slow_down at the limit; invalid_argument for a malformed URL; cancelled after `close`.
  Result<Lease> acquire(const Member& peer, Traffic traffic);
  /// Aborts all calls.
  void close();

 private:
  void release(Link* link);

  const boost::asio::any_io_executor executor_;
  std::vector<std::shared_ptr<Link>> busy_, idle_;  ///< `idle_` has the most recently used last.
  bool closed_ = false;
};

}  // namespace firn::replication
