#include "event_loop.h"

#include <fcntl.h>
#include <poll.h>
#include <unistd.h>

#include <boost/asio/posix/stream_descriptor.hpp>
#include <chrono>
#include <utility>

#include "firn/base/assert.h"

namespace firn::outbound {

namespace asio = boost::asio;

static_assert(CURL_POLL_IN == CURL_CSELECT_IN && CURL_POLL_OUT == CURL_CSELECT_OUT);

struct EventLoop::Watch {
  curl_socket_t socket;
  /// A duplicate. libcurl 7.88 closes a socket that failed to connect before it says so, and by then another thread may
  /// have the same number.
  asio::posix::stream_descriptor descriptor;
  int wanted = 0;
  int waiting = 0;
};

EventLoop::EventLoop(const asio::any_io_executor& executor, std::size_t idle_connections_max)
    : executor_(executor), timer_(executor) {
  static const CURLcode kInitialized = curl_global_init(CURL_GLOBAL_DEFAULT);
  FIRN_ASSERT(kInitialized == CURLE_OK);
  multi_ = curl_multi_init();
  FIRN_ASSERT(multi_ != nullptr);
  curl_multi_setopt(multi_, CURLMOPT_SOCKETFUNCTION, &EventLoop::on_socket);
  curl_multi_setopt(multi_, CURLMOPT_SOCKETDATA, this);
  curl_multi_setopt(multi_, CURLMOPT_TIMERFUNCTION, &EventLoop::on_timer);
  curl_multi_setopt(multi_, CURLMOPT_TIMERDATA, this);
  curl_multi_setopt(multi_, CURLMOPT_MAXCONNECTS, static_cast<long>(idle_connections_max));
}

EventLoop::~EventLoop() {
  curl_multi_setopt(multi_, CURLMOPT_SOCKETFUNCTION, static_cast<curl_socket_callback>(nullptr));
  curl_multi_setopt(multi_, CURLMOPT_TIMERFUNCTION, static_cast<curl_multi_timer_callback>(nullptr));
  curl_multi_cleanup(multi_);
}

void EventLoop::add(CURL* easy, Done done) {
  last_socket_ = CURL_SOCKET_BAD;  // libcurl may close it now.
  transfers_.emplace(easy, std::move(done));
  if (curl_multi_add_handle(multi_, easy) != CURLM_OK) finish(easy, CURLE_FAILED_INIT);
}

void EventLoop::remove(CURL* easy) {
  if (transfers_.erase(easy) != 0) curl_multi_remove_handle(multi_, easy);
}

bool EventLoop::is_last_connection_closed() const {
  pollfd watched{.fd = last_socket_, .events = POLLIN, .revents = 0};
  return last_socket_ != CURL_SOCKET_BAD && ::poll(&watched, 1, 0) > 0;
}

void EventLoop::fail_all(CURLcode code) {
  while (!transfers_.empty()) finish(transfers_.begin()->first, code);
}

void EventLoop::finish(CURL* easy, CURLcode code) {
  const Done done = std::move(transfers_.at(easy));
  if (code == CURLE_OK) curl_easy_getinfo(easy, CURLINFO_ACTIVESOCKET, &last_socket_);
  remove(easy);
  done(code);
}

int EventLoop::on_socket(CURL*, curl_socket_t socket, int events, void* self, void*) {
  static_cast<EventLoop*>(self)->watch(socket, events);
  return 0;
}

int EventLoop::on_timer(CURLM*, long timeout_ms, void* self) {
  auto& loop = *static_cast<EventLoop*>(self);
  loop.timer_.cancel();
  if (timeout_ms < 0) return 0;
  loop.timer_.expires_after(std::chrono::milliseconds(timeout_ms));
  loop.timer_.async_wait([weak = loop.weak_from_this()](const boost::system::error_code& failure) {
    if (const auto alive = weak.lock(); alive && !failure) alive->act(CURL_SOCKET_TIMEOUT, 0);
  });
  return 0;
}

void EventLoop::watch(curl_socket_t socket, int events) {
  if (events == CURL_POLL_REMOVE) {
    watches_.erase(socket);
    return;
  }
  if (!watches_.contains(socket)) {
    // If this fails, the transfer gets no events and times out.
    const int duplicate = fcntl(socket, F_DUPFD_CLOEXEC, 0);
    if (duplicate < 0) return;
    asio::posix::stream_descriptor descriptor(executor_);
    boost::system::error_code failure;
    descriptor.assign(duplicate, failure);
    if (failure) {
      ::close(duplicate);
      return;
    }
    watches_[socket] = std::make_shared<Watch>(Watch{socket, std::move(descriptor)});
  }
  const std::shared_ptr<Watch>& watched = watches_.at(socket);
  watched->wanted = events;
  wait_for(watched, CURL_POLL_IN);
  wait_for(watched, CURL_POLL_OUT);
}

/// Each new wait re-arms epoll, so bytes that libcurl left unread are reported again.
void EventLoop::wait_for(const std::shared_ptr<Watch>& watch, int event) {
  if ((watch->wanted & event) == 0 || (watch->waiting & event) != 0) return;
  watch->waiting |= event;
  using Descriptor = asio::posix::stream_descriptor;
  // The loop owns its watches, so it is alive if the watch is.
  const auto ready = [this, weak = std::weak_ptr(watch), event](const boost::system::error_code& failure) {
    std::shared_ptr<Watch> alive = weak.lock();
    if (!alive) return;
    alive->waiting &= ~event;
    if ((alive->wanted & event) == 0) return;
    const curl_socket_t socket = std::exchange(alive, nullptr)->socket;
    act(socket, failure ? CURL_CSELECT_ERR : event);
    alive = weak.lock();
    if (alive) wait_for(alive, event);
  };
  watch->descriptor.async_wait(event == CURL_POLL_IN ? Descriptor::wait_read : Descriptor::wait_write, ready);
}

void EventLoop::act(curl_socket_t socket, int events) {
  int count = 0;
  if (curl_multi_socket_action(multi_, socket, events, &count) != CURLM_OK) return fail_all(CURLE_FAILED_INIT);
  while (const CURLMsg* message = curl_multi_info_read(multi_, &count)) {
    if (message->msg == CURLMSG_DONE) finish(message->easy_handle, message->data.result);
  }
}

}  // namespace firn::outbound
