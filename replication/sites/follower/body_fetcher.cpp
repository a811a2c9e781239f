#include "follower/body_fetcher.h"

#include <algorithm>
#include <boost/asio/post.hpp>
#include <boost/asio/use_awaitable.hpp>
#include <cstring>
#include <set>
#include <utility>
#include <vector>

#include "feed/bucket_keys.h"
#include "feed/delta.h"
#include "firn/base/digest.h"
#include "firn/base/try.h"
#include "firn/objects/store.h"
#include "firn/objects/text_body.h"
#include "firn/replication/peers.h"
#include "follower/buffered_calls.h"
#include "follower/local_bytes.h"

namespace firn::replication::follower {
namespace {

namespace asio = boost::asio;

constexpr std::uint64_t kMiB = 1 << 20;
/// Staged pieces outlive a restart and an upgrade, so the division into pieces must not change.
constexpr std::uint64_t kPieceBytesMin = 16 * kMiB;
constexpr std::uint64_t kPiecesMax = 2'000;

/// One transfer. Number 0 is a whole version.
struct Piece {
  std::uint32_t number = 0;
  ByteRange range;
};

/// The last piece also takes the remainder.
std::vector<Piece> pieces_of(std::uint64_t size_bytes) {
  const std::uint64_t piece_bytes = std::max(kPieceBytesMin, (size_bytes / kPiecesMax / kMiB + 1) * kMiB);
  std::vector<Piece> pieces(size_bytes / piece_bytes);
  for (std::uint32_t i = 0; i < pieces.size(); ++i) pieces[i] = {i + 1, {i * piece_bytes, piece_bytes}};
  pieces.back().range.length += size_bytes % piece_bytes;
  return pieces;
}

std::string identity_of(const VersionName& name, std::uint64_t size_bytes, const std::string& digest) {
  return metadata::wire::encode(name) + ' ' + std::to_string(size_bytes) + ' ' + digest;
}

/// Counts the bytes of a stream, and ends it when its pipeline is aborted.
class WatchedSource final : public objects::BodySource {
 public:
  WatchedSource(objects::BodySource& stream, const Pipeline& pipeline) : stream_(stream), pipeline_(pipeline) {}
  std::uint64_t length_bytes() const override { return stream_.length_bytes(); }
  Task<> await_first_bytes() override { return stream_.await_first_bytes(); }
  Task<std::size_t> read(MutableBytes into) override {
    if (pipeline_.aborted()) co_return Errc::cancelled;
    CO_TRY_LET(const std::size_t count, co_await stream_.read(into));
    pipeline_.resources.received_bytes.add(count);
    co_return count;
  }

