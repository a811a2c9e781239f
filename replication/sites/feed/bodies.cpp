#include "feed/bodies.h"

#include <fmt/format.h>

#include <algorithm>
#include <atomic>
#include <functional>
#include <utility>

#include "feed/delta.h"
#include "feed/served_bucket.h"
#include "firn/base/digest.h"
#include "firn/base/gather.h"
#include "firn/base/log.h"
#include "firn/base/transfer_window.h"
#include "firn/metadata/ciphertext.h"
#include "firn/objects/store.h"

namespace firn::replication {
namespace {

using metadata::FoundObject;
using metadata::Object;
using metadata::Slice;

constexpr std::size_t kConcurrentReadsMax = 16;
constexpr std::size_t kContentIdBytes = 16;
/// A smaller metadata file is not worth the round trip of a delta.
constexpr std::uint64_t kDeltaBodyBytesMin = 64 << 10;

bool is_inline(const Slice& slice) { return slice.is_inline(); }

/// Only where ids are never reused: those of inline bodies repeat after a restore.
std::string content_id_of(const Uuid& site, const Object& record) {
  if (record.size_bytes == 0 || std::ranges::any_of(record.slices, is_inline)) return {};
  std::string location = to_string(site);
  if (record.is_remote()) {
    codec::write(location, 2, record.tiered->slices);
  } else {
    codec::write(location, 1, record.slices);
  }
  return sha256(as_bytes(location)).substr(0, kContentIdBytes);
}

/// Each commit of an Iceberg table writes a metadata file that repeats most of the previous one.
Delivery delivery_of(std::string_view key, const Object& record) {
  const bool is_table_metadata = key.ends_with(".metadata.json") && !key.ends_with(".gz.metadata.json");
  const std::uint64_t bytes = record.stored_bytes();
  if (is_table_metadata && !record.is_remote() && bytes > kDeltaBodyBytesMin && bytes <= kDeltaBodyBytesMax) {
    return Delivery::delta;
  }
  return is_embeddable(record) ? Delivery::batch : Delivery::stream;
}

Task<std::string> read_to_end(objects::ObjectReader& reader) {
  const std::uint64_t length = reader.length_bytes();
  std::string bytes;
  bytes.reserve(length);
  while (bytes.size() < length) {
    CO_TRY_LET(const ByteView run, co_await reader.next());
    if (run.empty()) co_return error(Errc::internal, "a body ended early");
    bytes += as_text(run);
  }
  co_return bytes;
}

/// The work of `read_small_bodies`, which its readers share.
struct SmallBodies {
  const Services& services;
  BucketId bucket;
  std::vector<FoundObject> found;
  bool all_held = false;  ///< Otherwise each of `found` still needs its FindHeldBytes.
  std::vector<std::optional<std::string>> bytes;
  std::atomic<std::size_t> next = 0;
};

/// One query for all records.
Task<> find_all_held(SmallBodies& bodies) {
  metadata::FindHeldBytes query{.bucket = bodies.bucket};
  for (const FoundObject& each : bodies.found) {
    query.record.slices.insert(query.record.slices.end(), each.object.slices.begin(), each.object.slices.end());
  }
  CO_TRY_LET(FoundObject all, co_await bodies.services.metadata.read(std::move(query)));
  std::size_t next_inline = 0;
  for (FoundObject& each : bodies.found) {
    each.next_freed = all.next_freed;
    for (const Slice& slice : each.object.slices) {
      if (slice.is_inline()) each.inline_bodies.push_back(std::move(all.inline_bodies.at(next_inline++)));
    }
  }
  co_return Unit{};
}

Task<std::string> read_small_body(SmallBodies& bodies, FoundObject found) {
  if (!bodies.all_held) {
    metadata::FindHeldBytes query{.bucket = bodies.bucket, .record = std::move(found.object)};
    CO_TRY_LET(found, co_await bodies.services.metadata.read(std::move(query)));
  }
  const ByteRange whole{.length = found.object.stored_bytes()};
  CO_TRY_LET(const auto reader, bodies.services.store.read_stored(found, whole));
  co_return co_await read_to_end(*reader);
}

Task<> read_remaining(SmallBodies& bodies) {
  for (std::size_t i = bodies.next++; i < bodies.found.size(); i = bodies.next++) {
    auto bytes = co_await read_small_body(bodies, std::move(bodies.found[i]));
    if (bytes) bodies.bytes[i] = *std::move(bytes);
  }
  co_return Unit{};
}

/// Drops the slices outside `range`, and moves `range` accordingly. A large version has thousands.
Object narrowed(const Object& record, ByteRange& range) {
  if (record.is_remote()) return metadata::stored_form(record);
  Object part;
  std::uint64_t begin = 0, skipped = 0;
  for (const Slice& slice : record.slices) {
    if (begin + slice.length <= range.offset) {
      skipped += slice.length;
    } else if (begin < range.end()) {
      part.slices.push_back(slice);
      part.size_bytes += slice.length;
    }
    begin += slice.length;
  }
  range.offset -= skipped;
  return part;
}

Error stale_token() { return error(Errc::source_changed, "the token is stale"); }

/// Finds the bytes of one token.
class BodyLookup {
 public:
  BodyLookup(const Services& services, const Caller& caller, BodyToken token, ByteRange range)
      : services_(services), caller_(caller), token_(std::move(token)), range_(range) {}

