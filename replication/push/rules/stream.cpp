#include "firn/push/stream.h"

#include <algorithm>
#include <utility>

#include "firn/base/retry.h"
#include "firn/base/try.h"
#include "firn/metadata/entry_value.h"

namespace firn::push {
namespace {

using metadata::Consumer;
using metadata::ConsumerStatus;

/// A busy stream saves its cursor many times a second.
constexpr int kAttemptsMax = 20;

Task<> refresh_once(metadata::Client& metadata, BucketId bucket, const std::string& target, bool resync) {
  CO_TRY_LET(const auto status, co_await metadata::find_consumer(metadata, bucket, consumer_name(target)));
  if (!status) co_return Unit{};
  if (status->consumer.lost) {
    CO_TRY(co_await metadata::restart_with_scan(metadata, status->consumer));
    co_return Errc::revision_mismatch;
  }
  CO_TRY_LET(const StoredConfiguration stored, co_await read_configuration(metadata, bucket));
  CO_TRY_LET(Stream stream, open_stream(status->consumer, stored.configuration));
  if (resync) {
    stream.state.everything = true;
    stream.begin_scan();
  }
  if (!stream.unsaved) co_return Unit{};
  co_return co_await save_stream(metadata, stream);
}

/// The status if the version has not failed.
Status progress_of(const Stream& stream, std::uint64_t head, const Rule& rule, const metadata::Object& version) {
  const std::uint64_t cursor = stream.consumer.cursor.sequence;
  const bool current = version.noncurrent_since_ms == 0;
  if (version.version.sequence > cursor) return Status::pending;
  if (version.version.sequence <= stream.state.since) {
    if (!current || !stream.state.covers(rule, version)) return Status::unknown;
    // The scan has left it out if a later change made it current.
    if (stream.state.pass != ScanPass::none || cursor < head) return Status::pending;
  }
  // The version may match only since a change of its tags. Such a change sends only a current version.
  if (!rule.tags.empty() && version.changed != 0) {
    if (!current) return Status::unknown;
    if (cursor < head) return Status::pending;
  }
  return Status::completed;
}

}  // namespace

Task<StoredFailures> read_failures(metadata::Client& metadata, BucketId bucket, std::string target) {
  const metadata::GetEntry query{bucket, std::string(kFailuresKind), std::move(target)};
  CO_TRY_LET(const auto entry, co_await metadata.read(query));
  if (!entry) co_return StoredFailures{};
  CO_TRY_LET(FailureList list, metadata::decode_value<FailureList>(entry->value));
  co_return StoredFailures{std::move(list.failures), entry->revision};
}

std::string consumer_name(std::string_view target) { return std::string(kConsumerPrefix).append(target); }

std::string target_of(const Consumer& consumer) { return consumer.name.substr(kConsumerPrefix.size()); }

Result<StreamState> state_of(const Consumer& consumer) {
  if (consumer.state.empty()) return StreamState{};
  return metadata::decode_value<StreamState>(consumer.state);
}

void Stream::begin_scan() {
  state.since = consumer.cursor.sequence;
  state.pass = ScanPass::data;
  consumer.scanned.reset();
  consumer.scanned_versions = 0;
  unsaved = true;
}

Result<Stream> open_stream(Consumer consumer, const Configuration& configuration) {
  TRY_LET(StreamState stored, state_of(consumer));
  const std::string target = target_of(consumer);
  const bool is_new = consumer.state.empty();
  const bool restarted = is_new ? consumer.scanning : stored.cursor != consumer.cursor;
  Stream stream{std::move(consumer), std::move(stored)};
  StreamState& state = stream.state;
  const std::uint64_t cursor = stream.consumer.cursor.sequence;
  if (restarted) {
    // Without a state, the age of the rules is not known.
    state.everything = state.everything || is_new;
    state.floor = std::min(state.floor, cursor);
    stream.begin_scan();
  }
  const std::uint64_t generation = configuration.generation_of(target);
  if (std::exchange(state.generation, generation) == generation) return stream;
  stream.unsaved = true;
  if (state.pass == ScanPass::none) {
    state.since = state.floor = cursor;
    state.everything = false;
  }
  if (state.pass != ScanPass::none || configuration.replicates_existing(target)) stream.begin_scan();
  return stream;
}

Task<> save_stream(metadata::Client& metadata, Stream& stream) {
  stream.state.cursor = stream.consumer.cursor;
  metadata::AdvanceConsumer command{.bucket = stream.consumer.bucket, .consumer = stream.consumer};
  command.consumer.state = metadata::encode_value(stream.state);
  // The flag keeps a consumer at the head of the log among those with work.
  command.consumer.scanning = stream.state.pass != ScanPass::none || stream.state.failed > 0;
  CO_TRY_LET(stream.consumer, co_await metadata.execute(command));
  stream.unsaved = false;
  co_return Unit{};
}

Task<> refresh_stream(metadata::Client& metadata, BucketId bucket, std::string target, bool resync) {
  const auto attempt = [&] { return refresh_once(metadata, bucket, target, resync); };
  co_return co_await retry_on_conflict<Errc::consumer_lost>(kAttemptsMax, attempt);
}

Task<Status> read_status(metadata::Client& metadata, BucketId bucket, const Configuration& configuration,
                         std::string_view key, const metadata::Object& version) {
  std::optional<std::vector<ConsumerStatus>> streams;
  Status worst = Status::completed;
  for (const ActiveTarget& target : configuration.targets) {
    const Rule* rule = find_rule(configuration.rules, target.name, key, version.attributes.tags);
    if (rule == nullptr || !selects(*rule, version)) continue;
    if (version.attributes.encryption.mode == metadata::EncryptionMode::sse_c) co_return Status::failed;
    if (!streams) {
      CO_TRY_LET(streams, co_await metadata::list_consumers(metadata, bucket, kConsumerPrefix));
    }
    const std::string name = consumer_name(target.name);
    const auto found = std::ranges::find_if(*streams, [&name](const auto& each) { return each.consumer.name == name; });
    if (found == streams->end()) co_return Status::unknown;
    CO_TRY_LET(const Stream stream, open_stream(found->consumer, configuration));
    worst = std::max(worst, progress_of(stream, found->head.sequence, *rule, version));
    if (stream.state.failed == 0) continue;
    CO_TRY_LET(const StoredFailures stored, co_await read_failures(metadata, bucket, target.name));
    const auto is_this = [&](const Failure& failure) { return failure.is_for(key, version.version); };
    if (std::ranges::any_of(stored.failures, is_this)) co_return Status::failed;
  }
  co_return streams ? worst : Status::unknown;
}

}  // namespace firn::push