 private:
  objects::BodySource& stream_;
  const Pipeline& pipeline_;
};

bool comes_as_delta(const Wanted& wanted) {
  return !wanted.fed.bytes && wanted.fed.delivery == Delivery::delta && wanted.size_bytes <= kDeltaBodyBytesMax;
}

bool comes_in_batch(const Wanted& wanted) {
  return !wanted.fed.bytes && wanted.fed.delivery == Delivery::batch && wanted.size_bytes <= kBatchBytesMax;
}

/// On any io thread.
Task<objects::StagedBody> stage(const Pipeline& pipeline, const Wanted& wanted, ByteRange range) {
  const Services& services = pipeline.resources.services;
  if (wanted.fed.bytes) {
    objects::TextBody source(*wanted.fed.bytes);
    co_return co_await services.store.stage(pipeline.bucket(), source);
  }
  if (comes_as_delta(wanted)) {
    CO_TRY_LET(const std::optional<std::string> body, co_await receive_delta(pipeline, wanted));
    if (body) {
      objects::TextBody source(*body);
      co_return co_await services.store.stage(pipeline.bucket(), source);
    }
  }
  const ReadBytes request{
      .bucket = pipeline.bucket_ref(), .token = wanted.fed.token, .offset = range.offset, .length = range.length};
  CO_TRY_LET(const auto stream,
             co_await services.peers.open(pipeline.plan.source, ReadBytes::kCall, encode_call(request)));
  if (stream->length_bytes() != range.length) co_return error(Errc::bad_digest, "a transfer has the wrong length");
  WatchedSource source(*stream, pipeline);
  co_return co_await services.store.stage(pipeline.bucket(), source);
}

/// On any io thread. A piece is committed at once, and the result is then empty.
Task<objects::StagedBody> receive(const Pipeline& pipeline, const Wanted& wanted, Piece piece) {
  CO_TRY_LET(objects::StagedBody staged, co_await stage(pipeline, wanted, piece.range));
  if (piece.number == 0) co_return staged;
  const metadata::StagePiece command{.bucket = pipeline.bucket(),
                                     .transfer = transfer_id(wanted),
                                     .number = piece.number,
                                     .size_bytes = piece.range.length,
                                     .bytes = std::move(staged.ref)};
  CO_TRY(co_await pipeline.resources.services.metadata.execute(command));
  staged.committed();
  co_return objects::StagedBody{};
}

void give_up(Pipeline& pipeline, Step& step, Error failure) {
  if (failure.code == Errc::unreadable_source && pipeline.plan.skipped == step.wanted->name) {
    step.body = {.hole = true};
  } else if (!step.body.hole) {
    pipeline.fail(step, std::move(failure));
  }
}

/// Shares of a budget of the bucket, and of one of the node.
using Units = std::pair<Budget::Share, Budget::Share>;

asio::awaitable<void> transfer(std::shared_ptr<Pipeline> pipeline, std::shared_ptr<Step> step, Piece piece,
                               Units units) {
  // A local ends before the parameters, of which `pipeline` owns one of the budgets.
  const Units held = std::move(units);
  Resources& resources = pipeline->resources;
  if (Wanted& wanted = *step->wanted; comes_as_delta(wanted)) {
    const VersionName* base = resources.delta_bases.find(pipeline->folder_of(wanted.name.key));
    if (base) wanted.delta_base = *base;
  }
  auto task = receive(*pipeline, *step->wanted, piece);
  auto staged = co_await asio::co_spawn(resources.next_thread(), std::move(task), asio::use_awaitable);
  if (staged && !step->wanted->fed.bytes) resources.finished_transfers.add();
  if (!staged) {
    give_up(*pipeline, *step, std::move(staged).error());
  } else if (piece.number == 0) {
    step->body.bytes = std::move(staged->ref);
    step->committed = std::move(staged->committed);
  } else {
    ++pipeline->progress.pieces;
  }
  --step->transfers;
  pipeline->changed.notify();
}

/// Transfers that share a bandwidth limit all end together, so a bucket's window holds only a few seconds of them.
std::int64_t paced_cost(const Pipeline& pipeline, std::uint64_t bytes) {
  constexpr std::uint64_t kSecondsInFlight = 4, kWindow = kTransferWindowBytes;
  const std::uint64_t rate = pipeline.resources.services.peers.bytes_per_second();
  return rate == 0 ? 0 : static_cast<std::int64_t>(std::min(bytes * kWindow / rate / kSecondsInFlight, kWindow));
}

asio::awaitable<Units> acquire_units(Pipeline& pipeline, std::int64_t cost, std::uint64_t link_bytes) {
  Units units;
  units.first = co_await pipeline.window.acquire(std::max(cost, paced_cost(pipeline, link_bytes)));
  units.second = co_await pipeline.resources.window.acquire(cost);
  co_return units;
}

asio::awaitable<void> start_transfer(Pipeline& pipeline, const std::shared_ptr<Step>& step, Piece piece) {
  const std::uint64_t length = piece.range.length;
  Units units;
  if (step->wanted->fed.bytes) {
    // It came with its page, so it need not wait for the backlogs of other buckets.
    units.second = co_await pipeline.resources.writes.acquire(1);
  } else if (comes_as_delta(*step->wanted)) {
    units = co_await acquire_units(pipeline, kRequestCostBytes + static_cast<std::int64_t>(delta_memory_bytes(length)),
                                   length);
  } else {
    units = co_await acquire_units(pipeline, transfer_cost(length), length);
  }
  if (pipeline.aborted() || step->failure || step->body.hole) co_return;
  ++step->transfers;
  pipeline.spawn(transfer(pipeline.shared_from_this(), step, piece, std::move(units)));
}

asio::awaitable<void> transfer_batch(std::shared_ptr<Pipeline> pipeline, Batch batch, Units units) {
  Units held = std::move(units);
  Resources& resources = pipeline->resources;
  auto task = receive_batch(*pipeline, batch);
  const Result<> received = co_await asio::co_spawn(resources.next_thread(), std::move(task), asio::use_awaitable);
  held = Units();
  for (BatchItem& item : batch) {
    Step& step = *item.step;
    if (item.staged) {
      step.body.bytes = std::move(item.staged->ref);
      step.committed = std::move(item.staged->committed);
    } else if (!received) {
      pipeline->fail(step, received.error());
    } else {
      const Piece whole{.range = {0, step.wanted->size_bytes}};
      co_await start_transfer(*pipeline, item.step, whole);
    }
    --step.transfers;
  }
  pipeline->changed.notify();
}

/// Runs until Pipeline::unbatched is empty.
asio::awaitable<void> start_batches(std::shared_ptr<Pipeline> pipeline) {
  auto& queue = pipeline->unbatched;
  // The rest of the page is queued meanwhile.
  co_await asio::post(pipeline->resources.services.runtime.io(0), asio::use_awaitable);
  while (!queue.empty() && !pipeline->aborted()) {
    Batch batch;
    std::uint64_t bytes = 0;
    for (const std::shared_ptr<Step>& step : queue) {
      if (batch.size() == kBatchBodiesMax || bytes + step->wanted->size_bytes > kBatchBytesMax) break;
      bytes += step->wanted->size_bytes;
      batch.push_back({step});
    }
    Units units = co_await acquire_units(*pipeline, transfer_cost(bytes), bytes);
    // Not before the wait: a step that finds the queue empty starts this coroutine again.
    queue.erase(queue.begin(), queue.begin() + std::ssize(batch));
    if (pipeline->aborted()) break;
    pipeline->spawn(transfer_batch(pipeline, std::move(batch), std::move(units)));
  }
}

Task<> start_transfers(Pipeline& pipeline, const std::shared_ptr<Step>& step) {
  const Wanted& wanted = *step->wanted;
  if (pipeline.plan.catch_up) {
    step->body = {.hole = true};
    co_return Unit{};
  }
  if (!wanted.fed.bytes && wanted.fed.token.empty()) {
    co_return error(Errc::unreadable_source, "the version was skipped at that site");
  }
  if (comes_in_batch(wanted)) {
    ++step->transfers;
    pipeline.unbatched.push_back(step);
    if (pipeline.unbatched.size() == 1) pipeline.spawn(start_batches(pipeline.shared_from_this()));
    co_return Unit{};
  }
  if (!comes_in_pieces(wanted)) {
    const Piece whole{.range = {0, wanted.size_bytes}};
    co_await start_transfer(pipeline, step, whole);
    co_return Unit{};
  }
  const metadata::ListPieces query{.bucket = pipeline.bucket(), .transfer = transfer_id(wanted)};
  CO_TRY_LET(const auto numbers, co_await pipeline.resources.services.metadata.read(query));
  const std::set<std::uint32_t> staged(numbers.begin(), numbers.end());
  step->body.transfer = query.transfer;
  for (const Piece& piece : pieces_of(wanted.size_bytes)) {
    if (pipeline.aborted() || step->failure || step->body.hole) break;
    if (!staged.contains(piece.number)) co_await start_transfer(pipeline, step, piece);
  }
  co_return Unit{};
}

/// A resync shares the bytes of the old bucket only after it has read them. This counts as one of the step's transfers.
asio::awaitable<void> check_or_transfer(std::shared_ptr<Pipeline> pipeline, std::shared_ptr<Step> step,
                                        metadata::SharedVersion old, Units units) {
  Units held = std::move(units);
  auto task = can_read(*pipeline, std::move(old), ReadDepth::all_bytes);
  auto readable = co_await asio::co_spawn(pipeline->resources.next_thread(), std::move(task), asio::use_awaitable);
  held = Units();
  if (!readable) {
    // A transfer would bring the whole tier onto the drives.
    pipeline->fail(*step, std::move(readable).error());
  } else if (!*readable) {
    step->body.shared.reset();
    Result<> started = co_await start_transfers(*pipeline, step);
    if (!started) give_up(*pipeline, *step, std::move(started).error());
  }
  --step->transfers;
  pipeline->changed.notify();
}

/// Reads the old bucket of a resync alongside the scan, a page at a time. It keeps only hashes: the commit compares the
/// versions themselves.
class OldVersions {
 public:
  explicit OldVersions(Pipeline& pipeline) : pipeline_(pipeline) {}