  /// Errc::not_found if the bytes are lost.
  Task<std::unique_ptr<objects::ObjectReader>> open() {
    const bool is_logged = token_.key.empty();
    if (is_logged) {
      CO_TRY_LET(const Object record, co_await find_logged());
      auto reader = co_await open_held(record);
      if (reader.code() != Errc::source_changed) co_return reader;
    }
    metadata::FindVersion query{
        .bucket = token_.bucket, .key = token_.key, .version = token_.version, .with_inline_bodies = true};
    const auto found = co_await services_.metadata.read(std::move(query));
    if (found && found->object.order == token_.order) {
      CO_TRY(check_range(found->object));
      co_return services_.store.read_stored(*found, range_);
    }
    if (!found && found.code() != Errc::no_such_version) co_return found.error();

    std::optional<Object> replaced;
    if (!is_logged) {
      metadata::FindReplacedBytes held{
          .bucket = token_.bucket, .key = token_.key, .version = token_.version, .after = token_.position.sequence};
      CO_TRY_LET(replaced, co_await services_.metadata.read(std::move(held)));
    }
    // Checked last: after a gap in the held bytes, `replaced` could be a later null version.
    const std::uint64_t after = token_.position.sequence - (is_logged ? 1 : 0);
    CO_TRY_LET(const bool kept, co_await keeps_changes_after(services_, caller_, token_.bucket, after));
    if (!kept) co_return stale_token();
    if (!replaced) co_return error(Errc::not_found, "its bytes are gone");
    co_return co_await open_held(*replaced);
  }

  std::string name() const { return fmt::format("{} (version {})", token_.key, to_string(token_.version)); }

 private:
  /// Also completes the token.
  Task<Object> find_logged() {
    const metadata::ReadChanges query{.bucket = token_.bucket, .after = token_.position.sequence - 1, .limit = 1};
    auto page = co_await services_.metadata.read(query);
    if (page.code() == Errc::consumer_lost) co_return stale_token();
    if (!page) co_return page.error();
    if (page->changes.empty()) co_return stale_token();
    metadata::Change& change = page->changes.front();
    if (change.position != token_.position || !change.record) co_return stale_token();
    token_.key = change.key;
    token_.version = change.version;
    token_.order = change.record->order;
    co_return *std::move(change.record);
  }

  Result<> check_range(const Object& record) const {
    if (is_hole(record)) return error(Errc::not_found, "it was skipped");
    const std::uint64_t stored_bytes = record.stored_bytes();
    if (range_.offset > stored_bytes || range_.length > stored_bytes - range_.offset) {
      return error(Errc::invalid_range, "the range exceeds the version");
    }
    return {};
  }

