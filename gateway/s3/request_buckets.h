#pragma once

#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "auth/request_credentials.h"
#include "firn/gateway/bucket_access.h"
#include "firn/metadata/request_client.h"
#include "s3/request.h"

namespace firn::gateway {

/// A bucket as one request saw it.
struct KnownBucket {
  std::string name;
  Result<metadata::Bucket> found = Errc::no_such_bucket;
  objects::BucketSettingsPtr settings = {};
  const BucketAccess* access = nullptr;  ///< Null if the bucket does not exist.
  std::optional<Error> failure = {};     ///< The bucket or its settings cannot be read, so nothing is allowed on it.
  std::uint64_t expirations = 0;         ///< Those of the request's client at the lookup.
};

/// The buckets that one request names, so that all its decisions use the same settings.
class RequestBuckets {
 public:
  /// Both must outlive this.
  RequestBuckets(const Request& request, RequestCredentials& credentials)
      : request_(request), credentials_(credentials) {}

  void clear();
  /// The token from the read barrier of the request's first bucket lookup. It does not expire, so after a body it
  /// serves only for the headers of the response.
  metadata::ReadToken& read_token() { return read_token_; }
  /// For the request's reads. The request must have a store.
  metadata::RequestClient& client();
  /// Call it when bytes of the body arrive: a client can delay them, so later reads need a new barrier.
  void expire_token() {
    if (client_) client_->expire();
  }
  /// Records the result of `find_bucket`, which is also the directory's barrier, and the token that it has filled.
  KnownBucket& note(std::string_view name, Result<metadata::Bucket> found, metadata::ReadToken token);
  /// Null unless the bucket has been noted and its settings are loaded or cached.
  const KnownBucket* known(std::string_view name);
  /// Looks the bucket and its settings up, once for each request.
  boost::asio::awaitable<const KnownBucket*> load(std::string_view name);
  /// The same as `known`, without loading cached settings.
  const KnownBucket* loaded(std::string_view name) const;
  /// The name of the first bucket that the request has looked up. Empty if that does not exist.
  std::string_view first_existing() const {
    return has_first_bucket_ && first_bucket_.found ? std::string_view(first_bucket_.name) : std::string_view();
  }

 private:
  KnownBucket* find_noted(std::string_view name);

  const Request& request_;
  RequestCredentials& credentials_;
  metadata::ReadToken read_token_;
  std::optional<metadata::RequestClient> client_;
  KnownBucket first_bucket_;  // Most requests name one bucket, which then needs no allocation.
  bool has_first_bucket_ = false;
  std::map<std::string, KnownBucket, std::less<>> other_buckets_;
};

}  // namespace firn::gateway