  /// Ask in the order of the scan. A version that cannot be read counts as missing.
  asio::awaitable<bool> contains(const Wanted& wanted) {
    const VersionName& name = wanted.name;
    const bool covered =
        name.key < last_.key || (name.key == last_.key && name.version.sequence >= last_.version.sequence);
    if (truncated_ && !covered) co_await read_from(name);
    co_return hashes_.contains(hash_of(name, wanted.size_bytes, wanted.digest));
  }

 private:
  static constexpr std::uint32_t kPageRows = 256;

  static std::size_t hash_of(const VersionName& name, std::uint64_t size_bytes, const std::string& digest) {
    return std::hash<std::string>{}(identity_of(name, size_bytes, digest));
  }

  asio::awaitable<void> read_from(const VersionName& first) {
    const metadata::ScanVersions query{.bucket = *pipeline_.plan.old_bucket,
                                       .after = metadata::ScanPoint{first.key, first.version.sequence + 1},
                                       .limit = kPageRows};
    const Budget::Share units = co_await pipeline_.resources.window.acquire(kStreamCostBytes);
    const auto page = co_await pipeline_.resources.services.metadata.read(query);
    hashes_.clear();
    if (!page) co_return;
    truncated_ = page->truncated;
    for (const auto& [key, object, latest] : page->rows) {
      last_ = {.key = key, .version = object.version, .modified_ms = object.modified_ms};
      hashes_.insert(hash_of(last_, object.stored_bytes(), digest_of(object)));
    }
  }