  Task<std::unique_ptr<objects::ObjectReader>> open_held(const Object& record) {
    CO_TRY(check_range(record));
    ByteRange range = range_;
    metadata::FindHeldBytes query{.bucket = token_.bucket, .record = narrowed(record, range)};
    CO_TRY_LET(const FoundObject found, co_await services_.metadata.read(std::move(query)));
    co_return services_.store.read_stored(found, range);
  }

  const Services& services_;
  const Caller& caller_;
  BodyToken token_;
  const ByteRange range_;
};

/// Names the version, and tells lost bytes from an outage.
Error read_failure(const Error& cause, std::string_view subject) {
  const bool lost = cause.code == Errc::corrupt || cause.code == Errc::not_found;
  return error(lost ? Errc::unreadable_source : cause.code,
               fmt::format("{}: {} {}", subject, to_string(cause.code), cause.detail));
}

class FedReader final : public objects::ObjectReader {
 public:
  FedReader(std::unique_ptr<objects::ObjectReader> reader, std::string subject)
      : reader_(std::move(reader)), subject_(std::move(subject)) {}

  std::uint64_t length_bytes() const override { return reader_->length_bytes(); }
  Task<> prepare() override {
    const auto prepared = co_await reader_->prepare();
    if (!prepared) co_return read_failure(prepared.error(), subject_);
    co_return Unit{};
  }
  Task<ByteView> next() override {
    const auto run = co_await reader_->next();
    if (run) co_return *run;
    // The peer receives only the code.
    Error failure = read_failure(run.error(), subject_);
    log::warn("{}", failure.detail);
    co_return failure;
  }

