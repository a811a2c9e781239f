#include "firn/push/targets.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/asio/this_coro.hpp>
#include <chrono>
#include <map>
#include <span>
#include <string_view>
#include <utility>

#include "firn/base/digest.h"
#include "firn/base/log.h"
#include "firn/base/random_bytes.h"
#include "firn/base/try.h"
#include "firn/metadata/entry_value.h"
#include "firn/outbound/url.h"
#include "firn/push/destination.h"

namespace firn::push {
namespace {

using metadata::ConsumerStatus;
using outbound::Response;

constexpr std::size_t kNameBytesMax = 63;
constexpr std::size_t kPemBytesMax = 64 << 10;
constexpr std::uint64_t kBandwidthMin = 16 << 10;

Error invalid(std::string message) { return client_error(Errc::invalid_argument, std::move(message)); }
Error rejected(std::string message) { return client_error(Errc::invalid_request, std::move(message)); }

bool is_name(std::string_view text, std::string_view punctuation) {
  const std::string letters =
      "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789" + std::string(punctuation);
  return !text.empty() && text.size() <= kNameBytesMax && text.find_first_not_of(letters) == std::string_view::npos;
}

class ProbeBody final : public outbound::BodyProducer {
 public:
  explicit ProbeBody(std::string_view text) : bytes_(as_bytes(text)) {}
  Task<std::span<const ByteView>> next() override { co_return std::span<const ByteView>(&bytes_, 1); }

