#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "firn/base/ids.h"
#include "firn/base/result.h"
#include "firn/outbound/client.h"
#include "firn/outbound/s3_options.h"

namespace firn::outbound {

class CredentialSource;
struct UnsignedRequest;

/// The user metadata that ties Firn's copy at another store to its source, because that store assigns the version ids.
inline constexpr std::string_view kSourceVersionName = "firn-source-version";

/// Must have passed `check_s3_access`.
struct S3Bucket {
  std::string name;
  std::string region;
  std::string access_key, secret_key;
  S3Options options = {};
};

/// The store verifies the body by one of the two checksums.
struct S3Put {
  std::string key;
  std::uint64_t length_bytes = 0;
  std::string storage_class;  ///< Empty: the bucket's default.
  /// Called after the last byte. If set, the body is sent aws-chunked with this CRC32C in a trailer.
  std::function<std::uint32_t()> trailing_crc32c;
  std::string md5;  ///< Raw.
};

struct S3Range {
  std::optional<std::uint64_t> offset;  ///< Unset: the end of the object.
  std::uint64_t length = 0;             ///< At least 1.
};

struct S3Download {
  std::unique_ptr<Download> body;
  ByteRange range;  ///< The requested range, shortened to the object.
  std::uint64_t object_bytes = 0;
};

/// A position in a listing. Empty: its start.
struct S3Marker {
  std::string token;       ///< A continuation token, or a key in a listing of versions.
  std::string version_id;  ///< Empty: after all versions of the key.
};

struct S3Entry {
  std::string key;
  std::string version_id;  ///< Empty in a listing of objects.
  std::uint64_t size_bytes = 0;
  bool delete_marker = false;
};

struct S3Page {
  std::vector<S3Entry> entries;
  std::optional<S3Marker> next;
};

/// Sends requests with Signature Version 4 to one bucket of an S3 store.
///
/// Errors: those of Client, and for an error response Errc::no_such_key, no_such_version, no_such_bucket,
/// access_denied, invalid_object_state, invalid_range, not_implemented, io_error (a retry may help) or invalid_request.
/// Their messages are printable and contain no secret.
/// Threads and memory: as Client. `put` and `get` are attempted once, the other requests up to three times.
class S3Client {
 public:
  S3Client(const boost::asio::any_io_executor& executor, const Target& target, S3Bucket bucket);
  /// For another bucket of the same store, with the connections and credentials of `other`. `close` closes both.
  /// `other` must not use virtual hosts.
  S3Client(const S3Client& other, std::string bucket, std::string region);
  ~S3Client();

  Task<> put(const S3Put& put, BodyProducer& body);
  Task<S3Download> get(const std::string& key, S3Range range);
  /// The object's size. Errc::no_such_key for any 404, because the response has no body.
  Task<std::uint64_t> head(const std::string& key);
  /// An empty `version_id` names no version. Succeeds if the key or the version does not exist.
  Task<> remove(const std::string& key, const std::string& version_id);
  Task<S3Page> list_objects(const std::string& prefix, const S3Marker& after);
  Task<S3Page> list_versions(const std::string& prefix, const S3Marker& after);

  void close();

  // For other operations: sign a request, send it with `http`, and pass a response that is no success to `rejection`.
  using Fields = Headers;
  /// The signature is computed for each attempt. It does not cover headers that are added to the result.
  Request sign(std::string method, std::string_view key, Fields query, Fields headers) const;
  Client& http() { return *http_; }
  Error rejection(const Response& response) const;
  Error invalid_response(std::string_view reason) const;

 private:
  Task<S3Page> list(Fields query);
  Task<Headers> authorize(UnsignedRequest request) const;

  const Origin origin_;
  const S3Bucket bucket_;
  // Shared by the clients of one store's buckets.
  const std::shared_ptr<CredentialSource> credentials_;
  const std::shared_ptr<Client> http_;
};

}  // namespace firn::outbound
