#include "transfer.h"

#include <fmt/format.h>
#include <sys/socket.h>

#include <algorithm>
#include <array>
#include <boost/asio/redirect_error.hpp>
#include <boost/asio/use_awaitable.hpp>
#include <memory>
#include <new>
#include <optional>
#include <utility>

namespace firn::outbound {
namespace {

namespace asio = boost::asio;
using SteadyClock = std::chrono::steady_clock;
using End = Attempt::End;

constexpr std::size_t kHeaderBytesMax = 64 << 10;
/// Includes the TLS handshake.
constexpr std::chrono::milliseconds kConnectTimeout{10'000};

class StringList {
 public:
  void add(const std::string& text) {
    curl_slist* head = curl_slist_append(list_.get(), text.c_str());
    if (head == nullptr) throw std::bad_alloc();
    if (!list_) list_.reset(head);
  }
  curl_slist* get() const { return list_.get(); }

 private:
  std::unique_ptr<curl_slist, decltype(&curl_slist_free_all)> list_{nullptr, curl_slist_free_all};
};

/// One easy handle. Destroying it aborts the transfer.
class Transfer {
 public:
  Transfer(EventLoop& loop, const Target& target, const Request& request)
      : loop_(loop), target_(target), request_(request), wake_(loop.executor()) {
    if (!easy_) throw std::bad_alloc();
  }
  ~Transfer() { loop_.remove(easy_.get()); }
  Transfer(const Transfer&) = delete;
  Transfer& operator=(const Transfer&) = delete;

  asio::awaitable<Attempt> run(const std::string& address) {
    set_connection(address);
    set_request();
    set_callbacks();
    if (!configured_) co_return ended(End::failed, "libcurl rejected an option");
    loop_.add(easy_.get(), [this](CURLcode code) {
      result_ = code;
      wake_.cancel();
    });
    const asio::cancellation_state cancellation = co_await asio::this_coro::cancellation_state;
    const auto deadline = SteadyClock::now() + target_.timeout;
    while (!result_) {
      if (cancellation.cancelled() != asio::cancellation_type::none) co_return ended(End::cancelled, "cancelled");
      const auto stall = attempt_.sent ? target_.stall_timeout : std::min(target_.stall_timeout, kConnectTimeout);
      wake_.expires_at(std::min(deadline, active_ + stall));
      if (wake_.expiry() <= SteadyClock::now()) {
        co_return attempt_.sent ? ended(End::failed, "timed out") : ended(End::unreachable, "connecting timed out");
      }
      boost::system::error_code ignored;
      co_await wake_.async_wait(asio::redirect_error(asio::use_awaitable, ignored));
    }
    co_return conclude(*result_);
  }

 private:
  template <class Value>
  void set(CURLoption option, Value value) {
    if (curl_easy_setopt(easy_.get(), option, value) != CURLE_OK) configured_ = false;
  }

  void set_connection(const std::string& address) {
    // One numeric address, so libcurl resolves nothing. Given several, 7.88 can reuse a descriptor's number for the
    // next one without telling the socket callback.
    connect_to_.add(address.find(':') == std::string::npos ? "::" + address + ":" : "::[" + address + "]:");
    set(CURLOPT_CONNECT_TO, connect_to_.get());
    set(CURLOPT_PROTOCOLS_STR, "http,https");
    set(CURLOPT_HTTP_VERSION, long{CURL_HTTP_VERSION_1_1});
    set(CURLOPT_PROXY, "");
    set(CURLOPT_NOSIGNAL, 1L);
    // libcurl sends any request again, unasked, if a reused connection closes without a response.
    set(CURLOPT_FRESH_CONNECT, request_.idempotent ? 0L : 1L);
    set(CURLOPT_SSLVERSION, long{CURL_SSLVERSION_TLSv1_2});
    const char* const none = nullptr;
    if (!target_.ca_pem.empty()) {
      curl_blob blob{const_cast<char*>(target_.ca_pem.data()), target_.ca_pem.size(), CURL_BLOB_NOCOPY};
      set(CURLOPT_CAINFO_BLOB, &blob);
      set(CURLOPT_CAINFO, none);
      set(CURLOPT_CAPATH, none);
    } else if (curl_version_info(CURLVERSION_NOW)->capath != nullptr) {
      // The directory is searched by hash. The bundle would be parsed on the io thread for every connection.
      set(CURLOPT_CAINFO, none);
    }
  }

  void set_request() {
    set(CURLOPT_URL, (target_.origin.text() + request_.path).c_str());
    set(CURLOPT_PATH_AS_IS, 1L);
    set(CURLOPT_USERAGENT, "firn");
    if (request_.method == "HEAD") {
      set(CURLOPT_NOBODY, 1L);
    } else if (request_.method != "GET") {
      set(CURLOPT_POSTFIELDSIZE_LARGE, static_cast<curl_off_t>(request_.body.size()));
      set(CURLOPT_POSTFIELDS, request_.body.data());
      set(CURLOPT_CUSTOMREQUEST, request_.method.c_str());
    }
    for (const auto& [name, value] : request_.headers) headers_.add(name + ": " + value);
    headers_.add("Expect:");
    set(CURLOPT_HTTPHEADER, headers_.get());
  }

  void set_callbacks() {
    set(CURLOPT_ERRORBUFFER, error_text_.data());
    set(CURLOPT_OPENSOCKETFUNCTION, &Transfer::open_socket);
    set(CURLOPT_PREREQFUNCTION, &Transfer::on_connected);
    set(CURLOPT_HEADERFUNCTION, &Transfer::on_header);
    set(CURLOPT_WRITEFUNCTION, &Transfer::on_body);
    set(CURLOPT_XFERINFOFUNCTION, &Transfer::on_progress);
    set(CURLOPT_NOPROGRESS, 0L);
    for (const CURLoption data : {CURLOPT_PREREQDATA, CURLOPT_HEADERDATA, CURLOPT_WRITEDATA, CURLOPT_XFERINFODATA}) {
      set(data, this);
    }
  }

  /// Child processes must not inherit the socket.
  static curl_socket_t open_socket(void*, curlsocktype, curl_sockaddr* address) {
    return ::socket(address->family, address->socktype | SOCK_CLOEXEC, address->protocol);
  }

  /// Called before the first byte of the request is written.
  static int on_connected(void* data, char*, char*, int, int) {
    auto& self = *static_cast<Transfer*>(data);
    self.attempt_.sent = true;
    self.active_ = SteadyClock::now();
    return CURL_PREREQFUNC_OK;
  }

  static std::size_t on_header(char*, std::size_t, std::size_t size, void* data) {
    auto& self = *static_cast<Transfer*>(data);
    self.active_ = SteadyClock::now();
    self.header_bytes_ += size;
    return self.header_bytes_ > kHeaderBytesMax ? 0 : size;
  }

  static std::size_t on_body(char* bytes, std::size_t, std::size_t size, void* data) {
    auto& self = *static_cast<Transfer*>(data);
    self.active_ = SteadyClock::now();
    std::string& body = self.attempt_.response.body;
    if (size > self.request_.response_bytes_max - body.size()) return 0;
    body.append(bytes, size);
    return size;
  }

  static int on_progress(void* data, curl_off_t, curl_off_t, curl_off_t, curl_off_t uploaded) {
    auto& self = *static_cast<Transfer*>(data);
    if (std::exchange(self.uploaded_, uploaded) != uploaded) self.active_ = SteadyClock::now();
    return 0;
  }

  Attempt ended(End end, std::string reason) {
    attempt_.end = end;
    attempt_.reason = std::move(reason);
    return std::move(attempt_);
  }

  Attempt conclude(CURLcode code) {
    const std::string reason = error_text_[0] != '\0' ? error_text_.data() : curl_easy_strerror(code);
    long status = 0;
    switch (code) {
      case CURLE_OK:
        curl_easy_getinfo(easy_.get(), CURLINFO_RESPONSE_CODE, &status);
        attempt_.response.status = static_cast<unsigned>(status);
        return ended(End::complete, {});
      case CURLE_ABORTED_BY_CALLBACK:
        return ended(End::cancelled, "cancelled");
      case CURLE_COULDNT_CONNECT:
        return ended(End::unreachable, "cannot connect");
      case CURLE_WRITE_ERROR:
        if (header_bytes_ > kHeaderBytesMax) return ended(End::failed, "the response headers are too large");
        return ended(End::failed, fmt::format("the response exceeds {} bytes", request_.response_bytes_max));
      case CURLE_GOT_NOTHING:
      case CURLE_PARTIAL_FILE:
      case CURLE_RECV_ERROR:
      case CURLE_SEND_ERROR:
        return ended(End::broken, reason);
      default:
        return ended(End::failed, reason);
    }
  }

  EventLoop& loop_;
  const Target& target_;
  const Request& request_;
  asio::steady_timer wake_;
  StringList headers_, connect_to_;
  std::array<char, CURL_ERROR_SIZE> error_text_{};
  bool configured_ = true;
  SteadyClock::time_point active_ = SteadyClock::now();
  std::size_t header_bytes_ = 0;
  curl_off_t uploaded_ = 0;
  std::optional<CURLcode> result_;
  Attempt attempt_;
  /// Last, because it refers to the members above.
  std::unique_ptr<CURL, decltype(&curl_easy_cleanup)> easy_{curl_easy_init(), curl_easy_cleanup};
};

}  // namespace

asio::awaitable<Attempt> transfer(EventLoop& loop, const Target& target, const std::string& address,
                                  const Request& request) {
  Transfer one(loop, target, request);
  co_return co_await one.run(address);
}

}  // namespace firn::outbound
