#include "transfer.h"

#include <fmt/format.h>
#include <openssl/ssl.h>
#include <sys/socket.h>

#include <algorithm>
#include <boost/asio/redirect_error.hpp>
#include <boost/asio/use_awaitable.hpp>
#include <cstring>
#include <limits>
#include <new>
#include <utility>

#include "firn/base/ascii.h"
#include "firn/tls/ca_bundle.h"

namespace firn::outbound {
namespace {

namespace asio = boost::asio;
using SteadyClock = std::chrono::steady_clock;
using End = Attempt::End;

constexpr std::size_t kHeaderBytesMax = 64 << 10;
/// Includes the TLS handshake.
constexpr std::chrono::milliseconds kConnectTimeout{10'000};
/// The bytes of one system call of a stream. libcurl's defaults are 16 and 64 KiB.
constexpr long kReceiveBufferBytes = 128 << 10;
constexpr long kSendBufferBytes = 320 << 10;
/// A download pauses once it holds this many unread bytes.
constexpr std::size_t kUnreadBytesMax = 64 << 10;

/// Child processes must not inherit the socket.
curl_socket_t open_socket(void*, curlsocktype, curl_sockaddr* address) {
  return ::socket(address->family, address->socktype | SOCK_CLOEXEC, address->protocol);
}

/// Copies as much as fits, and advances `room`.
std::size_t fill(MutableBytes& room, ByteView bytes) {
  const std::size_t count = std::min(room.size(), bytes.size());
  if (count > 0) std::memcpy(room.data(), bytes.data(), count);
  room = room.subspan(count);
  return count;
}

/// False for a certificate that is rejected for its names or dates, which no CA file corrects.
bool has_unknown_issuer(CURL* easy) {
  long verdict = X509_V_OK;
  curl_easy_getinfo(easy, CURLINFO_SSL_VERIFYRESULT, &verdict);
  return verdict == X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT_LOCALLY || verdict == X509_V_ERR_SELF_SIGNED_CERT_IN_CHAIN ||
         verdict == X509_V_ERR_DEPTH_ZERO_SELF_SIGNED_CERT;
}

}  // namespace

void Transfer::StringList::add(const std::string& text) {
  curl_slist* head = curl_slist_append(list.get(), text.c_str());
  if (head == nullptr) throw std::bad_alloc();
  if (!list) list.reset(head);
}

Transfer::Transfer(EventLoop& loop, const Target& target, const Request& request, Streaming streaming)
    : loop_(loop), target_(target), request_(request), streaming_(streaming), wake_(loop.executor()) {
  if (!easy_) throw std::bad_alloc();
}

Transfer::~Transfer() { loop_.remove(easy_.get()); }

asio::awaitable<void> Transfer::connect(const std::string& address, const Headers& further_headers) {
  trace_phase(Trace::Phase::connecting);
  set_connection(address);
  set_trust();
  set_request(further_headers);
  if (target_.command_line) set_command_line_rules();
  set_callbacks();
  if (!configured_) {
    end(End::failed, "libcurl rejected an option");
    co_return;
  }
  if (target_.meter != nullptr) target_.meter->count_request(request_.method);
  loop_.add(easy_.get(), [this](CURLcode code) { conclude(code); });
  co_await wait_for(Goal::connected);
}

asio::awaitable<void> Transfer::write(std::span<const ByteView> pieces) {
  unsent_ = pieces;
  unsent_offset_ = 0;
  wrote_last_chunk_ = pieces.empty();
  resume();
  co_await wait_for(Goal::sent);
  unsent_ = {};
}

Task<std::span<const ByteView>> Transfer::await_pieces(BodyProducer& body) {
  awaited_body_ = &body;
  auto pieces = co_await body.next();
  awaited_body_ = nullptr;
  co_return pieces;
}

asio::awaitable<std::size_t> Transfer::read(MutableBytes into) {
  room_ = into;
  unread_.erase(0, fill(room_, as_bytes(unread_)));
  // A transfer whose upload is paused does not end, even when its response is complete.
  if (!room_.empty() || streaming_.request()) resume();
  co_await wait_for(Goal::filled);
  co_return into.size() - std::exchange(room_, {}).size();
}

void Transfer::end(End end, std::string reason) {
  if (std::exchange(ended_, true)) return;
  loop_.remove(easy_.get());
  attempt_.end = end;
  attempt_.reason = std::move(reason);
  if (awaited_body_ != nullptr) awaited_body_->interrupt();
  wake_.cancel();
}

bool Transfer::has_reached(Goal goal) const {
  if (ended_) return true;
  switch (goal) {
    case Goal::connected:
      return attempt_.sent;
    case Goal::demand:
      return paused_ || has_head_;
    case Goal::sent:
      return unsent_.empty() || (has_head_ && streaming_.response);
    case Goal::head:
      return has_head_;
    case Goal::filled:
      // After the last byte it waits for the end, so that the connection can be used again.
      return room_.empty() && received_ != content_length_;
    case Goal::end:
      break;
  }
  return false;
}

asio::awaitable<void> Transfer::wait_for(Goal goal) {
  const asio::cancellation_state cancellation = co_await asio::this_coro::cancellation_state;
  active_ = SteadyClock::now();
  const auto deadline = active_ + target_.timeout;
  while (!has_reached(goal)) {
    const auto stall = attempt_.sent || target_.command_line ? target_.stall_timeout
                                                             : std::min(target_.stall_timeout, kConnectTimeout);
    wake_.expires_at(std::min(deadline, active_ + stall));
    if (cancellation.cancelled() != asio::cancellation_type::none) {
      end(End::cancelled, "cancelled");
    } else if (wake_.expiry() <= SteadyClock::now()) {
      attempt_.timed_out = true;
      end(attempt_.sent ? End::failed : End::unreachable, attempt_.sent ? "timed out" : "connecting timed out");
    } else {
      boost::system::error_code ignored;
      co_await wake_.async_wait(asio::redirect_error(asio::use_awaitable, ignored));
    }
  }
}

/// libcurl may call `on_body` before this returns.
void Transfer::resume() {
  if (ended_ || !std::exchange(paused_, false)) return;
  if (const CURLcode code = curl_easy_pause(easy_.get(), CURLPAUSE_CONT); code != CURLE_OK) conclude(code);
}

template <class Value>
void Transfer::set(CURLoption option, Value value) {
  if (curl_easy_setopt(easy_.get(), option, value) != CURLE_OK) configured_ = false;
}

void Transfer::set_connection(const std::string& address) {
  // One numeric address, so libcurl resolves nothing. Given several, 7.88 can reuse a descriptor's number for the
  // next one without telling the socket callback.
  if (target_.proxy) {
    set(CURLOPT_PROXY, Origin{false, address, target_.proxy->port}.text().c_str());
    set(CURLOPT_NOPROXY, "");
    set(CURLOPT_SUPPRESS_CONNECT_HEADERS, 1L);
  } else {
    connect_to_.add(address.find(':') == std::string::npos ? "::" + address + ":" : "::[" + address + "]:");
    set(CURLOPT_CONNECT_TO, connect_to_.list.get());
    set(CURLOPT_PROXY, "");
  }
  set(CURLOPT_PROTOCOLS_STR, "http,https");
  set(CURLOPT_HTTP_VERSION, long{CURL_HTTP_VERSION_1_1});
  set(CURLOPT_NOSIGNAL, 1L);
  // libcurl sends any request again, unasked, if a reused connection closes without a response.
  const bool is_exchange = streaming_.request() && streaming_.response;
  set(CURLOPT_FRESH_CONNECT, request_.idempotent || is_exchange ? 0L : 1L);
}

void Transfer::set_trust() {
  if (!target_.origin.tls) return;
  // The callbacks take OpenSSL's context. A libcurl with another TLS library must not be used.
  const char* const library = curl_version_info(CURLVERSION_NOW)->ssl_version;
  if (library == nullptr || !std::string_view(library).starts_with("OpenSSL")) configured_ = false;
  set(CURLOPT_SSLVERSION, long{CURL_SSLVERSION_TLSv1_2});
  const char* const none = nullptr;
  set(CURLOPT_CAINFO, none);
  set(CURLOPT_CAPATH, none);
  if (!target_.ca_pem.empty()) {
    curl_blob blob{const_cast<char*>(target_.ca_pem.data()), target_.ca_pem.size(), CURL_BLOB_NOCOPY};
    set(CURLOPT_CAINFO_BLOB, &blob);
  } else {
    set(CURLOPT_SSL_CTX_FUNCTION, &Transfer::trust_system);
  }
}

void Transfer::set_request(const Headers& further_headers) {
  set(CURLOPT_URL, (target_.origin.text() + request_.path).c_str());
  set(CURLOPT_PATH_AS_IS, 1L);
  set(CURLOPT_USERAGENT, "firn");
  if (streaming_.request()) {
    set(CURLOPT_UPLOAD, 1L);
    if (streaming_.request_bytes) set(CURLOPT_INFILESIZE_LARGE, static_cast<curl_off_t>(*streaming_.request_bytes));
    set(CURLOPT_UPLOAD_BUFFERSIZE, kSendBufferBytes);
    set(CURLOPT_CUSTOMREQUEST, request_.method.c_str());
  } else if (request_.method == "HEAD") {
    set(CURLOPT_NOBODY, 1L);
  } else if (request_.method != "GET") {
    set(CURLOPT_POSTFIELDSIZE_LARGE, static_cast<curl_off_t>(request_.body.size()));
    set(CURLOPT_POSTFIELDS, request_.body.data());
    set(CURLOPT_CUSTOMREQUEST, request_.method.c_str());
  }
  if (streaming_.response) set(CURLOPT_BUFFERSIZE, kReceiveBufferBytes);
  // libcurl drops "name: ", and sends "name;" as a header without a value.
  for (const auto& [name, value] : request_.headers) {
    headers_.add(trimmed(value, kWhiteSpace).empty() ? name + ";" : name + ": " + value);
  }
  for (const auto& [name, value] : further_headers) headers_.add(fmt::format("{}: {}", name, value));
  // These suppress only libcurl's own headers. A store may reject a Content-Type that is not signed.
  headers_.add("Content-Type:");
  headers_.add("Expect:");
  set(CURLOPT_HTTPHEADER, headers_.list.get());
}

void Transfer::set_command_line_rules() {
  const char* const none = nullptr;
  set(CURLOPT_CONNECTTIMEOUT_MS, long{std::numeric_limits<int>::max()});  // 0 would mean five minutes.
  set(CURLOPT_USERAGENT, none);
  headers_.add("Accept:");
  if (!target_.origin.tls) return;
  set(CURLOPT_SSL_OPTIONS, long{CURLSSLOPT_NO_PARTIALCHAIN});
  // `on_tls_context` makes OpenSSL check the host name.
  set(CURLOPT_SSL_CTX_FUNCTION, &Transfer::on_tls_context);
  set(CURLOPT_SSL_CTX_DATA, this);
  set(CURLOPT_SSL_VERIFYHOST, 0L);
}

void Transfer::set_callbacks() {
  set(CURLOPT_ERRORBUFFER, error_text_.data());
  set(CURLOPT_OPENSOCKETFUNCTION, &open_socket);
  set(CURLOPT_PREREQFUNCTION, &Transfer::on_connected);
  set(CURLOPT_READFUNCTION, &Transfer::on_send);
  set(CURLOPT_HEADERFUNCTION, &Transfer::on_header);
  set(CURLOPT_WRITEFUNCTION, &Transfer::on_body);
  set(CURLOPT_XFERINFOFUNCTION, &Transfer::on_progress);
  set(CURLOPT_NOPROGRESS, 0L);
  for (const CURLoption data :
       {CURLOPT_PREREQDATA, CURLOPT_READDATA, CURLOPT_HEADERDATA, CURLOPT_WRITEDATA, CURLOPT_XFERINFODATA}) {
    set(data, this);
  }
}

/// Called between the TCP connection and the TLS handshake.
CURLcode Transfer::on_tls_context(CURL*, void* context, void* data) {
  auto& self = *static_cast<Transfer*>(data);
  self.trace_phase(Trace::Phase::handshake);
  auto* const tls = static_cast<SSL_CTX*>(context);
  if (self.target_.ca_pem.empty()) {
    const char* const bundle = openssl_fallback_ca_bundle();
    const int loaded =
        bundle != nullptr ? SSL_CTX_load_verify_file(tls, bundle) : SSL_CTX_set_default_verify_paths(tls);
    if (loaded != 1) return CURLE_SSL_CACERT_BADFILE;
  }
  X509_VERIFY_PARAM* const expected = SSL_CTX_get0_param(tls);
  const std::string& host = self.target_.origin.host;
  const bool named = X509_VERIFY_PARAM_set1_ip_asc(expected, host.c_str()) == 1 ||
                     X509_VERIFY_PARAM_set1_host(expected, host.data(), host.size()) == 1;
  return named ? CURLE_OK : CURLE_SSL_CONNECT_ERROR;
}

/// libcurl 7.88 would parse the bundle for each connection, on the io thread, if it also had to search the directory.
CURLcode Transfer::trust_system(CURL*, void* context, void*) {
  const bool installed = trust_system_authorities(static_cast<SSL_CTX*>(context));
  return installed ? CURLE_OK : CURLE_SSL_CACERT_BADFILE;
}

/// Called before the first byte of the request is written.
int Transfer::on_connected(void* data, char*, char*, int, int) {
  auto& self = *static_cast<Transfer*>(data);
  if (std::exchange(self.attempt_.sent, true) && !self.request_.idempotent) return CURL_PREREQFUNC_ABORT;
  const bool has_body = self.streaming_.request_bytes.value_or(self.request_.body.size()) > 0;
  self.trace_phase(has_body ? Trace::Phase::sending : Trace::Phase::waiting);
  self.active_ = SteadyClock::now();
  self.wake_.cancel();
  return CURL_PREREQFUNC_OK;
}

std::size_t Transfer::on_send(char* buffer, std::size_t, std::size_t size, void* data) {
  auto& self = *static_cast<Transfer*>(data);
  MutableBytes room = std::as_writable_bytes(std::span(buffer, size));
  while (!room.empty() && !self.unsent_.empty()) {
    self.unsent_offset_ += fill(room, self.unsent_.front().subspan(self.unsent_offset_));
    if (self.unsent_offset_ < self.unsent_.front().size()) break;
    self.unsent_ = self.unsent_.subspan(1);
    self.unsent_offset_ = 0;
  }
  if (self.unsent_.empty()) self.wake_.cancel();
  const std::size_t count = size - room.size();
  self.produced_ += count;
  const Streaming& streaming = self.streaming_;
  const bool is_done =
      streaming.is_chunked ? self.wrote_last_chunk_ : self.produced_ == streaming.request_bytes.value_or(0);
  if (count > 0 || is_done) return count;
  self.paused_ = true;
  return CURL_READFUNC_PAUSE;
}

std::size_t Transfer::on_header(char* bytes, std::size_t, std::size_t size, void* data) {
  auto& self = *static_cast<Transfer*>(data);
  self.active_ = SteadyClock::now();
  self.header_bytes_ += size;
  if (self.header_bytes_ > kHeaderBytesMax) return 0;
  if (!self.has_head_) self.add_header_line(trimmed({bytes, size}, kWhiteSpace));
  return size;
}

void Transfer::add_header_line(std::string_view line) {
  Response& response = attempt_.response;
  if (line.starts_with("HTTP/")) {
    response.headers.clear();  // Drops the headers of an interim response.
  } else if (const std::size_t colon = line.find(':'); colon != std::string_view::npos) {
    response.headers.emplace_back(lower_case(line.substr(0, colon)), trimmed(line.substr(colon + 1), kWhiteSpace));
  } else if (line.empty()) {
    long status = 0;
    curl_easy_getinfo(easy_.get(), CURLINFO_RESPONSE_CODE, &status);
    if (status < 200) return;
    response.status = static_cast<unsigned>(status);
    curl_easy_getinfo(easy_.get(), CURLINFO_CONTENT_LENGTH_DOWNLOAD_T, &content_length_);
    has_head_ = true;
    if (awaited_body_ != nullptr) awaited_body_->interrupt();
    wake_.cancel();
  }
}

std::size_t Transfer::on_body(char* bytes, std::size_t, std::size_t size, void* data) {
  auto& self = *static_cast<Transfer*>(data);
  self.active_ = SteadyClock::now();
  const std::string_view text(bytes, size);
  if (!self.streaming_.response) {
    std::string& body = self.attempt_.response.body;
    if (size > self.request_.response_bytes_max - body.size()) return 0;
    body += text;
  } else if (self.unread_.size() >= kUnreadBytesMax) {
    self.paused_ = true;
    return CURL_WRITEFUNC_PAUSE;
  } else {
    self.unread_ += text.substr(fill(self.room_, as_bytes(text)));
    if (self.room_.empty()) self.wake_.cancel();
  }
  self.received_ += static_cast<curl_off_t>(size);
  if (self.target_.meter != nullptr) self.target_.meter->count_received(size);
  return size;
}

int Transfer::on_progress(void* data, curl_off_t, curl_off_t, curl_off_t total, curl_off_t uploaded) {
  auto& self = *static_cast<Transfer*>(data);
  const curl_off_t more = uploaded - std::exchange(self.uploaded_, uploaded);
  if (more <= 0) return 0;
  if (uploaded >= total) self.trace_phase(Trace::Phase::waiting);
  self.active_ = SteadyClock::now();
  if (self.target_.meter != nullptr) self.target_.meter->count_sent(static_cast<std::size_t>(more));
  return 0;
}

void Transfer::trace_phase(Trace::Phase phase) {
  if (target_.trace != nullptr) target_.trace->phase = phase;
}

void Transfer::trace_end(CURLcode code) {
  using Fault = Trace::Fault;
  Trace& trace = *target_.trace;
  long socket_errno = 0;
  curl_easy_getinfo(easy_.get(), CURLINFO_OS_ERRNO, &socket_errno);
  trace.socket_errno = static_cast<int>(socket_errno);
  trace.response_started = header_bytes_ > 0;
  const bool closed = code == CURLE_GOT_NOTHING || code == CURLE_PARTIAL_FILE || (code == CURLE_OK && !has_head_);
  if (closed) trace.fault = Fault::closed;
  if (code == CURLE_PEER_FAILED_VERIFICATION) trace.fault = Fault::untrusted;
  if (code == CURLE_UNSUPPORTED_PROTOCOL) trace.fault = Fault::not_http;
  if (code == CURLE_WRITE_ERROR && has_head_) trace.fault = Fault::too_large;
}

void Transfer::conclude(CURLcode code) {
  if (target_.trace != nullptr) trace_end(code);
  const std::string reason = error_text_[0] != '\0' ? error_text_.data() : curl_easy_strerror(code);
  switch (code) {
    case CURLE_OK:
      return has_head_ ? end(End::complete, {}) : end(End::broken, "the response ends inside its headers");
    case CURLE_ABORTED_BY_CALLBACK:
      return end(End::cancelled, "cancelled");
    case CURLE_COULDNT_CONNECT:
      return end(End::unreachable, "cannot connect");
    case CURLE_WRITE_ERROR:
      if (header_bytes_ > kHeaderBytesMax) return end(End::failed, "the response headers are too large");
      return end(End::failed, fmt::format("the response exceeds {} bytes", request_.response_bytes_max));
    case CURLE_GOT_NOTHING:
    case CURLE_PARTIAL_FILE:
    case CURLE_RECV_ERROR:
    case CURLE_SEND_ERROR:
    case CURLE_SEND_FAIL_REWIND:
      return end(End::broken, reason);
    case CURLE_PEER_FAILED_VERIFICATION:
      if (!has_unknown_issuer(easy_.get())) return end(End::failed, reason);
      return end(End::failed, reason + "; a private CA needs this connection's CA option, such as --remote-ca-file");
    default:
      return end(End::failed, reason);
  }
}

}  // namespace firn::outbound
