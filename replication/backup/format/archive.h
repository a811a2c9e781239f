#pragma once

#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <string_view>

#include "firn/import/responses.h"
#include "firn/outbound/s3_client.h"

namespace firn::bucket_backup {

/// All of Firn's own objects at the target have this prefix: docs/internals/formats/bucket-backups.md.
inline constexpr std::string_view kOwnPrefix = ".firn-backup/";

/// An object's key at the target. Some stores merge, reject or do not version keys with an empty part, "." or "..", so
/// those get another one.
std::string target_key(const std::string& key);

/// The code for an object that is missing or damaged at the target. Errc::corrupt stands for Firn's own drives.
inline constexpr Errc kDamagedAtTarget = Errc::unreadable_source;

/// Names one of those objects exactly. Stored by member position (wire.h): append only.
struct ObjectRef {
  std::string key, version_id;
  std::uint64_t size_bytes = 0;
  std::uint64_t xxh3 = 0;
};

/// Reads and writes whole objects of the target's bucket. Threads: that of the client.
class Archive {
 public:
  explicit Archive(outbound::S3Client& s3) : s3_(s3) {}

  outbound::S3Client& s3() const { return s3_; }
  std::uint64_t written_bytes() const { return written_bytes_; }

  Task<ObjectRef> write(std::string key, std::string bytes);
  /// An empty `version_id` selects the current version. kDamagedAtTarget if that does not exist.
  Task<std::string> read(std::string key, std::string version_id, std::uint64_t bytes_max);
  /// kDamagedAtTarget also if its bytes have changed.
  Task<std::string> read(ObjectRef object, std::uint64_t bytes_max);
  /// The version's id, ETag and size. Nothing if it does not exist.
  Task<std::optional<metadata::SourceVersion>> find(std::string key, std::string version_id);
  /// Whether it is the current version of its key. The target expires all others.
  Task<bool> is_current(std::string key, std::string version_id);

 private:
  outbound::Request sign(std::string method, std::string_view key, std::string version_id) const;

  outbound::S3Client& s3_;
  std::uint64_t written_bytes_ = 0;
};

/// Lists the target's keys, each with all its versions. Some stores skip keys, or list them in another order.
///
/// Memory: one page, and the versions of one key.
class VersionLister {
 public:
  VersionLister(outbound::S3Client& s3, std::string prefix, std::string after)
      : s3_(s3), prefix_(std::move(prefix)), marker_(outbound::S3Marker{.token = std::move(after)}) {}

  /// The next key. Null at the end. Valid until `pop`.
  Task<const importing::ListedKey*> peek();
  void pop() { keys_.pop_front(); }

 private:
  Task<> read_page();

  outbound::S3Client& s3_;
  const std::string prefix_;
  std::optional<outbound::S3Marker> marker_;
  std::deque<importing::ListedKey> keys_;
};

}  // namespace firn::bucket_backup
