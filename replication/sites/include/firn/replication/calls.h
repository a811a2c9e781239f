#pragma once

#include <atomic>
#include <cstddef>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "firn/base/try.h"
#include "firn/objects/body.h"
#include "firn/replication/call_codec.h"
#include "firn/replication/services.h"
#include "firn/replication/site_set.h"

namespace firn::replication {

/// The memory of one response, until it is sent. Each peer has its own limit, so a hanging one delays no other.
class ResponseMemory {
 public:
  explicit ResponseMemory(std::shared_ptr<std::atomic<std::size_t>> peer_bytes) : peer_bytes_(std::move(peer_bytes)) {}
  ~ResponseMemory() { resize(0); }
  ResponseMemory(const ResponseMemory&) = delete;
  ResponseMemory& operator=(const ResponseMemory&) = delete;

  /// Call it before building a large response. Errc::slow_down if the peer stays at its limit for some seconds.
  Task<> reserve(std::size_t bytes);
  void resize(std::size_t bytes) { *peer_bytes_ += bytes - std::exchange(bytes_, bytes); }

 private:
  std::shared_ptr<std::atomic<std::size_t>> peer_bytes_;  ///< Shared, because a response may outlive the service.
  std::size_t bytes_ = 0;
};

/// An authenticated member of this site's set. A removed member can only read the summary.
struct Caller {
  Membership membership;
  Member peer;
  ResponseMemory* memory = nullptr;
};

/// The calls that this site serves. It is filled before the first request. Handlers run on any io thread.
struct Calls {
  using Handler = std::function<Task<std::string>(const Caller&, std::string_view request)>;
  /// Returns a prepared reader.
  using StreamHandler =
      std::function<Task<std::unique_ptr<objects::ObjectReader>>(const Caller&, std::string_view request)>;

  template <class Request>
  void serve(const Services& services,
             Task<typename Request::Response> (*handler)(const Services&, const Caller&, const Request&)) {
    handlers[Request::kCall] = [&services, handler](const Caller& caller, std::string_view bytes) {
      return run<Request>(handler, services, caller, bytes);
    };
  }

  std::map<std::string_view, Handler> handlers;
  std::map<std::string_view, StreamHandler> streams;

 private:
  template <class Request, class Function>
  static Task<std::string> run(Function handler, const Services& services, const Caller& caller,
                               std::string_view bytes) {
    Request request{};
    if (!decode_call(bytes, request)) co_return error(Errc::bad_request, "malformed call");
    CO_TRY_LET(const auto response, co_await handler(services, caller, request));
    co_return encode_call(response);
  }
};

// Each part of site replication adds its calls.
void serve_feed(Calls& calls, const Services& services);
void serve_verification(Calls& calls, const Services& services);
void serve_summaries(Calls& calls, const Services& services);
void serve_failover(Calls& calls, const Services& services);
void serve_identities(Calls& calls, const Services& services);
void serve_relay(Calls& calls, const Services& services);

}  // namespace firn::replication
