#pragma once

#include <filesystem>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "firn/backup/file.h"
#include "firn/backup/names.h"
#include "firn/base/result.h"
#include "firn/base/runtime.h"
#include "firn/outbound/s3_options.h"

namespace firn::backup {

struct S3Access {
  std::string url;
  std::string region;  ///< Empty: us-east-1.
  std::string access_key, secret_key;
  std::string ca_pem;  ///< Empty: the system's certificates.
  outbound::S3Options options = {};
};

/// A directory, or a prefix in a bucket of an S3 store.
struct Location {
  std::filesystem::path directory;
  std::string bucket;
  std::string prefix;  ///< Empty, or ends in a slash.
  S3Access access;

  bool is_s3() const { return !bucket.empty(); }
  /// Ends in a slash, so that a name can follow. Contains no secret.
  std::string text() const;
};

bool is_s3_url(std::string_view text);

/// An absolute path, or s3://BUCKET/PREFIX. Errc::invalid_argument, with a message that repeats no argument.
Result<Location> parse_location(std::string_view text, S3Access access);

/// The files at one location.
///
/// Threads: io thread 0, one call at a time. Memory: a few pieces. Beyond 10,000 pieces, a piece for S3 grows.
class Store {
 public:
  virtual ~Store() = default;
  /// The files whose names start with kNamePrefix.
  virtual Task<std::vector<StoredFile>> list() = 0;
  /// The name appears only when the file is complete and durable.
  virtual Task<> upload(std::string name, File from) = 0;
  virtual Task<> download(std::string name, File into) = 0;
  /// Creates an empty file.
  virtual Task<> touch(std::string name) = 0;
  /// Succeeds if the file does not exist.
  virtual Task<> remove(std::string name) = 0;
  /// Tries to free what an interrupted upload of this name has left.
  virtual boost::asio::awaitable<void> discard_upload(std::string name) = 0;
  /// Aborts the requests under way.
  virtual void close() {}
};

/// A transfer ends with Errc::cancelled at the next piece once `stopping` returns true.
std::unique_ptr<Store> open_store(Runtime& runtime, const Location& location, std::function<bool()> stopping);

}  // namespace firn::backup
