#pragma once

#include <any>
#include <memory>
#include <mutex>
#include <string>
#include <string_view>

#include "firn/metadata/client.h"

namespace firn::objects {

class QuotaLedger;

/// All entries of kind "s3-setting" of one bucket, from one state, and two other settings.
struct BucketSettings {
  metadata::NameValues values;  ///< By subresource.
  bool is_versioned = false;    ///< Versioning is enabled or suspended.
  std::string notification;     ///< The stored events::Configuration, or empty.
  /// The gateway keeps its parsed form of the access settings here.
  mutable std::once_flag parsed_once;
  mutable std::any parsed;

  /// Null if the bucket has no such setting.
  const std::string* find(std::string_view subresource) const;
};
using BucketSettingsPtr = std::shared_ptr<const BucketSettings>;

/// Keeps the settings until metadata::Watched::bucket_settings changes.
///
/// Threads: any io thread.
class SettingsCache {
 public:
  explicit SettingsCache(metadata::Client& metadata);
  ~SettingsCache();
  /// The settings as of the caller's last `find_bucket` or later, with a barrier if the bucket is not in group 0
  /// and `token` does not cover it. Errc::no_such_bucket.
  Task<BucketSettingsPtr> read(BucketId bucket, metadata::ReadToken token = {});
  /// The same, or null if that would have to wait.
  BucketSettingsPtr cached(BucketId bucket, metadata::ReadToken token = {}) const;
  /// All threads share one for each bucket with a quota. It outlasts changes of the settings.
  std::shared_ptr<QuotaLedger> quota_ledger(BucketId bucket);

 private:
  struct State;
  std::unique_ptr<State> state_;
};

}  // namespace firn::objects
