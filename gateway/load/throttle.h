#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <span>
#include <utility>
#include <vector>

#include "firn/gateway/load_meters.h"
#include "firn/identity/principal.h"
#include "s3/request.h"

namespace firn::gateway {

struct KnownBucket;

/// Holds one request to the limits of its caller and its bucket: docs/load-limits.md. A connection reuses one instance.
///
/// Each `admit_` function waits for the request's turn. If that is more than kWaitMax away, it fails with
/// Errc::slow_down, but only after kWaitMax, so that a client cannot spin on the error. Bytes are paid in pieces before
/// they move. The first piece of a body is part of the admission, and later ones only wait.
///
/// Threads: the session's coroutine.
class Throttle {
 public:
  /// A request is admitted at most three times, which stays below the Java SDK's timeout of 30 s.
  static constexpr std::chrono::seconds kWaitMax{8};

  /// The connection that serves the request.
  class Owner {
   public:
    virtual ~Owner() = default;
    /// The request starts or stops waiting for admission.
    virtual void note_waiting(bool is_waiting) = 0;
    virtual bool is_finishing() const = 0;
    virtual bool is_closed() const = 0;
  };

  /// Both must outlive this.
  Throttle(const Request& request, Owner& owner) : request_(request), owner_(owner) {}

  bool limits_caller() const {
    return request_.identity.principal && !request_.identity.principal->load_limits.empty();
  }
  /// After authentication.
  Task<> admit_caller();
  static bool limits(const KnownBucket* bucket);
  /// After authorisation, so that other teams cannot use up the limit. Counts once for each request. `source` is the
  /// bucket that a copy reads. Either may be null.
  Task<> admit_bucket(const KnownBucket* bucket, const KnownBucket* source = nullptr);

  bool limits_bytes() const { return !accounts_.empty(); }
  /// Before the head is sent. Makes the reply's stream keep to the limits. Only a GET waits here, or fails.
  Task<> admit_reply(Reply& reply);
  enum class Direction : std::uint8_t { upload, download };
  /// Waits until at least one of the `left_bytes` of a body is paid, and returns how many are.
  boost::asio::awaitable<std::uint64_t> await_bytes(std::uint64_t left_bytes, Direction direction);
  void count_bytes(std::uint64_t bytes) { moved_bytes_ += bytes; }

  bool has_waited() const { return has_waited_; }
  bool was_rejected() const { return was_rejected_; }
  /// After the response. Charges the bytes that have moved without being paid.
  void finish() {
    if (limits_bytes()) charge_rest();
    has_waited_ = was_rejected_ = has_bucket_ = false;
  }

 private:
  /// The request's use of one limit on bytes.
  struct Account {
    LoadMeters::MeterPtr meter;
    std::uint64_t bytes_per_second = 0;
    std::uint64_t paid_bytes = 0;
  };
  using Claims = std::vector<LoadMeters::Claim>;

  Task<> admit(std::span<const identity::ScopedLoadLimit> limits);
  /// Claims the next piece from each account that has used up its last one.
  void claim_bytes(Claims& claims, std::uint64_t left_bytes, Direction direction);
  Task<> await_admission(Claims claims);
  boost::asio::awaitable<void> await_due(const Claims& claims, bool ends_when_finishing);
  void charge_rest();

  const Request& request_;
  Owner& owner_;
  std::vector<Account> accounts_;
  std::uint64_t moved_bytes_ = 0;
  bool has_waited_ = false, was_rejected_ = false, has_bucket_ = false;
};

}  // namespace firn::gateway
