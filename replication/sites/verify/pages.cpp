#include "verify/pages.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "feed/served_bucket.h"
#include "firn/metadata/checksum.h"
#include "firn/objects/store.h"
#include "firn/objects/uncached_read.h"
#include "firn/replication/peers.h"

namespace firn::replication {
namespace {

using metadata::Change;

/// Each page reads all changes that the replica is behind.
constexpr std::uint64_t kLagChangesMax = 100'000;
constexpr std::size_t kChangesBytesMax = 32 << 20;

Task<VerifiedPage> read_rows(metadata::Client& client, BucketId bucket, const PageStart& start) {
  if (!start.settings_done) {
    metadata::ScanSettings query{.bucket = bucket, .after = start.settings_after};
    CO_TRY_LET(metadata::SettingsPage page, co_await client.read(std::move(query)));
    co_return VerifiedPage{
        .position = page.position, .settings = std::move(page.rows), .truncated = page.next.has_value()};
  }
  metadata::ScanBucket query{.bucket = bucket, .after = start.after};
  CO_TRY_LET(metadata::ScanPage page, co_await client.read(std::move(query)));
  for (metadata::KeyedVersion& version : page.versions.rows) strip_location(version.object);
  co_return VerifiedPage{
      .position = page.position, .versions = std::move(page.versions.rows), .truncated = page.versions.truncated};
}

bool is_before(const PageStart& start, const std::string& key) { return start.after && key < start.after->key; }
bool is_behind(const VerifiedPage& page, const std::string& key) {
  return page.truncated && key > page.versions.back().key;
}

Task<> add_holes(metadata::Client& client, BucketId bucket, const PageStart& start, VerifiedPage& page) {
  metadata::ListHoles query{.bucket = bucket};
  // The page may begin within a key, so the list begins before it.
  if (start.after) query.start_after = start.after->key.substr(0, start.after->key.size() - 1);
  while (true) {
    CO_TRY_LET(const auto holes, co_await client.read(query));
    for (const metadata::Hole& hole : holes.rows) {
      if (is_behind(page, hole.key)) co_return Unit{};
      if (!is_before(start, hole.key)) page.holes.push_back(hole);
    }
    if (!holes.truncated) co_return Unit{};
    query.start_after = holes.rows.back().key;
  }
}

bool affects(const Change& change, const PageStart& start, const VerifiedPage& page) {
  if (!start.settings_done) return metadata::settings_cursor(change).has_value();
  return change.kind <= Change::Kind::legal_hold_changed && !is_before(start, change.key) &&
         !is_behind(page, change.key);
}

Task<> add_changes(metadata::Client& client, const metadata::Binding& binding, const ReadVerifiedPage& request,
                   VerifiedPage& page) {
  const std::uint64_t since = request.since->sequence, through = page.position.sequence;
  if (since > through && binding.role != metadata::Binding::Role::writer) {
    co_return client_error(Errc::site_conflict, "the bucket has another writer now");
  }
  if (since >= through) co_return *request.since == page.position ? Result<>() : Errc::site_diverged;
  const Error too_many = client_error(
      Errc::site_conflict, fmt::format("the replica is {} changes behind: verify it again later", through - since));
  if (through - since > kLagChangesMax) co_return too_many;

  metadata::ReadCommands query{
      .bucket = binding.bucket, .after = *request.since, .through = through, .needs_bytes = false};
  for (std::size_t bytes = 0; query.after.sequence < through;) {
    CO_TRY_LET(metadata::ChangePage read, co_await client.read(query));
    if (read.changes.empty()) co_return Errc::consumer_lost;
    query.after = read.changes.back().position;
    for (Change& change : read.changes) {
      if (!affects(change, request.start, page)) continue;
      if (change.record) strip_location(*change.record);
      if (request.start.settings_done && !change.record && change.kind != Change::Kind::version_removed) {
        co_return Errc::consumer_lost;
      }
      bytes += encode_call(change).size();
      page.changes.push_back(std::move(change));
    }
    if (bytes > kChangesBytesMax) co_return too_many;
  }
  co_return Unit{};
}

/// Errc::no_such_version if the site has another version under that id, or none.
Task<std::string> hash_range(const Services& services, BucketId bucket, const VersionRange& range) {
  metadata::FindVersion query{.bucket = bucket, .key = range.key, .version = range.version, .with_inline_bodies = true};
  CO_TRY_LET(const metadata::FoundObject found, co_await services.metadata.read(std::move(query)));
  const metadata::Object& record = found.object;
  const std::uint64_t stored_bytes = record.stored_bytes();
  if (record.modified_ms != range.modified_ms || record.etag != range.etag || range.offset > stored_bytes ||
      range.length > stored_bytes - range.offset) {
    co_return Errc::no_such_version;
  }
  CO_TRY_LET(const auto reader, objects::read_uncached(services.store, found, ByteRange{range.offset, range.length}));
  metadata::RunningChecksum hash(metadata::ChecksumAlgorithm::xxhash128);
  while (!services.peers.stopped()) {
    CO_TRY_LET(const ByteView run, co_await reader->next());
    if (run.empty()) co_return hash.finish();
    hash.update(run);
  }
  co_return Errc::cancelled;
}

}  // namespace

Task<VerifiedPage> serve(const Services& services, const Caller& caller, const ReadVerifiedPage& request) {
  CO_TRY_LET(const metadata::BoundBucket bucket, co_await open_bucket(services, caller, request.bucket));
  const metadata::Binding& binding = bucket.binding;
  if (caller.memory != nullptr) CO_TRY(co_await caller.memory->reserve(metadata::kPageBytesMax));
  CO_TRY_LET(VerifiedPage page, co_await read_rows(services.metadata, binding.bucket, request.start));
  if (request.since) CO_TRY(co_await add_changes(services.metadata, binding, request, page));
  if (request.start.settings_done) CO_TRY(co_await add_holes(services.metadata, binding.bucket, request.start, page));
  co_return page;
}

Task<RangeHashes> serve(const Services& services, const Caller& caller, const HashRanges& request) {
  std::uint64_t bytes = 0;
  for (const VersionRange& range : request.ranges) bytes += std::min(range.length, kHashedBytesMax + 1);
  if (request.ranges.size() > kHashedRangesMax || bytes > kHashedBytesMax) {
    co_return client_error(Errc::invalid_argument, "too many bytes to hash");
  }
  CO_TRY_LET(const metadata::BoundBucket bucket, co_await open_bucket(services, caller, request.bucket));
  RangeHashes response;
  for (const VersionRange& range : request.ranges) {
    const auto hash = co_await hash_range(services, bucket.binding.bucket, range);
    if (hash) {
      response.hashes.push_back({RangeHash::State::hashed, *hash});
    } else if (hash.code() == Errc::no_such_version) {
      response.hashes.push_back({RangeHash::State::absent, {}});
    } else if (hash.code() == Errc::corrupt || hash.code() == Errc::not_found) {
      response.hashes.push_back({RangeHash::State::unreadable, hash.error().detail});
    } else {
      co_return client_error(hash.error().code,
                             fmt::format("site {} cannot read {} now: {} {}", caller.membership.own().name, range.key,
                                         to_string(hash.error().code), hash.error().detail));
    }
  }
  co_return response;
}

void serve_verification(Calls& calls, const Services& services) {
  calls.serve<ReadVerifiedPage>(services, serve);
  calls.serve<HashRanges>(services, serve);
}

}  // namespace firn::replication
