#pragma once

#include <boost/intrusive/list.hpp>
#include <chrono>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "firn/base/trace.h"
#include "firn/gateway/request_feed.h"
#include "http/body_reader.h"
#include "http/connection.h"
#include "http/early_answer.h"
#include "http/forwarding.h"
#include "http/message_head.h"
#include "http/server_context.h"
#include "load/request_tally.h"
#include "load/throttle.h"
#include "s3/operation.h"
#include "s3/request.h"
#include "s3/request_access.h"

namespace firn::gateway {

class Session;
/// Takes a session out of its list as it ends.
using SessionHook = boost::intrusive::list_base_hook<boost::intrusive::link_mode<boost::intrusive::auto_unlink>>;
using SessionList = boost::intrusive::list<Session, boost::intrusive::base_hook<SessionHook>,
                                           boost::intrusive::constant_time_size<false>>;

/// The sessions of one io thread. Only that thread accesses them.
struct Sessions {
  SessionList busy;     ///< At a signed request: none is ended to make room for a new connection.
  SessionList waiting;  ///< Awaiting a signed request, oldest first: idle, slow or unauthenticated clients.
};

/// Serves one connection's requests in order: head, signature, operation, response.
///
/// Threads: the io thread that accepted the connection, for life.
/// Memory: the read buffer (limits::kHeadBytesMax at most) and what the operation under way holds.
class Session : public SessionHook, private Throttle::Owner {
 public:
  /// Puts itself into `sessions`. `console` is null on the S3 port. All must outlive it.
  Session(ServerContext& context, Sessions& sessions, std::unique_ptr<Transport> transport, ConsolePort* console);
  ~Session() override;
  Session(const Session&) = delete;
  Session& operator=(const Session&) = delete;

  /// Serves until the client disconnects or misbehaves, or the server ends the session. Never throws.
  boost::asio::awaitable<void> run();

  /// Called by the thread's sweep. Closes the connection if the peer has timed out, and starts an early response if the
  /// operation is slow.
  void sweep(SteadyTime now, bool memory_is_short);
  /// Whether an upload is held up for want of memory.
  bool awaits_memory(SteadyTime now) const {
    return body_ && body_->awaits_memory_since() <= now - limits::kMemoryWaitMax;
  }
  void cut() { connection_.cut(); }
  /// Ends the connection after the request under way; at once if there is none.
  void finish_soon();

 private:
  enum class HeadOutcome : std::uint8_t { complete, malformed, ended };
  static constexpr std::string_view kMalformed = "Malformed";  // The operation name for an unparsable request.

  boost::asio::awaitable<HeadOutcome> read_head();
  /// Serves one request. False if the connection cannot be reused.
  boost::asio::awaitable<bool> answer(HeadOutcome head);
  /// `begun` is the result of `begin_request`.
  boost::asio::awaitable<bool> respond(HeadOutcome head, Result<> begun);
  /// Produces the reply to the request. Never fails.
  boost::asio::awaitable<Reply> reply_to_request(const Result<>& begun);
  boost::asio::awaitable<Reply> reply_from_mount();
  /// For the console's paths outside /api/.
  boost::asio::awaitable<Reply> reply_from_console();
  boost::asio::awaitable<Reply> reply_with_archive();
  /// Authenticates a request below /api/. `mount` is null for an S3 request.
  Task<> admit_by_cookie(const Mount* mount);
  /// Adds the headers that keep a response from running or being read in a browser.
  void remove_console_path();
  void guard_console_reply(Reply& reply) const;
  /// For a browser that opens the root of the S3 port.
  std::optional<Reply> redirect_to_console();
  Result<> begin_request();
  /// Fills the request from `head_`.
  Result<> read_target();
  /// Goes on with the client's request if another site has forwarded one.
  Task<> unwrap_request();
  RequestToSign signed_parts() const;
  /// Sets the source address, and how the request arrived.
  void note_arrival(bool serving);
  Result<> check_client() const;
  const Operation& routed();
  /// Authenticates the request, which may change its operation.
  Result<const Operation*> admit(const Operation& operation);
  /// Determines the caller and the effective headers, which are the request's own until the signature is verified. An
  /// unsigned request stays anonymous.
  Result<> authenticate();
  boost::asio::awaitable<Reply> reply_while_starting();
  Reply failure_reply(const Error& failure, bool unauthenticated = false);
  void log_refusal(const Error& failure);
  /// Whether another request may follow the one under way.
  bool reusable() const;
  /// Puts the response's head into `out_`.
  void write_head(Reply& reply, std::optional<std::uint64_t> content_length);
  boost::asio::awaitable<bool> send(Reply reply);
  boost::asio::awaitable<bool> send_rest(ReplyBody& stream);
  boost::asio::awaitable<bool> send_open_ended(Reply& reply);
  boost::asio::awaitable<void> linger();
  void record();
  /// Passes the request to the audit log, the live feed and its span.
  void report(std::uint64_t received_bytes, std::chrono::nanoseconds duration);
  void name_request();
  void move_to_end_of(SessionList& list);
  /// Passes the request's totals so far to `firn top`.
  void tally(bool has_ended);
  /// A request that waits for a limit gives way to new connections.
  void note_waiting(bool is_waiting) override {
    if (is_linked()) move_to_end_of(is_waiting || request_.identity.anonymous() ? sessions_.waiting : sessions_.busy);
  }
  bool is_finishing() const override { return finishing_; }
  bool is_closed() const override { return connection_.was_cut(); }

  ServerContext& context_;
  Sessions& sessions_;
  ConsolePort* const console_;
  RequestFeed& feed_;
  Connection connection_;
  HeadScanner scanner_;
  MessageHead head_;
  std::optional<Error> head_failure_;
  std::optional<BodyReader> body_;
  Request request_;
  DecisionLog decisions_;
  RequestAccess access_;
  Throttle throttle_{request_, *this};
  RequestTally tally_;
  Forwarding forwarding_;
  EarlyAnswer early_;
  trace::Span span_;
  std::string out_;  // The response's head; reused.
  const std::string peer_;
  const bool peer_is_proxy_;
  std::string forwarded_for_;  // The client behind a trusted proxy.
  std::string error_code_;     // For `report`.
  std::string_view raw_query_;
  std::string_view host_bucket_;   // The bucket that the host names, as it spells it.
  std::optional<Fields> hoisted_;  // Replaces the head's fields if the query has headers or lines repeat.
  const Mount* mount_ = nullptr;   // Null for an S3 request.
  TextPairs cors_headers_;         // Added to whichever response is sent.
  std::string_view operation_;
  SteadyTime begun_;
  unsigned status_ = 0;
  std::uint64_t sent_bytes_ = 0;
  bool is_console_api_ = false;  // The path began with /api/, which `request_` no longer shows.
  bool keep_alive_ = true;
  bool is_serving_ = false;  // From a request's head to the end of its response.
  bool idle_ = false;        // Between requests, when closing loses nothing.
  bool finishing_ = false;
};

}  // namespace firn::gateway