  Pipeline& pipeline_;
  std::set<std::size_t> hashes_;
  VersionName last_;
  bool truncated_ = true;
};

class BodyFetcher {
 public:
  explicit BodyFetcher(Pipeline& pipeline)
      : pipeline_(pipeline), resources_(pipeline.resources), old_versions_(pipeline) {}

  Task<> fetch(const std::shared_ptr<Step>& step) {
    Wanted& wanted = *step->wanted;
    const auto& catch_up = pipeline_.plan.catch_up;
    if (catch_up && catch_up->skips_all) co_return co_await start_transfers(pipeline_, step);
    if (!wanted.bucket_keys.empty()) CO_TRY(co_await ensure_keys(wanted));
    if (wanted.fed.bytes) {
      if (wanted.fed.bytes->size() != wanted.size_bytes) co_return error(Errc::bad_digest, "a body has the wrong size");
      resources_.received_bytes.add(wanted.size_bytes);
    }
    if (wanted.fed.bytes && wanted.size_bytes <= metadata::kInlineBytesMax) {
      step->body.bytes.inline_bytes = std::move(*wanted.fed.bytes);
      co_return Unit{};
    }
    Shared& shared = step->body.shared;
    if (pipeline_.plan.unshared != wanted.name) shared = co_await find_local_bytes(*step);
    if (!wanted.fed.content_id.empty()) resources_.contents.put(content_key(wanted), wanted.name);
    if (!shared) co_return co_await start_transfers(pipeline_, step);
    if (shared->bucket == pipeline_.bucket()) co_return Unit{};
    Units units = co_await acquire_units(pipeline_, transfer_cost(wanted.size_bytes), 0);
    ++step->transfers;
    pipeline_.spawn(check_or_transfer(pipeline_.shared_from_this(), step, *shared, std::move(units)));
    co_return Unit{};
  }

 private:
  using Shared = std::optional<metadata::SharedVersion>;

  Task<> ensure_keys(const Wanted& wanted) {
    for (const Uuid& id : wanted.bucket_keys) {
      if (known_keys_.contains(id)) continue;
      const ReadBucketKey request{.bucket = pipeline_.bucket_ref(), .id = id};
      CO_TRY(co_await ensure_bucket_key(resources_.services, pipeline_.plan.source, request));
      known_keys_.insert(id);
    }
    co_return Unit{};
  }

  std::string content_key(const Wanted& wanted) const {
    const auto& source = pipeline_.plan.source.id.bytes;
    return std::to_string(pipeline_.bucket().value) + ' ' + std::string(source.begin(), source.end()) +
           wanted.fed.content_id;
  }