 private:
  std::unique_ptr<objects::ObjectReader> reader_;
  const std::string subject_;
};

Task<std::string> read_body(const Services& services, const Caller& caller, BucketId bucket, const BodyRequest& body) {
  BodyToken token;
  if (!decode_call(body.token, token)) co_return error(Errc::bad_request, "malformed call");
  if (token.bucket != bucket) co_return stale_token();
  BodyLookup lookup(services, caller, std::move(token), {.length = body.length});
  const auto reader = co_await lookup.open();
  if (!reader) co_return read_failure(reader.error(), lookup.name());
  auto bytes = co_await read_to_end(**reader);
  if (!bytes) co_return read_failure(bytes.error(), lookup.name());
  co_return bytes;
}

Task<> read_batched(const Services& services, const Caller& caller, BucketId bucket, const BodyRequest& body,
                    BatchedBody& into) {
  auto bytes = co_await read_body(services, caller, bucket, body);
  if (bytes) into.bytes = *std::move(bytes);
  co_return Unit{};
}

}  // namespace

FedBody refer_to_body(const Uuid& site, std::string_view key, const Object& record, const BodyToken& token) {
  if (is_hole(record)) return {};
  return {.token = encode_call(token), .content_id = content_id_of(site, record), .delivery = delivery_of(key, record)};
}

boost::asio::awaitable<std::vector<std::optional<std::string>>> read_small_bodies(const Services& services,
                                                                                  BucketId bucket,
                                                                                  std::vector<Object> records) {
  SmallBodies bodies{.services = services, .bucket = bucket};
  bodies.bytes.resize(records.size());
  if (records.empty()) co_return std::move(bodies.bytes);
  std::size_t on_drives = 0;
  bodies.found.reserve(records.size());
  for (Object& record : records) {
    if (!std::ranges::all_of(record.slices, is_inline)) ++on_drives;
    bodies.found.push_back({.object = std::move(record)});
  }
  const auto held = co_await find_all_held(bodies);
  bodies.all_held = held.has_value();
  if (on_drives <= 1) {
    (void)co_await read_remaining(bodies);
  } else {
    std::vector<Task<>> readers;
    while (readers.size() < std::min(on_drives, kConcurrentReadsMax)) readers.push_back(read_remaining(bodies));
    co_await gather(services.runtime, std::move(readers));
  }
  co_return std::move(bodies.bytes);
}

Task<std::unique_ptr<objects::ObjectReader>> read_bytes(const Services& services, const Caller& caller,
                                                        std::string_view bytes) {
  ReadBytes request;
  BodyToken token;
  if (!decode_call(bytes, request) || !decode_call(request.token, token)) {
    co_return error(Errc::bad_request, "malformed call");
  }
  CO_TRY_LET(const metadata::BoundBucket bucket, co_await open_bucket(services, caller, request.bucket));
  if (token.bucket != bucket.binding.bucket) co_return stale_token();

  BodyLookup lookup(services, caller, std::move(token), {.offset = request.offset, .length = request.length});
  auto opened = co_await lookup.open();
  std::string subject =
      fmt::format("site {} cannot read {}/{}", caller.membership.own().name, request.bucket.name, lookup.name());
  if (!opened) co_return read_failure(opened.error(), subject);
  auto reader = std::make_unique<FedReader>(*std::move(opened), std::move(subject));
  if (request.length > 0) CO_TRY(co_await reader->prepare());
  co_return std::unique_ptr<objects::ObjectReader>(std::move(reader));
}

Task<BodyBatch> read_bodies(const Services& services, const Caller& caller, const ReadBodies& request) {
  std::uint64_t total_bytes = 0;
  for (const BodyRequest& body : request.bodies) total_bytes += std::min(body.length, kBatchBytesMax + 1);
  if (request.bodies.size() > kBatchBodiesMax || total_bytes > kBatchBytesMax) {
    co_return error(Errc::bad_request, "the batch is too large");
  }
  CO_TRY_LET(const metadata::BoundBucket bucket, co_await open_bucket(services, caller, request.bucket));
  CO_TRY(co_await caller.memory->reserve(total_bytes));
  BodyBatch batch;
  batch.bodies.resize(request.bodies.size());
  Budget readers(kConcurrentReadsMax);
  const auto cost = [](std::size_t) { return 1; };
  const auto read = [&](std::size_t i) {
    return read_batched(services, caller, bucket.binding.bucket, request.bodies[i], batch.bodies[i]);
  };
  CO_TRY(co_await run_in_window(readers, request.bodies.size(), cost, read));
  co_return batch;
}

Task<BodyDelta> read_delta(const Services& services, const Caller& caller, const ReadDelta& request) {
  const std::uint64_t length = request.body.length;
  if (length > kDeltaBodyBytesMax) co_return error(Errc::bad_request, "the body is too large for a delta");
  CO_TRY_LET(const metadata::BoundBucket bucket, co_await open_bucket(services, caller, request.bucket));
  CO_TRY(co_await caller.memory->reserve(delta_memory_bytes(length)));
  CO_TRY_LET(const std::string body, co_await read_body(services, caller, bucket.binding.bucket, request.body));
  const std::string base = co_await read_delta_base(services, bucket.binding.bucket, request.base, length);
  const std::function<Result<BodyDelta>()> work = [&] { return encode_delta(body, base); };
  co_return co_await run_blocking(services.runtime, work);
}

boost::asio::awaitable<std::string> read_delta_base(const Services& services, BucketId bucket,
                                                    const std::optional<VersionName>& base, std::uint64_t body_bytes) {
  if (!base) co_return std::string();
  const auto found = co_await services.store.find_version(bucket, base->key, base->version, true);
  if (!found || found->object.modified_ms != base->modified_ms || found->object.slices.empty() ||
      found->object.stored_bytes() > kBaseBytesPerBodyByte * body_bytes) {
    co_return std::string();
  }
  const auto reader = services.store.read_stored(*found, {.length = found->object.stored_bytes()});
  if (!reader) co_return std::string();
  auto bytes = co_await read_to_end(**reader);
  co_return bytes ? *std::move(bytes) : std::string();
}

}  // namespace firn::replication
