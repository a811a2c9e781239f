#pragma once

#include <atomic>
#include <boost/json/array.hpp>
#include <boost/json/object.hpp>
#include <cstdint>
#include <deque>
#include <mutex>
#include <string>
#include <string_view>
#include <unordered_set>
#include <vector>

#include "firn/base/result.h"
#include "firn/import/estimate.h"
#include "firn/import/importer.h"

namespace firn::importing {

/// The text of an error for administrators.
std::string describe(const Error& failure);

/// The progress of one bucket. Any thread may update it.
struct BucketReport {
  using Count = std::atomic<std::uint64_t>;
  std::string name;
  std::atomic<const char*> state = "waiting";
  Count listed = 0, copied = 0, copied_bytes = 0, removed = 0, updated = 0, compared = 0;
  Count unverified = 0, decrypted = 0, rekeyed = 0, new_etags = 0;
  Count failures = 0, differences = 0;
  std::atomic<bool> needs_cross_check = false;
  BucketTiming timing;
};

struct Finding {
  std::string key, version_id, reason;
};

/// The progress and the result of a run. It holds no credential.
///
/// Threads: any. Memory: a row and a few notes for each bucket, and the first `kFindingsMax` failures and differences.
/// The log has all of them.
class Report {
 public:
  static constexpr std::size_t kFindingsMax = 1000;
  static constexpr std::size_t kDifferingKeysMax = 100'000;

  /// `noun` names the run in the log.
  Report(const Options& options, std::string_view noun);

  /// The reference is valid as long as the report.
  BucketReport& add_bucket(std::string name);
  /// Records something that the operator must know, such as a setting that is not imported.
  void note(std::string_view bucket, std::string_view text);
  /// Records a version that could not be copied, updated or removed.
  void fail(BucketReport& bucket, const Finding& finding);
  /// Records a result of the comparison.
  void differ(BucketReport& bucket, const Finding& finding);
  /// Whether `differ` has recorded the key. Only the first `kDifferingKeysMax` keys are remembered.
  bool differs(const BucketReport& bucket, const std::string& key) const;
  /// Notes how the encryption and the digests of the copied versions differ from the source's.
  void note_conversions(const BucketReport& bucket);
  /// Sets a further member of the status.
  void set(std::string_view name, boost::json::value value);
  void set_estimate(FinalRunEstimate estimate);
  void end(const Result<>& result);

  boost::json::object status() const;

 private:
  void add(boost::json::array& list, const BucketReport& bucket, const Finding& finding);

  const std::string_view noun_;
  mutable std::mutex mutex_;
  boost::json::object head_;                           // GUARDED_BY(mutex_)
  std::deque<BucketReport> buckets_;                   // GUARDED_BY(mutex_)
  boost::json::array notes_, failures_, differences_;  // GUARDED_BY(mutex_)
  std::unordered_set<std::size_t> differing_keys_;     // GUARDED_BY(mutex_): hashes.
};

}  // namespace firn::importing
