#include "firn/import/report.h"

#include <fmt/format.h>

#include <algorithm>
#include <functional>
#include <utility>

#include "firn/base/clock.h"
#include "firn/base/log.h"
#include "firn/base/random_bytes.h"
#include "firn/gateway/documents.h"
#include "firn/objects/names.h"
#include "firn/outbound/url.h"

namespace firn::importing {
namespace {

namespace json = boost::json;

constexpr std::size_t kTextBytesMax = 2048;

/// JSON strings must be UTF-8, and a source can send any bytes.
std::string shown(std::string_view text) {
  text = text.substr(0, kTextBytesMax);
  return objects::is_utf8(text) ? std::string(text) : outbound::percent_encode(text, " /:,");
}

std::size_t hash_of_key(const BucketReport& bucket, const std::string& key) {
  return std::hash<std::string>()(bucket.name + '/' + key);
}

json::object bucket_json(const BucketReport& bucket) {
  return {{"name", shown(bucket.name)},
          {"state", bucket.state.load()},
          {"listed_versions", bucket.listed.load()},
          {"copied_versions", bucket.copied.load()},
          {"copied_bytes", bucket.copied_bytes.load()},
          {"removed_versions", bucket.removed.load()},
          {"updated_versions", bucket.updated.load()},
          {"compared_versions", bucket.compared.load()},
          {"unverified_versions", bucket.unverified.load()},
          {"failures", bucket.failures.load()},
          {"differences", bucket.differences.load()}};
}

}  // namespace

std::string describe(const Error& failure) {
  if (failure.message.empty() && !failure.detail.empty()) return failure.detail;
  return gateway::documents::message_of(failure);
}

Report::Report(const Options& options, std::string_view noun)
    : noun_(noun),
      head_{{"id", to_string(random_uuid())},
            {"state", "running"},
            {"url", options.url},
            {"refresh", options.refresh},
            {"final", options.is_final},
            {"started_unix_ms", system_clock_source().now_unix_ms()}} {}

BucketReport& Report::add_bucket(std::string name) {
  const std::scoped_lock lock(mutex_);
  BucketReport& bucket = buckets_.emplace_back();
  bucket.name = std::move(name);
  return bucket;
}

void Report::note(std::string_view bucket, std::string_view text) {
  log::info("{} of {}: {}", noun_, bucket, text);
  const std::scoped_lock lock(mutex_);
  // Several buckets are in progress at once. The notes are kept in the order of their names.
  const std::string name = shown(bucket);
  const auto bucket_of = [](const json::value& note) { return std::string_view(note.at("bucket").as_string()); };
  notes_.insert(std::ranges::upper_bound(notes_, std::string_view(name), {}, bucket_of),
                json::object{{"bucket", name}, {"text", shown(text)}});
}

void Report::fail(BucketReport& bucket, const Finding& finding) {
  ++bucket.failures;
  log::warn("{} of {}/{} (version {}) failed: {}", noun_, bucket.name, finding.key, finding.version_id, finding.reason);
  const std::scoped_lock lock(mutex_);
  add(failures_, bucket, finding);
}

void Report::differ(BucketReport& bucket, const Finding& finding) {
  ++bucket.differences;
  log::info("{} of {}/{} (version {}) differs: {}", noun_, bucket.name, finding.key, finding.version_id,
            finding.reason);
  const std::scoped_lock lock(mutex_);
  add(differences_, bucket, finding);
  if (differing_keys_.size() < kDifferingKeysMax) differing_keys_.insert(hash_of_key(bucket, finding.key));
}

bool Report::differs(const BucketReport& bucket, const std::string& key) const {
  const std::scoped_lock lock(mutex_);
  return differing_keys_.contains(hash_of_key(bucket, key));
}

void Report::add(json::array& list, const BucketReport& bucket, const Finding& finding) {
  if (list.size() == kFindingsMax) return;
  list.push_back(json::object{{"bucket", shown(bucket.name)},
                              {"key", shown(finding.key)},
                              {"version_id", shown(finding.version_id)},
                              {"reason", shown(finding.reason)}});
}

void Report::note_conversions(const BucketReport& bucket) {
  const auto count_note = [&](std::uint64_t count, std::string_view text) {
    if (count > 0) note(bucket.name, fmt::format("Versions {}: {}.", text, count));
  };
  count_note(bucket.decrypted,
             "that are encrypted at the source, and are stored unencrypted because Firn has no master key");
  count_note(bucket.rekeyed, "that use the default master key, because Firn has no key with the name of their KMS key");
  count_note(bucket.unverified,
             "that were checked only by their length and a second read, because the source gives no usable digest");
  count_note(bucket.new_etags, "that have a new ETag, because the source's is not in S3's format");
}

void Report::set(std::string_view name, json::value value) {
  const std::scoped_lock lock(mutex_);
  head_[name] = std::move(value);
}

void Report::set_estimate(FinalRunEstimate estimate) {
  using std::chrono::milliseconds;
  const std::scoped_lock lock(mutex_);
  head_["final_run_ms"] = std::chrono::ceil<milliseconds>(estimate.plain).count();
  head_["final_refresh_run_ms"] = std::chrono::ceil<milliseconds>(estimate.with_refresh).count();
  head_["refresh_measured"] = estimate.refresh_measured;
}

void Report::end(const Result<>& result) {
  const std::scoped_lock lock(mutex_);
  head_["ended_unix_ms"] = system_clock_source().now_unix_ms();
  head_["state"] = "finished";
  if (result) return;
  head_["state"] = result.code() == Errc::cancelled ? "cancelled" : "failed";
  head_["error"] = shown(describe(result.error()));
}

json::object Report::status() const {
  const std::scoped_lock lock(mutex_);
  json::object all = head_;
  json::array buckets;
  for (const BucketReport& bucket : buckets_) buckets.push_back(bucket_json(bucket));
  all["buckets"] = std::move(buckets);
  all["notes"] = notes_;
  all["failures"] = failures_;
  all["differences"] = differences_;
  return all;
}

}  // namespace firn::importing
