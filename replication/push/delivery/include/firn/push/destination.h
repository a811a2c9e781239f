#pragma once

#include <boost/asio/any_io_executor.hpp>
#include <chrono>
#include <cstdint>
#include <initializer_list>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "firn/base/rate_limiter.h"
#include "firn/base/transfer_window.h"
#include "firn/outbound/s3_client.h"
#include "firn/push/target.h"

namespace firn::push {

using Fields = outbound::S3Client::Fields;

/// A store may need a while to complete a large upload.
inline constexpr std::chrono::seconds kStallTimeout{60};
/// For an administrator's request. Well below the timeout of the administration client.
inline constexpr std::chrono::seconds kProbeTimeout{10};
/// The keys of the objects that test a target begin with this.
inline constexpr std::string_view kProbePrefix = ".firn-probe-";

/// An S3 request to a target's bucket. Header names are in lower case.
struct Call {
  std::string method;
  std::string key = {};
  Fields query = {};
  Fields headers = {};
  std::string body = {};
};

/// The connections to a target. A response that is no success is an error, as in outbound::S3Client.
///
/// Threads: the io thread of `executor`.
class Destination {
 public:
  /// The target's URL must be valid.
  Destination(const boost::asio::any_io_executor& executor, Target target, std::chrono::seconds stall_timeout);

  outbound::S3Client& s3() { return s3_; }
  /// Bounds the transfers of all buckets together.
  Budget& window() { return window_; }
  std::int64_t cost_of(std::uint64_t body_bytes) const { return transfer_cost(body_bytes, target_.bytes_per_second); }

  /// Adds the checksums of the body.
  Task<outbound::Response> send(Call call);
  /// Attempted once. `call` has the body's Content-MD5.
  Task<outbound::Response> upload(Call call, std::uint64_t length_bytes, outbound::BodyProducer& body);
  /// Nothing for a 404. An empty `version_id` selects the current version.
  Task<std::optional<outbound::Response>> head(std::string key, std::string version_id);

  /// Errc::invalid_bucket_state if the bucket is not versioned.
  Task<> check_versioning();
  /// Errc::invalid_bucket_state if the bucket is not versioned, or if writing to it could start a loop.
  /// `source_identity` is empty, or the source bucket's `read_identity`.
  Task<> check(std::string source_identity);

  /// The most bytes to send after one call of `pace`.
  std::size_t piece_bytes_max() const;
  /// Waits until the bandwidth limit allows so many bytes.
  Task<> pace(std::size_t bytes);

  /// Aborts the calls under way. Later ones fail with Errc::cancelled.
  void close();

 private:
  outbound::Request sign(Call call) const;
  Task<> check_onward(std::string source_identity);

  const Target target_;
  outbound::S3Client s3_;
  Budget window_;
  RateLimiter limiter_{std::chrono::milliseconds(50)};
  bool closed_ = false;
};

/// The texts of the elements at a path such as {"ListResult", "Upload", "Key"}. None if the XML is malformed.
std::vector<std::string> texts_at(std::string_view xml, std::initializer_list<const char*> path);
/// Escapes text for an XML element.
std::string xml_text(std::string_view text);

}  // namespace firn::push
