#include "firn/replication/feed.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <iterator>
#include <utility>

#include "feed/bodies.h"
#include "feed/bucket_keys.h"
#include "feed/served_bucket.h"
#include "firn/base/invariant.h"
#include "firn/base/sleep.h"
#include "firn/metadata/consumers.h"
#include "firn/replication/calls.h"
#include "firn/replication/identities.h"
#include "firn/replication/peers.h"

namespace firn::replication {
namespace {

using metadata::BoundBucket;
using metadata::Change;
using metadata::Object;
using std::chrono::milliseconds;

constexpr std::size_t kPageBytes = 4 << 20;
/// One connection carries a page. Up to this size of its optional bodies, that is faster than a second round trip.
constexpr std::size_t kOptionalBodiesBytesMax = 2 << 20;
/// A body of up to this size costs about as much to look up again as to send.
constexpr std::size_t kTinyBodyBytesMax = 5 << 10;
constexpr std::uint64_t kVersionsPageObjectBytes = 256 << 20;
/// The first rows show how many more will fit into the page.
constexpr std::uint32_t kFirstRows = 32;
/// About the encoded size of the fixed members of a change and its record.
constexpr std::size_t kRowBytes = 256;

constexpr milliseconds kWaitMax{10'000};
/// The pause between polls of the head doubles from the first to the second.
constexpr milliseconds kPollMin{20}, kPollMax{50};
/// A long poll responds at once if this many changes are waiting. Otherwise it collects more for kPollMin.
constexpr std::uint64_t kBatchChanges = 128;

std::string consumer_of(const Caller& caller) {
  return std::string(metadata::kPeerConsumerPrefix) + to_string(caller.peer.id);
}

Error no_such_bucket(const Caller& caller, const BucketRef& wanted) {
  return error(Errc::no_such_bucket,
               fmt::format("site {} has no copy of the bucket {}", caller.membership.own().name, wanted.name));
}

Task<BoundBucket> read_served(const Services& services, const Caller& caller, const BucketRef& wanted, BucketId id) {
  const metadata::GetBinding query{.bucket = id};
  CO_TRY_LET(std::optional<BoundBucket> bound, co_await services.metadata.read(query));
  if (!bound || bound->binding.uuid != wanted.uuid ||
      (bound->binding.role != metadata::Binding::Role::writer &&
       bound->binding.role != metadata::Binding::Role::replica)) {
    co_return no_such_bucket(caller, wanted);
  }
  if (bound->binding.sync) {
    co_return error(Errc::replica_not_ready,
                    fmt::format("site {} is still syncing the bucket {}", caller.membership.own().name, wanted.name));
  }
  co_return *std::move(bound);
}

std::size_t record_bytes(const Object& record) {
  std::size_t bytes = 0;
  for (const auto* const pairs : {&record.attributes.user_metadata, &record.attributes.tags}) {
    for (const auto& [name, value] : *pairs) bytes += name.size() + value.size();
  }
  for (const metadata::PartInfo& part : record.parts) bytes += sizeof part + part.checksum.size();
  for (const metadata::CipherRun& run : record.cipher) bytes += sizeof run + run.wrapped_key.size();
  return bytes + record.attributes.acl.size() + record.attributes.encryption.kms_context.size();
}

/// The part of a page's size that a body takes. A replica keeps an inline body in memory until its commit, however it
/// arrives.
std::uint64_t page_bytes_of(const Object& record, bool knows_delivery) {
  const std::uint64_t bytes = record.stored_bytes();
  return is_embeddable(record) && (!knows_delivery || bytes <= metadata::kInlineBytesMax) ? bytes : 0;
}

/// Collects the bodies of one page, and counts its bytes. If the caller knows batches, all but tiny bodies are
/// optional. A page with too many of those omits them all: the caller is behind, and fetches them on several
/// connections.
class PageBodies {
 public:
  PageBodies(const Services& services, const Caller& caller, BucketId bucket, bool knows_delivery)
      : services_(services), site_(caller.membership.self), bucket_(bucket), knows_delivery_(knows_delivery) {}

  /// For the item with this index in the page.
  FedBody add(std::size_t index, std::string_view key, const Object& record, const BodyToken& token, bool embed) {
    FedBody body = refer_to_body(site_, key, record, token);
    if (embed && is_embeddable(record) && !(knows_delivery_ && body.delivery == Delivery::delta)) {
      indexes_.push_back(index);
      locations_.push_back({.size_bytes = record.stored_bytes(), .slices = record.slices});
      bytes_ += page_bytes_of(record, knows_delivery_);
      if (is_optional(locations_.back())) optional_bytes_ += record.stored_bytes();
    }
    return body;
  }
  void count(std::size_t bytes) { bytes_ += kRowBytes + bytes; }
  bool is_full() const { return bytes_ >= kPageBytes; }
  /// How many more rows would fill the page, if they resemble the first `rows`.
  std::uint32_t rows_left(std::size_t rows) const {
    if (is_full() || rows >= metadata::kPageRowsMax) return 0;
    return std::min<std::size_t>((kPageBytes - bytes_) * rows / bytes_ + 1, metadata::kPageRowsMax - rows);
  }

  template <class Item>
  boost::asio::awaitable<void> embed(std::vector<Item>& items) {
    if (optional_bytes_ > kOptionalBodiesBytesMax) omit_optional();
    auto bodies = co_await read_small_bodies(services_, bucket_, std::move(locations_));
    for (std::size_t i = 0; i < bodies.size(); ++i) items[indexes_[i]].body.bytes = std::move(bodies[i]);
  }

 private:
  bool is_optional(const Object& location) const { return knows_delivery_ && location.size_bytes > kTinyBodyBytesMax; }

  void omit_optional() {
    std::vector<std::size_t> kept;
    for (std::size_t i = 0; i < indexes_.size(); ++i) {
      if (!is_optional(locations_[i])) kept.push_back(indexes_[i]);
    }
    indexes_ = std::move(kept);
    std::erase_if(locations_, [this](const Object& location) { return is_optional(location); });
  }

  const Services& services_;
  const Uuid site_;
  const BucketId bucket_;
  const bool knows_delivery_;
  std::vector<std::size_t> indexes_;
  std::vector<Object> locations_;
  std::size_t bytes_ = 0, optional_bytes_ = 0;
};

Task<metadata::SyncStart> begin_sync(const Services& services, const Caller& caller, const BeginSync& request) {
  CO_TRY_LET(const BoundBucket opened, co_await open_bucket(services, caller, request.bucket));
  const BucketId id = opened.binding.bucket;
  metadata::ChangeConsumers restart{.bucket = id};
  restart.consumers.push_back({.action = metadata::ConsumerChange::Action::restart,
                               .name = consumer_of(caller),
                               .scan = true,
                               .holds_bytes = true});
  CO_TRY(co_await services.metadata.execute(std::move(restart)));
  CO_TRY_LET(metadata::Bucket named, co_await services.metadata.find_bucket(request.bucket.name));
  // The head may be beyond the cursor by now, which only keeps more.
  CO_TRY_LET(BoundBucket bucket, co_await read_served(services, caller, request.bucket, id));
  co_return metadata::SyncStart{.uuid = bucket.binding.uuid,
                                .terms = std::move(bucket.binding.terms),
                                .position = bucket.head,
                                .total_bytes = bucket.total_bytes,
                                .location = std::move(named.location)};
}

Error must_sync(const Caller& caller, const BucketRef& bucket) {
  return error(Errc::consumer_lost, fmt::format("site {} no longer has the changes of the bucket {} that site {} needs",
                                                caller.membership.own().name, bucket.name, caller.peer.name));
}

/// A diverged caller must not be sent into a resync, which would replace its changes.
Task<> check_caller_position(const Services& services, const Caller& caller, const ReadLog& request, BucketId bucket) {
  using Kind = metadata::LocatedPosition::Kind;
  CO_TRY_LET(const bool kept, co_await keeps_changes_after(services, caller, bucket, request.after.sequence));
  if (kept) co_return Unit{};
  const metadata::LocatePosition query{.bucket = bucket, .position = request.after};
  CO_TRY_LET(const metadata::LocatedPosition located, co_await services.metadata.read(query));
  if (located.kind == Kind::in_log || located.kind == Kind::trimmed) co_return must_sync(caller, request.bucket);
  co_return error(Errc::site_diverged,
                  fmt::format("the sites {} and {} have different histories of the bucket {}",
                              caller.membership.own().name, caller.peer.name, request.bucket.name));
}

/// Polls the head, so the writer's path does nothing for a waiting peer.
Task<BoundBucket> await_changes(const Services& services, const Caller& caller, const ReadLog& request,
                                BoundBucket bucket) {
  const std::uint64_t after = request.after.sequence;
  const bool must_not_wait = bucket.head.sequence < after || bucket.head.sequence - after >= kBatchChanges ||
                             (request.through && bucket.head.sequence >= *request.through);
  if (must_not_wait || request.wait_ms == 0) co_return bucket;
  const auto deadline = std::chrono::steady_clock::now() + std::min(milliseconds(request.wait_ms), kWaitMax);
  for (milliseconds pause = kPollMin; true; pause = std::min(2 * pause, kPollMax)) {
    const auto wake_at = std::min(deadline, std::chrono::steady_clock::now() + pause);
    co_await async_sleep_until(wake_at);
    if (services.peers.stopped()) co_return Errc::cancelled;
    CO_TRY_LET(bucket, co_await read_served(services, caller, request.bucket, bucket.binding.bucket));
    if (bucket.head != request.after || wake_at == deadline) co_return bucket;
  }
}

bool creates_bytes(const Change& change) {
  return change.record && (change.kind == Change::Kind::put || change.kind == Change::Kind::upload_completed);
}

/// The replica has the bytes under the old key. A small body costs less to send than to look up.
bool is_large_rename(const std::vector<Change>& changes) {
  return changes.size() == 2 && changes[0].kind == Change::Kind::put &&
         changes[0].size_bytes > metadata::kInlineBytesMax && changes[0].key != changes[1].key &&
         (changes[1].kind == Change::Kind::version_removed || changes[1].kind == Change::Kind::marker_added);
}

/// Completes the last command of `page`.
void finish_command(const ReadLog& request, BucketId bucket, LogPage& page, PageBodies& bodies) {
  FedCommand& command = page.commands.back();
  const bool embed = !request.without_bodies && (request.sync || !is_large_rename(command.changes));
  for (Change& change : command.changes) {
    bodies.count(change.key.size() + change.value.size() + (change.record ? record_bytes(*change.record) : 0));
    if (creates_bytes(change) && !metadata::is_beyond_scan(change, request.sync)) {
      const BodyToken token{.bucket = bucket, .position = change.position};
      command.body = bodies.add(page.commands.size() - 1, change.key, *change.record, token, embed);
    }
    if (change.record) strip_location(*change.record);
  }
}

Task<LogPage> read_log(const Services& services, const Caller& caller, const ReadLog& request) {
  CO_TRY_LET(BoundBucket bucket, co_await open_bucket(services, caller, request.bucket));
  const BucketId id = bucket.binding.bucket;
  CO_TRY(co_await check_caller_position(services, caller, request, id));
  CO_TRY_LET(bucket, co_await await_changes(services, caller, request, std::move(bucket)));
  LogPage page{.head = bucket.head};
  if (bucket.head == request.after) co_return page;

  CO_TRY(co_await caller.memory->reserve(kPageBytes));
  PageBodies bodies(services, caller, id, request.knows_delivery);
  metadata::ReadCommands query{.bucket = id, .after = request.after, .through = request.through, .limit = kFirstRows};
  while (query.limit > 0) {
    CO_TRY_LET(metadata::ChangePage read, co_await services.metadata.read(query));
    page.head = read.head;
    for (auto first = read.changes.begin(); first != read.changes.end() && !bodies.is_full();) {
      const auto last = std::find_if(first, read.changes.end(),
                                     [&first](const Change& change) { return change.command != first->command; });
      page.commands.emplace_back().changes.assign(std::make_move_iterator(first), std::make_move_iterator(last));
      finish_command(request, id, page, bodies);
      query.after = page.commands.back().changes.back().position;
      first = last;
    }
    const std::uint64_t end = std::min(read.head.sequence, request.through.value_or(UINT64_MAX));
    if (read.changes.empty() || query.after.sequence >= end) break;
    query.limit = bodies.rows_left(query.after.sequence - request.after.sequence);
  }
  co_await bodies.embed(page.commands);
  CO_TRY_LET(page.identity_mark, co_await identity_mark(services));
  co_return page;
}

Task<metadata::SettingsPage> read_settings(const Services& services, const Caller& caller,
                                           const ReadSettings& request) {
  CO_TRY_LET(const BoundBucket bucket, co_await open_bucket(services, caller, request.bucket));
  CO_TRY(co_await caller.memory->reserve(kPageBytes));
  metadata::ScanSettings query{.bucket = bucket.binding.bucket, .after = request.after};
  co_return co_await services.metadata.read(std::move(query));
}

/// A page has one snapshot, so a first scan only estimates its length.
Task<metadata::ScanPage> scan_page(const Services& services, const ReadVersions& request, BucketId bucket) {
  metadata::ScanBucket query{.bucket = bucket, .after = request.after, .limit = kFirstRows};
  CO_TRY_LET(metadata::ScanPage page, co_await services.metadata.read(query));
  std::uint64_t page_bytes = 1, object_bytes = 1;
  for (const metadata::KeyedVersion& version : page.versions.rows) {
    page_bytes += kRowBytes + (request.tokens_only ? 0 : page_bytes_of(version.object, request.knows_delivery));
    object_bytes += version.object.size_bytes;
  }
  query.limit = std::min<std::uint64_t>({kPageBytes * kFirstRows / page_bytes,
                                         kVersionsPageObjectBytes * kFirstRows / object_bytes, metadata::kPageRowsMax});
  if (!page.versions.truncated || query.limit <= kFirstRows) co_return page;
  co_return co_await services.metadata.read(query);
}

Task<VersionsPage> read_versions(const Services& services, const Caller& caller, const ReadVersions& request) {
  CO_TRY_LET(const BoundBucket bucket, co_await open_bucket(services, caller, request.bucket));
  const BucketId id = bucket.binding.bucket;
  CO_TRY(co_await caller.memory->reserve(kPageBytes));
  CO_TRY_LET(metadata::ScanPage scan, co_await scan_page(services, request, id));

  VersionsPage page{.truncated = scan.versions.truncated, .position = scan.position};
  page.versions.reserve(scan.versions.rows.size());
  PageBodies bodies(services, caller, id, request.knows_delivery);
  std::uint64_t object_bytes = 0;
  for (metadata::KeyedVersion& version : scan.versions.rows) {
    if (bodies.is_full() || object_bytes > kVersionsPageObjectBytes) {
      page.truncated = true;
      break;
    }
    Object& record = version.object;
    FedBody body;
    if (!record.delete_marker) {
      const BodyToken token{id, scan.position, version.key, record.version, record.order};
      body = bodies.add(page.versions.size(), version.key, record, token, !request.tokens_only);
    }
    bodies.count(2 * version.key.size() + record_bytes(record));
    object_bytes += record.size_bytes;
    strip_location(record);
    page.versions.push_back({std::move(version), std::move(body)});
  }
  // The replica ends its scan after a page that is not truncated.
  CO_TRY(FIRN_INVARIANT(page.truncated ||
                        (!scan.versions.truncated && page.versions.size() == scan.versions.rows.size())));
  co_await bodies.embed(page.versions);
  CO_TRY_LET(page.identity_mark, co_await identity_mark(services));
  co_return page;
}

}  // namespace

Task<BoundBucket> open_bucket(const Services& services, const Caller& caller, const BucketRef& bucket) {
  if (!caller.peer.takes(bucket.name)) {
    co_return error(Errc::access_denied,
                    fmt::format("site {} may not read the bucket {}", caller.peer.name, bucket.name));
  }
  const auto named = co_await services.metadata.find_bucket(bucket.name);
  if (named.code() == Errc::no_such_bucket) co_return no_such_bucket(caller, bucket);
  if (!named) co_return named.error();
  co_return co_await read_served(services, caller, bucket, named->id);
}

Task<bool> keeps_changes_after(const Services& services, const Caller& caller, BucketId bucket,
                               std::uint64_t sequence) {
  CO_TRY_LET(const auto status, co_await metadata::find_consumer(services.metadata, bucket, consumer_of(caller)));
  if (!status) co_return false;
  const metadata::Consumer& consumer = status->consumer;
  co_return consumer.holds_bytes && !consumer.lost && consumer.cursor.sequence <= sequence;
}

void serve_feed(Calls& calls, const Services& services) {
  calls.serve<BeginSync>(services, begin_sync);
  calls.serve<ReadLog>(services, read_log);
  calls.serve<ReadSettings>(services, read_settings);
  calls.serve<ReadVersions>(services, read_versions);
  calls.serve<ReadBucketKey>(services, read_bucket_key);
  calls.serve<ReadBodies>(services, read_bodies);
  calls.serve<ReadDelta>(services, read_delta);
  calls.streams[ReadBytes::kCall] = [&services](const Caller& caller, std::string_view request) {
    return read_bytes(services, caller, request);
  };
}

}  // namespace firn::replication