 private:
  const ByteView bytes_;
};

/// The body of the probe is its key. The checksum is that of `checksummed`.
Task<Response> write_probe(Destination& destination, const std::string& key, std::string_view checksummed) {
  Call put{"PUT", key};
  put.headers.emplace_back("content-md5", to_base64(md5(as_bytes(checksummed))));
  ProbeBody body(key);
  co_return co_await destination.upload(std::move(put), key.size(), body);
}

/// Looks for the probe in the local metadata. That works through any name, proxy or load balancer.
Task<bool> is_local(metadata::Client& metadata, const std::string& bucket_name, const std::string& key) {
  const auto bucket = co_await metadata.find_bucket(bucket_name);
  if (bucket.code() == Errc::no_such_bucket || bucket.code() == Errc::invalid_bucket_name) co_return false;
  if (!bucket) co_return bucket.error();
  const auto found = co_await metadata.find_object(bucket->id, key, false);
  if (!found && found.code() != Errc::no_such_key) co_return found.error();
  co_return found.has_value();
}

struct NamedStream {
  std::string bucket;
  ConsumerStatus status;
};

/// By target, in the order of the buckets' names.
Task<std::map<std::string, std::vector<NamedStream>>> all_streams(metadata::Client& metadata) {
  std::map<std::string, std::vector<NamedStream>> all;
  CO_TRY_LET(const auto streams, co_await metadata::list_all_consumers(metadata, kConsumerPrefix));
  for (const ConsumerStatus& status : streams) {
    const auto stored = co_await read_configuration(metadata, status.consumer.bucket);
    if (stored.code() == Errc::no_such_bucket) continue;
    if (!stored) co_return stored.error();
    const std::string target = target_of(status.consumer);
    if (stored->configuration.generation_of(target) != 0) all[target].push_back({stored->configuration.bucket, status});
  }
  for (auto& named : all) std::ranges::sort(named.second, {}, &NamedStream::bucket);
  co_return all;
}

Task<BucketStatus> bucket_status(metadata::Client& metadata, const NamedStream& stream) {
  const metadata::Consumer& consumer = stream.status.consumer;
  CO_TRY_LET(const StreamState state, state_of(consumer));
  CO_TRY_LET(StoredFailures stored, co_await read_failures(metadata, consumer.bucket, target_of(consumer)));
  const bool restarted = consumer.lost || (consumer.scanning && state.cursor != consumer.cursor);
  BucketStatus row{.bucket = stream.bucket,
                   .lag_changes = lag_changes(stream.status),
                   .lag_seconds = lag_seconds(stream.status),
                   .scanning = restarted || state.pass != ScanPass::none,
                   .scanned_versions = consumer.scanned_versions,
                   .error = state.error,
                   .failures = std::move(stored.failures)};
  co_return row;
}

}  // namespace

Result<> Targets::normalize(Target& target) {
  TRY_LET(const outbound::Url url, outbound::parse_url(target.url));
  if (url.path != "/") return invalid("the URL must have no path; name the bucket with --bucket");
  target.url = url.origin.text();
  if (target.region.empty()) target.region = "us-east-1";
  if (target.bucket.size() < 3 || !is_name(target.bucket, "._-")) {
    return invalid("a bucket's name has 3 to 63 letters, digits, dots, hyphens and underscores");
  }
  if (!is_name(target.region, "._-"))
    return invalid("a region has up to 63 letters, digits, dots, hyphens and underscores");
  TRY(outbound::check_s3_access(url.origin, target.access_key, target.secret_key, target.options));
  if (!url.origin.tls && !target.ca_pem.empty()) return invalid("a CA file needs an https URL");
  if (target.ca_pem.size() > kPemBytesMax) return invalid("the CA file is larger than 64 KiB");
  if (target.bytes_per_second != 0 && target.bytes_per_second < kBandwidthMin) {
    return invalid("the bandwidth must be at least 16 KiB a second");
  }
  return Unit{};
}

Task<Targets::Added> Targets::probe(Target target) {
  const auto executor = co_await boost::asio::this_coro::executor;
  Destination destination(executor, target, kProbeTimeout);
  const std::string none, key = std::string(kProbePrefix) + to_string(random_uuid());
  CO_TRY(co_await destination.check(none));
  Result<Response> written = co_await write_probe(destination, key, none);
  const bool verifies = !written;
  if (written.code() == Errc::invalid_request) written = co_await write_probe(destination, key, key);
  if (!written) co_return written.error();
  const Result<bool> local = co_await is_local(metadata_, target.bucket, key);
  const auto head = co_await destination.head(key, none);
  const std::string version_id(written->header("x-amz-version-id"));
  const Result<> removed = co_await destination.s3().remove(key, version_id);
  if (!verifies) co_return rejected("The store accepts an upload with a wrong Content-MD5.");
  if (!head) co_return head.error();
  if (!*head) co_return rejected("The store does not find an object that it has just stored.");
  Targets::Added added{std::move(target)};
  CO_TRY_LET(added.target.local, local);
  if (!removed) added.warning = fmt::format("the probe object {} was not deleted: {}", key, removed.error().detail);
  co_return added;
}

Task<Targets::Added> Targets::add(std::string name, Target target, bool replace) {
  if (!is_name(name, "_-")) co_return invalid("a target's name has 1 to 63 letters, digits, hyphens and underscores");
  CO_TRY(normalize(target));
  const metadata::GetFeatureLevel query;
  CO_TRY_LET(const std::uint32_t level, co_await metadata_.read(query));
  if (level < 2) co_return Errc::feature_level_required;
  CO_TRY_LET(const metadata::Entry entry, co_await kTargetRegistry.prepare_write(metadata_, name, replace));
  if (!entry.value.empty()) {
    CO_TRY_LET(const Target former, kTargetRegistry.decode<Target>(entry));
    if (former.bucket != target.bucket) {
      co_return rejected("the bucket of a target cannot change, because it is part of the ARN");
    }
  }
  const Result<Added> added = co_await probe(std::move(target));
  if (!added) co_return rejected("the target failed the check: " + added.error().detail);
  CO_TRY(co_await kTargetRegistry.write(metadata_, entry, metadata::encode_value(added->target)));
  log::info("stored replication target {}", name);
  co_return added;
}

Task<> Targets::remove(std::string name) {
  CO_TRY(co_await kTargetRegistry.read(metadata_, name));
  CO_TRY_LET(auto streams, co_await all_streams(metadata_));
  if (!streams[name].empty()) {
    co_return rejected(fmt::format("bucket {} replicates to {}; change its replication configuration first",
                                   streams[name].front().bucket, name));
  }
  CO_TRY(co_await kTargetRegistry.remove(metadata_, name));
  log::info("removed replication target {}", name);
  co_return Unit{};
}

Task<std::vector<std::string>> Targets::resync(std::string name, std::string bucket) {
  CO_TRY_LET(const TargetsByName existing, co_await read_targets(metadata_));
  if (!existing.contains(name)) co_return kTargetRegistry.not_found(name);
  CO_TRY_LET(auto streams, co_await all_streams(metadata_));
  std::vector<std::string> buckets;
  for (const NamedStream& stream : streams[name]) {
    if (!bucket.empty() && stream.bucket != bucket) continue;
    CO_TRY(co_await refresh_stream(metadata_, stream.status.consumer.bucket, name, true));
    buckets.push_back(stream.bucket);
  }
  if (!buckets.empty()) co_return buckets;
  co_return rejected(bucket.empty() ? "no bucket replicates to " + name : "that bucket does not replicate to " + name);
}

Task<std::vector<TargetStatus>> Targets::list() {
  CO_TRY_LET(const TargetsByName existing, co_await read_targets(metadata_));
  CO_TRY_LET(auto streams, co_await all_streams(metadata_));
  for (const auto& named : existing) streams.try_emplace(named.first);
  std::vector<TargetStatus> all;
  for (const auto& named : streams) {
    TargetStatus status{.name = named.first};
    if (existing.contains(status.name)) status.target = existing.at(status.name);
    for (const NamedStream& stream : named.second) {
      auto row = co_await bucket_status(metadata_, stream);
      if (row.code() == Errc::no_such_bucket) continue;
      if (!row) co_return row.error();
      status.buckets.push_back(*std::move(row));
    }
    all.push_back(std::move(status));
  }
  co_return all;
}

}  // namespace firn::push
