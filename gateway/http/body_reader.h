#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "auth/authenticator.h"
#include "auth/aws_chunked.h"
#include "firn/base/digest.h"
#include "http/body_framing.h"
#include "http/connection.h"
#include "http/message_head.h"
#include "s3/request.h"

namespace firn::gateway {

/// One request's body. Decodes the transfer coding and aws-chunked, checks hash and signatures, and reads payload from
/// the socket directly into the handler's memory. Only read-ahead bytes are copied, once.
class BodyReader final : public RequestBody {
 public:
  /// The body as HTTP frames it. `on_arrival` is called whenever a read takes bytes from the connection.
  /// `throttle` paces the reads, and must outlive this.
  BodyReader(Connection& connection, const MessageHead& head, std::function<void()> on_arrival,
             Throttle* throttle = nullptr);
  /// Waits until a small body of a known length is in the connection's buffer, unless the client expects 100 Continue.
  /// Call before the first read, which reports a failure.
  boost::asio::awaitable<void> buffer_if_small();
  /// Sets the payload mode from the signature. Call before the first read. Fails if the headers contradict it.
  Result<> begin_payload(const Authenticated& authenticated, const Fields& headers);

  std::optional<std::uint64_t> length_bytes() const override { return length_bytes_; }
  Task<> await_first_bytes() override;
  Task<std::size_t> read(MutableBytes into) override;
  const std::string* trailer(std::string_view name) const override;
  const std::vector<std::string>& announced_trailers() const override { return announced_trailers_; }
  std::string_view signed_sha256() const override { return signed_sha256_; }

  /// For a forwarded request: the length that the client has stated, which the outer head may not repeat.
  void state_length(std::optional<std::uint64_t> bytes) { length_bytes_ = bytes; }
  /// Makes a `read` that waits for the client fail. The connection can still carry the response.
  void interrupt() { connection_.transport().cancel_read(); }
  /// The client sends no body until the first read.
  bool awaits_continue() const { return continue_wanted_; }
  /// Nothing of this body is left on the wire.
  bool exhausted() const { return framing_.done(); }
  /// Whether reading on to the next request is possible and cheap: the client is not waiting for a 100 Continue that
  /// will never come, and little is left as far as is known.
  bool worth_draining() const;
  /// Discards the rest. False if it is too long or the connection ended, which must then be closed.
  boost::asio::awaitable<bool> drain(std::uint64_t bytes_max);
  /// Since when the handler has the first bytes waiting, for want of memory to read them into; never: `max`.
  SteadyTime awaits_memory_since() const { return awaits_memory_since_; }
  /// Bytes taken from the wire so far.
  std::uint64_t received_bytes() const { return received_bytes_; }

 private:
  boost::asio::awaitable<bool> send_continue();
  Result<std::size_t> take_buffered(MutableBytes into);
  Result<std::size_t> take_framing(ByteView bytes);
  Result<> show_payload(ByteView bytes);
  std::uint64_t payload_left() const;
  Result<> finish();
  Task<std::size_t> fill(MutableBytes into);
  Task<std::size_t> fill_paced(MutableBytes into);
  Error fail(Error failure);
  Error ended_early() const;

  Connection& connection_;
  const std::function<void()> on_arrival_;
  Throttle* const throttle_;
  BodyFraming framing_;
  std::optional<AwsChunkedDecoder> aws_chunked_;
  std::optional<std::uint64_t> length_bytes_;
  std::vector<std::string> announced_trailers_;
  std::string signed_sha256_;
  std::optional<Hasher> hash_;
  std::optional<Error> failure_;  // Stays: a body that was wrong once is never right later.
  std::uint64_t received_bytes_ = 0;
  std::uint64_t paced_bytes_ = 0;
  std::uint64_t framing_since_pause_bytes_ = 0;
  SteadyTime awaits_memory_since_ = SteadyTime::max();
  bool continue_wanted_ = false;
  bool finished_ = false;
};

}  // namespace firn::gateway
