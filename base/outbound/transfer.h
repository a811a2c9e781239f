#pragma once

#include <array>
#include <boost/asio/steady_timer.hpp>
#include <chrono>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "event_loop.h"
#include "firn/outbound/client.h"

namespace firn::outbound {

/// The result of sending a request once.
struct Attempt {
  enum class End : std::uint8_t {
    complete,
    unreachable,  ///< No connection was made. Another address may work.
    broken,       ///< The connection failed. Another one may work.
    failed,       ///< A repeat is unlikely to help: a timeout, a limit, a certificate.
    cancelled,
  };
  End end = End::failed;
  bool sent = false;  ///< The server may have received the request.
  bool timed_out = false;
  std::string reason;
  Response response;
};

/// The bodies that do not pass through `Request::body` and `Response::body`.
struct Streaming {
  std::optional<std::uint64_t> request_bytes;
  bool response = false;
  bool is_chunked = false;  ///< The request's body is streamed, and has no known length.

  bool request() const { return request_bytes || is_chunked; }
};

/// Sends one request to one numeric address of the target or its proxy. Destroying it aborts the transfer.
///
/// Every coroutine also returns when the transfer ends. The arguments of the constructor must outlive it.
class Transfer {
 public:
  Transfer(EventLoop& loop, const Target& target, const Request& request, Streaming streaming);
  ~Transfer();
  Transfer(const Transfer&) = delete;
  Transfer& operator=(const Transfer&) = delete;

  /// Starts the transfer, and waits until it has a connection.
  boost::asio::awaitable<void> connect(const std::string& address, const Headers& further_headers);
  /// Waits until libcurl asks for more of the body, or the response has begun.
  boost::asio::awaitable<void> await_demand() { return wait_for(Goal::demand); }
  /// `body.next`, which is interrupted if the response begins or the transfer ends.
  Task<std::span<const ByteView>> await_pieces(BodyProducer& body);
  /// Waits until libcurl has copied the pieces. None end a chunked body.
  boost::asio::awaitable<void> write(std::span<const ByteView> pieces);
  boost::asio::awaitable<void> await_head() { return wait_for(Goal::head); }
  /// Waits until `into` is full. Bytes that arrived before the transfer ended can still be read.
  boost::asio::awaitable<std::size_t> read(MutableBytes into);
  boost::asio::awaitable<void> await_end() { return wait_for(Goal::end); }

  /// Aborts the transfer with this result, unless it has ended.
  void end(Attempt::End end, std::string reason);
  bool ended() const { return ended_; }
  bool has_head() const { return has_head_; }
  Attempt& attempt() { return attempt_; }

 private:
  enum class Goal : std::uint8_t { connected, demand, sent, head, filled, end };
  struct StringList {
    void add(const std::string& text);
    std::unique_ptr<curl_slist, decltype(&curl_slist_free_all)> list{nullptr, curl_slist_free_all};
  };

  bool has_reached(Goal goal) const;
  boost::asio::awaitable<void> wait_for(Goal goal);
  void resume();
  void conclude(CURLcode code);
  void trace_phase(Trace::Phase phase);
  void trace_end(CURLcode code);
  void add_header_line(std::string_view line);

  template <class Value>
  void set(CURLoption option, Value value);
  void set_connection(const std::string& address);
  void set_command_line_rules();
  void set_trust();
  void set_request(const Headers& further_headers);
  void set_callbacks();

  static CURLcode on_tls_context(CURL*, void* context, void* data);
  static CURLcode trust_system(CURL*, void* context, void*);
  static int on_connected(void* data, char*, char*, int, int);
  static std::size_t on_send(char* buffer, std::size_t, std::size_t size, void* data);
  static std::size_t on_header(char* bytes, std::size_t, std::size_t size, void* data);
  static std::size_t on_body(char* bytes, std::size_t, std::size_t size, void* data);
  static int on_progress(void* data, curl_off_t, curl_off_t, curl_off_t, curl_off_t uploaded);

  EventLoop& loop_;
  const Target& target_;
  const Request& request_;
  const Streaming streaming_;
  boost::asio::steady_timer wake_;
  StringList headers_, connect_to_;
  std::array<char, CURL_ERROR_SIZE> error_text_{};
  bool configured_ = true, paused_ = false, has_head_ = false, ended_ = false;
  std::chrono::steady_clock::time_point active_;
  std::size_t header_bytes_ = 0;
  curl_off_t uploaded_ = 0, received_ = 0, content_length_ = -1;

  std::span<const ByteView> unsent_;
  std::size_t unsent_offset_ = 0;  ///< Within the first piece.
  std::uint64_t produced_ = 0;
  bool wrote_last_chunk_ = false;
  BodyProducer* awaited_body_ = nullptr;
  MutableBytes room_;   ///< The rest of the reader's buffer.
  std::string unread_;  ///< Empty unless `room_` is.

  Attempt attempt_;
  /// Last, because it refers to the members above.
  std::unique_ptr<CURL, decltype(&curl_easy_cleanup)> easy_{curl_easy_init(), curl_easy_cleanup};
};

}  // namespace firn::outbound
