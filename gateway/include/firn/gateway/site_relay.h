#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "firn/base/buffer.h"
#include "firn/base/ids.h"
#include "firn/base/result.h"
#include "firn/gateway/authorizer.h"

namespace firn::metadata {
class Client;
}

/// Requests that one site forwards to another: docs/internals/formats/site-protocol.md. The members of the two heads
/// are sent by position, so only append.
namespace firn::gateway {

inline constexpr std::string_view kRelayPath = "/firn/site/v1/relay/request";

/// A client's request, and how it arrived at the forwarding site.
struct RelayedRequest {
  std::string head;  ///< The request line and the headers, with the final empty line.
  std::string request_id, source_address;
  bool tls = false;     ///< The connection to the forwarding site.
  bool secure = false;  ///< The client's own connection, which may end at a trusted proxy.
  std::string tls_version;
  std::string host_bucket;    ///< The bucket that the Host header names.
  std::string local_version;  ///< For GetObject: the `version_mark` of the forwarding site's copy. May be empty.
  std::string server_url;     ///< Set by Writer::send.
  std::vector<std::string> blocked_keys;  ///< Set by Writer::send.
};

struct RelayedResponse {
  std::uint32_t status = 0;
  TextPairs headers;
  std::optional<std::uint64_t> content_length;
  bool is_early = false;  ///< The operation still runs, and the body has no known length.
  /// The writer has left out this range of the local version, which is the body.
  std::optional<ByteRange> local_range;
};

/// Reads the next bytes of a body. Returns 0 at its end.
using ReadBody = std::function<Task<std::size_t>(MutableBytes)>;

/// The gateway's view of the other sites. `metadata` is the request's own client, so that reads share its barrier. An
/// empty bucket name stands for the home, which creates and lists buckets.
///
/// Threads: any io thread. A Writer stays on the thread that got it.
class SiteRelay {
 public:
  struct Upload {
    std::optional<std::uint64_t> length_bytes;  ///< Unset for the chunked transfer coding.
    bool awaits_continue = false;               ///< `read` is called only once the writer asks for the body.
    bool is_read = false;                       ///< The request changes nothing, so the writer may receive it twice.
    ReadBody read;
    std::function<void()> interrupt;  ///< Makes a `read` that waits fail, when the writer has responded or is gone.
  };

  /// The site that decides a request, and a connection to it.
  class Writer {
   public:
    virtual ~Writer() = default;
    /// Returns when the response's head has arrived, and abandons an earlier response. An error of `upload.read` is
    /// returned unchanged. After Errc::ambiguous a write may have taken effect, and after site_unreachable it has not.
    virtual Task<RelayedResponse> send(RelayedRequest request, Upload upload) = 0;
    /// Fills `into` with the response's body, unless that ends first.
    virtual Task<std::size_t> read(MutableBytes into) = 0;
  };

  /// A request that another site has signed.
  struct Accepted {
    RelayedRequest request;
    std::optional<Error> refusal;  ///< The sender may not forward requests.
    /// Returns the HTTP headers that carry the response's head.
    std::function<TextPairs(const RelayedResponse&)> seal;
  };

  virtual ~SiteRelay() = default;

  /// For the probe. False for a bucket that does not exist, and at a site that is in no set.
  virtual Task<bool> writes(std::string bucket) = 0;
  /// Whether forwarding is on for this site.
  virtual Task<bool> forwards(metadata::Client& metadata) = 0;
  /// Null if this site serves the request itself. Errc::replica_not_ready during a switchover.
  virtual Task<std::unique_ptr<Writer>> find_writer(metadata::Client& metadata, std::string bucket) = 0;

  /// Nothing unless a member of the set has signed the request. `header` returns a header's value by its name.
  virtual Task<std::optional<Accepted>> accept(std::function<std::string_view(std::string_view)> header) = 0;
  /// Whether this site decides a relayed request. Errc::replica_not_ready if another site does, and no_such_bucket if
  /// the bucket is not replicated.
  virtual Task<> check_decides(metadata::Client& metadata, std::string bucket) = 0;
};

}  // namespace firn::gateway
