#pragma once

#include <curl/curl.h>

#include <boost/asio/any_io_executor.hpp>
#include <boost/asio/steady_timer.hpp>
#include <cstddef>
#include <functional>
#include <map>
#include <memory>

namespace firn::outbound {

/// A libcurl multi handle, with its connection pool, driven by the socket events and timers of one io thread.
///
/// Threads: that io thread. Create it with `make_shared`: queued handlers may outlive it and refer to it weakly.
class EventLoop : public std::enable_shared_from_this<EventLoop> {
 public:
  using Done = std::function<void(CURLcode)>;

  EventLoop(const boost::asio::any_io_executor& executor, std::size_t idle_connections_max);
  ~EventLoop();
  EventLoop(const EventLoop&) = delete;
  EventLoop& operator=(const EventLoop&) = delete;

  const boost::asio::any_io_executor& executor() const { return executor_; }

  /// Starts a transfer. `done` is called at most once, after the handle has been removed.
  void add(CURL* easy, Done done);
  /// Aborts a transfer without calling its `done`. Does nothing if it has ended.
  void remove(CURL* easy);
  /// Whether the peer has closed the connection that the last transfer has left in the pool. libcurl 7.88 would use it
  /// again, because it takes an unread TLS close_notify for a sign of life.
  bool is_last_connection_closed() const;
  /// Ends all transfers with this result.
  void fail_all(CURLcode code);

 private:
  struct Watch;

  static int on_socket(CURL* easy, curl_socket_t socket, int events, void* self, void* unused);
  static int on_timer(CURLM* multi, long timeout_ms, void* self);
  void watch(curl_socket_t socket, int events);
  void wait_for(const std::shared_ptr<Watch>& watch, int event);
  void act(curl_socket_t socket, int events);
  void finish(CURL* easy, CURLcode code);

  const boost::asio::any_io_executor executor_;
  CURLM* multi_ = nullptr;
  boost::asio::steady_timer timer_;
  std::map<curl_socket_t, std::shared_ptr<Watch>> watches_;  ///< Queued handlers refer to a watch weakly.
  std::map<CURL*, Done> transfers_;
  curl_socket_t last_socket_ = CURL_SOCKET_BAD;
};

}  // namespace firn::outbound
