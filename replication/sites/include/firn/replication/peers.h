#pragma once

#include <chrono>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "firn/base/runtime.h"
#include "firn/base/try.h"
#include "firn/objects/body.h"
#include "firn/replication/call_codec.h"
#include "firn/replication/site_set.h"

/// Calls to other sites: docs/internals/formats/site-protocol.md.
///
/// A call is a plain struct (wire.h) with a `Response` struct and a `static constexpr std::string_view kCall`.
namespace firn::replication {

struct KeyPair {
  std::string private_key, public_key;
};
Result<KeyPair> generate_key_pair();

struct CallOptions {
  /// Each call has a connection to itself, and each lane its own limit, so transfers never delay a summary or a
  /// command.
  enum class Lane : std::uint8_t { control, bulk };  ///< `bulk` counts towards Member::bytes_per_second.
  Lane lane = Lane::control;
  /// Control: for the whole call. Bulk: without a byte received.
  std::chrono::milliseconds timeout{3'000};
};

/// Signs calls, and verifies that responses are intact and come from the peer.
///
/// Errors: the peer's own, with its message; Errc::site_unreachable; bad_digest (damaged in transit); access_denied (it
/// does not accept this site, and the message says why); request_time_too_skewed; not_implemented (an older release);
/// slow_down (too many calls); cancelled.
/// Threads: any io thread. A stream stays on the thread that opened it.
class Peers {
 public:
  Peers(Runtime& runtime, metadata::Client& metadata);
  ~Peers();

  /// Attempted once.
  template <class Request>
  Task<typename Request::Response> call(const Member& peer, const Request& request, CallOptions options = {}) {
    CO_TRY_LET(const std::string bytes, co_await send(peer, Request::kCall, encode_call(request), options));
    typename Request::Response response{};
    if (!decode_call(bytes, response)) co_return client_error(Errc::bad_digest, "malformed response from " + peer.name);
    co_return response;
  }
  Task<std::string> send(const Member& peer, std::string_view call, std::string request, CallOptions options);

  /// A call on the bulk lane whose response is a stream. The `read` that would return its last bytes fails instead if
  /// any were damaged.
  Task<std::unique_ptr<objects::BodySource>> open(const Member& peer, std::string_view call, std::string request);

  /// This node pulls for a metadata group, and so gets that group's share of the bandwidth for the next seconds.
  void note_leadership(metadata::GroupId group);
  /// This node's share of the bandwidth, as of the last call. 0: no limit.
  std::uint64_t bytes_per_second() const;

  /// Aborts all calls. From the main thread.
  void stop();
  bool stopped() const;

 private:
  struct State;
  std::unique_ptr<State> state_;
};

}  // namespace firn::replication
