#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "firn/gateway/site_relay.h"
#include "http/body_reader.h"
#include "http/message_head.h"
#include "s3/operation.h"
#include "s3/request.h"
#include "s3/request_buckets.h"

namespace firn::gateway {

/// Both ends of a request that one site forwards to the writer of its bucket: docs/sites.md.
///
/// The forwarding site neither authenticates nor authorises the request. The writer replaces the outer head with the
/// client's, and then serves the request like any other.
///
/// Threads: the session's coroutine. Memory: one piece of each body.
class Forwarding {
 public:
  /// The session's members, which must outlive this. `host_bucket` is the bucket that the Host header names.
  Forwarding(Request& request, MessageHead& head, std::optional<BodyReader>& body, const std::string_view& host_bucket)
      : request_(request), head_(head), body_(body), host_bucket_(host_bucket) {}

  /// Before each request.
  void reset();

  /// Whether another site may have to decide a request for the bucket. `bucket` is null for one without a bucket.
  bool concerns(const KnownBucket* bucket) const {
    return request_.relay != nullptr && (accepted_ || bucket == nullptr || !bucket->found ||
                                         bucket->found->access != metadata::BucketAccess::writable);
  }
  /// The writer's reply, or nothing if this site decides the request. `operation` is null for a mounted service.
  Task<std::optional<Reply>> forward(const KnownBucket* bucket, const Operation* operation);
  /// The same for a mounted service, which has not looked the bucket up yet.
  Task<std::optional<Reply>> forward(std::string_view bucket);
  /// Whether the writer has responded, and so has audited the request.
  bool was_forwarded() const { return was_forwarded_; }
  /// Where clients can write through any site, a write that meets a switchover gets an error that they retry.
  boost::asio::awaitable<Error> as_retryable(Error failure) const;

  /// Whether the request is a call that has a client's request inside.
  bool is_envelope() const { return request_.raw_path == kRelayPath && request_.bucket == "firn"; }
  /// Replaces the head with the client's. False, and no change, unless another site has signed the request.
  Task<bool> unwrap(SiteRelay& relay);
  /// After `unwrap`: whether the site that has signed the request may forward it.
  Result<> check_sender() const;
  /// Returns the reply whose head carries that of `reply`, and sets `content_length` for it.
  Reply wrap(const Reply& reply, std::optional<std::uint64_t>& content_length, const TextPairs& cors_headers) const;

 private:
  RelayedRequest describe() const;
  SiteRelay::Upload upload();
  Task<Reply> relay(std::unique_ptr<SiteRelay::Writer> writer, const metadata::Bucket* replica);
  Task<> read_early_body(SiteRelay::Writer& writer, Reply& reply);

  Request& request_;
  MessageHead& head_;
  std::optional<BodyReader>& body_;
  const std::string_view& host_bucket_;
  std::optional<SiteRelay::Accepted> accepted_;
  bool was_forwarded_ = false;
};

}  // namespace firn::gateway