  static Shared share(BucketId bucket, const VersionName& name) {
    return metadata::SharedVersion{
        .bucket = bucket, .key = name.key, .version = name.version, .modified_ms = name.modified_ms};
  }

  /// The stored version `exact` of `key`, or else its current version, if that has the wanted size and digest.
  asio::awaitable<Shared> find_stored(const std::string& key, const VersionName* exact, const Wanted& wanted) {
    const BucketId bucket = pipeline_.bucket();
    std::optional<metadata::VersionId> version;
    if (exact) version = exact->version;
    const auto found = co_await resources_.services.store.find_version(bucket, key, version, false);
    if (!found) co_return std::nullopt;
    const metadata::Object& stored = found->object;
    if (stored.delete_marker || stored.stored_bytes() != wanted.size_bytes || digest_of(stored) != wanted.digest ||
        (exact && stored.modified_ms != exact->modified_ms)) {
      co_return std::nullopt;
    }
    const metadata::SharedVersion shared{
        .bucket = bucket, .key = key, .version = stored.version, .modified_ms = stored.modified_ms};
    const Result<bool> readable = co_await can_read(pipeline_, shared, ReadDepth::last_byte);
    if (!readable.value_or(false)) co_return std::nullopt;
    co_return shared;
  }

  /// The same, as the bucket will be after the earlier steps.
  asio::awaitable<Shared> find_in_target(const std::string& key, const VersionName* exact, const Wanted& wanted) {
    while (const Step* earlier = pipeline_.last_change_of(key)) {
      if (pipeline_.aborted()) co_return std::nullopt;
      // In a catch-up the earlier step may leave a hole.
      const std::optional<Wanted>& made = earlier->wanted;
      if (made && made->name.key == key && (exact ? made->name == *exact : made->latest) &&
          made->size_bytes == wanted.size_bytes && made->digest == wanted.digest && !pipeline_.plan.catch_up) {
        co_return share(pipeline_.bucket(), made->name);
      }
      co_await pipeline_.changed.wait();
    }
    co_return co_await find_stored(key, exact, wanted);
  }

  asio::awaitable<Shared> find_local_bytes(const Step& step) {
    const Wanted& wanted = *step.wanted;
    Shared shared;
    if (pipeline_.plan.old_bucket && step.scans()) {
      const bool found = co_await old_versions_.contains(wanted);
      if (found) shared = share(*pipeline_.plan.old_bucket, wanted.name);
      ++(found ? pipeline_.progress.shared : pipeline_.progress.fetched);
    }
    if (!shared && wanted.renamed_from) shared = co_await find_in_target(*wanted.renamed_from, nullptr, wanted);
    if (shared || wanted.fed.content_id.empty()) co_return shared;
    const VersionName* known = resources_.contents.find(content_key(wanted));
    if (!known) co_return std::nullopt;
    const VersionName original = *known;
    co_return co_await find_in_target(original.key, &original, wanted);
  }

  Pipeline& pipeline_;
  Resources& resources_;
  OldVersions old_versions_;
  std::set<Uuid> known_keys_;
};

}  // namespace

bool comes_in_pieces(const Wanted& wanted) { return !wanted.fed.bytes && wanted.size_bytes >= 2 * kPieceBytesMin; }

Uuid transfer_id(const Wanted& wanted) {
  const std::string name = identity_of(wanted.name, wanted.size_bytes, wanted.digest);
  Uuid id;
  std::memcpy(id.bytes.data(), sha256(as_bytes(name)).data(), id.bytes.size());
  return id;
}

asio::awaitable<void> fetch_bodies(std::shared_ptr<Pipeline> pipeline) {
  BodyFetcher fetcher(*pipeline);
  while (!pipeline->aborted()) {
    const std::shared_ptr<Step> step = pipeline->next_to_fetch();
    if (!step) {
      co_await pipeline->changed.wait();
      continue;
    }
    if (step->wanted) {
      Result<> started = co_await fetcher.fetch(step);
      if (!started) give_up(*pipeline, *step, std::move(started).error());
    }
    pipeline->pass_on();
  }
}

}  // namespace firn::replication::follower
