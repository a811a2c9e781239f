#include "transition.h"

#include <memory>
#include <utility>

#include "contents.h"
#include "firn/base/invariant.h"
#include "firn/base/log.h"
#include "firn/base/random_bytes.h"
#include "firn/base/transfer_window.h"
#include "firn/metadata/table_claims.h"
#include "version_bytes.h"

namespace firn::tiers {
namespace {

using metadata::ChangeTierObjects;
using ReaderPointer = std::unique_ptr<objects::ObjectReader>;

constexpr std::uint64_t kPackedBytesMax = (1 << 20) - 1;
/// A pack is held in memory, so that one unreadable version does not fail the others. Four fit into a window.
constexpr std::uint64_t kPackBytesMax = kTransferWindowBytes / 4;
/// A version of 5 TiB has 20,480 pieces, which take 0.7 MB of a command's 4 MiB.
constexpr std::uint64_t kPieceBytesMax = 256 << 20;

/// The tier objects that one MoveVersions command will name.
class Uploads {
 public:
  Uploads(const Services& services, const TransitionRequest& request)
      : services_(services), request_(request), group_(metadata::group_of(request.bucket)) {}

  /// Registers a new object, and then uploads it.
  Task<Uuid> add(TierUpload upload) {
    upload.tier = request_.tier;
    upload.object = random_uuid();
    upload.object.bytes[0] = static_cast<std::uint8_t>(group_.value);
    objects_.push_back(upload.object);
    const metadata::BeginTierUpload begin{metadata::group_scope(group_), upload.tier, upload.object,
                                          upload.payload_bytes};
    CO_TRY(co_await services_.metadata.execute(begin));
    registered_ = true;
    CO_TRY(co_await services_.remotes.upload(upload));
    co_return upload.object;
  }

  /// Call it as the bytes flow. Fails if the upload cannot be committed any more.
  Task<> keep_alive() {
    if (request_.stopping()) co_return error(Errc::cancelled, "stopping");
    const auto now = std::chrono::steady_clock::now();
    if (now - renewed_ < services_.upload_timeout() / 4) co_return Unit{};
    renewed_ = now;
    const auto renewed = co_await change(ChangeTierObjects::Action::renew_upload);
    if (renewed && *renewed < objects_.size()) co_return error(Errc::tier_unavailable, "the upload has expired");
    co_return Unit{};
  }

  /// Has no effect on objects that were committed. If it fails, the uploads expire.
  boost::asio::awaitable<void> abandon() {
    if (!registered_) co_return;
    const auto abandoned = co_await change(ChangeTierObjects::Action::abandon_upload);
    if (!abandoned) log::debug("cannot abandon an upload to tier {}: {}", request_.tier, abandoned.error().detail);
  }

 private:
  Task<std::uint64_t> change(ChangeTierObjects::Action action) {
    return services_.metadata.execute(
        ChangeTierObjects{metadata::group_scope(group_), request_.tier, action, objects_});
  }

  const Services& services_;
  const TransitionRequest& request_;
  metadata::GroupId group_;
  std::vector<Uuid> objects_;
  bool registered_ = false;
  std::chrono::steady_clock::time_point renewed_ = std::chrono::steady_clock::now();
};

/// The versions of one MoveVersions command.
struct Batch {
  std::vector<std::size_t> indexes;  ///< In the request.
  std::vector<metadata::VersionMove> moves;
};

/// One large version, or the small ones of a pack.
struct Transfer {
  bool is_pack = false;
  std::vector<std::size_t> indexes = {};  ///< In the request.
  std::uint64_t bytes = 0;

  std::int64_t cost() const { return std::max(transfer_cost(bytes), is_pack ? static_cast<std::int64_t>(bytes) : 0); }
};

struct Pack {
  std::vector<std::size_t> indexes;
  std::vector<ContentsItem> items;
  std::vector<std::string> bodies;
  std::uint64_t bytes = 0;
};

class PackReader final : public objects::ObjectReader {
 public:
  PackReader(const Pack& pack, Uploads& uploads) : pack_(pack), uploads_(uploads) {}
  static Task<ReaderPointer> open(const Pack& pack, Uploads& uploads) {
    co_return ReaderPointer(std::make_unique<PackReader>(pack, uploads));
  }

  std::uint64_t length_bytes() const override { return pack_.bytes; }
  Task<> prepare() override { co_return Unit{}; }
  Task<ByteView> next() override {
    if (next_ == pack_.bodies.size()) co_return ByteView{};
    CO_TRY(co_await uploads_.keep_alive());
    co_return as_bytes(pack_.bodies[next_++]);
  }

 private:
  const Pack& pack_;
  Uploads& uploads_;
  std::size_t next_ = 0;
};

/// A large version on its way to the tier.
struct Stream {
  objects::Store& store;
  const metadata::FoundObject& found;
  Uploads& uploads;
  VersionVerifier verifier;
  std::optional<Error> read_failure = {};  ///< Tells a failure of the source from one of the tier.

  template <class T>
  Result<T> watch(Result<T> result) {
    if (!result) read_failure = result.error();
    return result;
  }
};

class PieceReader final : public objects::ObjectReader {
 public:
  PieceReader(Stream& stream, ReaderPointer source, std::uint64_t offset)
      : stream_(stream), source_(std::move(source)), offset_(offset) {}
  static Task<ReaderPointer> open(Stream& stream, ByteRange range) {
    CO_TRY_LET(auto source, stream.watch(stream.store.read_stored(stream.found, range)));
    co_return ReaderPointer(std::make_unique<PieceReader>(stream, std::move(source), range.offset));
  }

  std::uint64_t length_bytes() const override { return source_->length_bytes(); }
  Task<> prepare() override { co_return stream_.watch(co_await source_->prepare()); }
  Task<ByteView> next() override {
    CO_TRY(co_await stream_.uploads.keep_alive());
    CO_TRY_LET(const ByteView bytes, stream_.watch(co_await source_->next()));
    stream_.verifier.update(offset_, bytes);
    offset_ += bytes.size();
    co_return bytes;
  }

 private:
  Stream& stream_;
  ReaderPointer source_;
  std::uint64_t offset_;
};

class Transition {
 public:
  Transition(const Services& services, TransitionRequest request, MoveReason reason,
             std::vector<metadata::Tiered> sources)
      : services_(services),
        request_(std::move(request)),
        reason_(reason),
        sources_(std::move(sources)),
        results_(request_.versions.size()),
        sizes_(results_.size()) {}

  Task<std::vector<std::optional<Errc>>> run() {
    if (results_.size() > kContentsItemsMax) co_return error(Errc::invalid_argument, "too many versions");
    if (!request_.for_table) CO_TRY(co_await reject_claimed());
    // In a cluster, each lookup takes a round trip.
    Budget lookups(kTransfersInFlightMax);
    const std::function<Task<>(std::size_t)> look_up = [this](std::size_t i) { return find_size(i); };
    CO_TRY(co_await run_in_window(lookups, sizes_.size(), 1, look_up));
    const std::vector<Transfer> transfers = plan_transfers();
    const std::function<std::int64_t(std::size_t)> cost = [&](std::size_t i) { return transfers[i].cost(); };
    const std::function<Task<>(std::size_t)> move = [&](std::size_t i) {
      return transfers[i].is_pack ? move_pack(transfers[i].indexes) : move_large(transfers[i].indexes.front());
    };
    CO_TRY(co_await run_in_window(services_.upload_windows.of(request_.tier), transfers.size(), cost, move));
    co_return std::move(results_);
  }

 private:
  /// Before the first commit. A copy of this store that does not know the move then does not know the mark either.
  Task<> mark_tier() {
    const Budget::Share turn = co_await marking_.acquire(1);
    if (!marked_) CO_TRY(co_await services_.owners.visit(services_, request_.tier, Owners::Action::renew));
    marked_ = true;
    co_return Unit{};
  }

  /// Saves uploads. Apply decides.
  Task<> reject_claimed() {
    metadata::GetTableClaims query{.bucket = request_.bucket};
    for (const auto& version : request_.versions) query.keys.push_back(version.key);
    CO_TRY_LET(const auto claims, co_await services_.metadata.read(std::move(query)));
    for (std::size_t i = 0; i < claims.size(); ++i) {
      if (claims[i] == metadata::TableClaim::none || !request_.versions[i].latest) continue;
      results_[i] = claims[i] == metadata::TableClaim::undecided ? Errc::table_unsettled : Errc::object_pinned;
    }
    co_return Unit{};
  }

  /// Nothing if the version needs no upload. Its result is then set.
  Task<std::optional<metadata::FoundObject>> find(std::size_t index) {
    const metadata::ExpectedVersion& expected = request_.versions[index];
    const metadata::VersionRef ref{request_.bucket, expected.key, expected.version, expected.order};
    auto found = co_await find_referred(services_, ref);
    if (!found && found.code() != Errc::precondition_failed) co_return found.error();
    std::optional<metadata::FoundObject> movable;
    if (!found || found->object.changed != expected.changed) {
      results_[index] = Errc::precondition_failed;
    } else if (found->object.stored_bytes() == 0) {
      results_[index] = Errc::invalid_object_state;
    } else if (reason_ == MoveReason::repack || !found->object.tiered || found->object.tiered->tier != request_.tier) {
      movable = std::move(*found);
      if (!sources_.empty()) {
        movable->object.slices.clear();
        movable->object.tiered = sources_[index];
      }
    }
    co_return movable;
  }

  /// Records why a version could not be read, or returns the failure if it would hit the others too.
  Result<> note_unreadable(std::size_t index, const Error& failure) {
    if (failure.code == Errc::cancelled || failure.code == Errc::tier_unavailable) return failure;
    log::warn("cannot read {} to move it to tier {}: {} {}", request_.versions[index].key, request_.tier,
              to_string(failure.code), failure.detail);
    results_[index] = failure.code;
    return {};
  }

  ContentsItem item_of(std::size_t index, const metadata::Object& object, ByteRange range) const {
    return {.content = content_id(object),
            .version_offset = range.offset,
            .length = range.length,
            .size_bytes = object.stored_bytes(),
            .bucket = request_.bucket,
            .key = request_.versions[index].key,
            .version = object.version};
  }

  Task<> find_size(std::size_t index) {
    if (request_.stopping()) co_return error(Errc::cancelled, "stopping");
    if (results_[index]) co_return Unit{};
    CO_TRY_LET(const auto found, co_await find(index));
    if (found) sizes_[index] = found->object.stored_bytes();
    co_return Unit{};
  }

  /// The packs come first.
  std::vector<Transfer> plan_transfers() const {
    std::vector<Transfer> transfers;
    for (std::size_t i = 0; i < sizes_.size(); ++i) {
      if (sizes_[i] == 0 || sizes_[i] > kPackedBytesMax) continue;
      if (transfers.empty() || transfers.back().bytes + sizes_[i] > kPackBytesMax)
        transfers.push_back({.is_pack = true});
      transfers.back().indexes.push_back(i);
      transfers.back().bytes += sizes_[i];
    }
    for (std::size_t i = 0; i < sizes_.size(); ++i) {
      if (sizes_[i] > kPackedBytesMax) transfers.push_back({.indexes = {i}, .bytes = sizes_[i]});
    }
    return transfers;
  }

  Task<> add_to(Pack& pack, std::size_t index) {
    if (request_.stopping()) co_return error(Errc::cancelled, "stopping");
    CO_TRY_LET(const auto found, co_await find(index));
    if (!found) co_return Unit{};
    const ByteRange whole{0, found->object.stored_bytes()};
    auto reader = services_.store.read_stored(*found, whole);
    if (!reader) co_return note_unreadable(index, reader.error());
    std::string body;
    body.reserve(whole.length);
    const std::function<Result<>(ByteView)> append = [&body](ByteView bytes) {
      body.append(as_text(bytes));
      return Result<>();
    };
    const auto read = co_await read_verified(**reader, found->object, append);
    if (!read) co_return note_unreadable(index, read.error());
    pack.indexes.push_back(index);
    pack.items.push_back(item_of(index, found->object, whole));
    pack.items.back().object_offset = pack.bytes;
    pack.bodies.push_back(std::move(body));
    pack.bytes += whole.length;
    co_return Unit{};
  }

  Task<> move_pack(const std::vector<std::size_t>& indexes) {
    Pack pack;
    for (const std::size_t index : indexes) CO_TRY(co_await add_to(pack, index));
    if (pack.items.empty()) co_return Unit{};
    Uploads uploads(services_, request_);
    const auto moved = co_await upload_pack(pack, uploads);
    if (!moved) co_await uploads.abandon();
    co_return moved;
  }

  Task<> upload_pack(const Pack& pack, Uploads& uploads) {
    TierUpload upload{.payload_bytes = pack.bytes, .contents = encode_contents(pack.items)};
    upload.open = [&pack, &uploads] { return PackReader::open(pack, uploads); };
    CO_TRY_LET(const Uuid object, co_await uploads.add(std::move(upload)));
    Batch batch{.indexes = pack.indexes};
    std::uint64_t offset = 0;
    for (std::size_t i = 0; i < pack.items.size(); ++i) {
      const metadata::TierSlice slice{object, pack.bytes, pack.items[i].object_offset, pack.items[i].length};
      // The commit frees the local bytes, so the slice must be where this version's body was sent.
      CO_TRY(FIRN_INVARIANT(slice.offset == offset && slice.length == pack.bodies[i].size()));
      CO_TRY(FIRN_INVARIANT(pack.items[i].key == request_.versions[pack.indexes[i]].key));
      offset += pack.bodies[i].size();
      batch.moves.push_back({request_.versions[pack.indexes[i]], {slice}});
    }
    co_return co_await commit(batch);
  }

  Task<> move_large(std::size_t index) {
    if (request_.stopping()) co_return error(Errc::cancelled, "stopping");
    CO_TRY_LET(const auto found, co_await find(index));
    if (!found) co_return Unit{};
    Uploads uploads(services_, request_);
    Stream stream{services_.store, *found, uploads, VersionVerifier(found->object)};
    const auto moved = co_await upload_pieces(index, stream);
    if (moved) co_return Unit{};
    co_await uploads.abandon();
    if (stream.read_failure) co_return note_unreadable(index, *stream.read_failure);
    co_return moved;
  }

  Task<> upload_pieces(std::size_t index, Stream& stream) {
    const metadata::Object& object = stream.found.object;
    metadata::VersionMove move{.expected = request_.versions[index]};
    for (std::uint64_t offset = 0; offset < object.stored_bytes(); offset += kPieceBytesMax) {
      const ByteRange range{offset, std::min(kPieceBytesMax, object.stored_bytes() - offset)};
      TierUpload upload{.payload_bytes = range.length, .contents = encode_contents({item_of(index, object, range)})};
      upload.open = [&stream, range] { return PieceReader::open(stream, range); };
      CO_TRY_LET(const Uuid id, co_await stream.uploads.add(std::move(upload)));
      stream.read_failure.reset();
      move.slices.push_back({id, range.length, 0, range.length});
    }
    CO_TRY(stream.watch(stream.verifier.finish()));
    const Batch batch{{index}, {std::move(move)}};
    co_return co_await commit(batch);
  }

  Task<> commit(const Batch& batch) {
    using Kind = metadata::Cause::Kind;
    CO_TRY(co_await mark_tier());
    metadata::MoveVersions command{request_.bucket, request_.tier, batch.moves, request_.fence, request_.for_table};
    command.cause.kind = reason_ == MoveReason::repack ? Kind::maintenance : Kind::lifecycle;
    CO_TRY_LET(const auto outcomes, co_await services_.metadata.execute(std::move(command)));
    std::uint64_t versions = 0, bytes = 0;
    for (std::size_t i = 0; i < outcomes.size(); ++i) {
      results_[batch.indexes[i]] = outcomes[i];
      if (outcomes[i]) continue;
      ++versions;
      for (const auto& slice : batch.moves[i].slices) bytes += slice.length;
    }
    const std::string& tier = request_.tier;
    if (reason_ == MoveReason::repack) {
      tier_counter("firn_tier_repacked_bytes_total", "Bytes moved out of half-empty packs.", tier).add(bytes);
    } else {
      tier_counter("firn_tier_transitioned_versions_total", "Versions moved to the tier.", tier).add(versions);
      tier_counter("firn_tier_transitioned_bytes_total", "Bytes of the versions moved to the tier.", tier).add(bytes);
    }
    co_return Unit{};
  }

  const Services& services_;
  const TransitionRequest request_;
  const MoveReason reason_;
  const std::vector<metadata::Tiered> sources_;
  Budget marking_{1};
  bool marked_ = false;
  std::vector<std::optional<Errc>> results_;
  std::vector<std::uint64_t> sizes_;  ///< 0 for a version that needs no upload.
};

}  // namespace

Task<std::vector<std::optional<Errc>>> move_to_tier(const Services& services, TransitionRequest request,
                                                    MoveReason reason, std::vector<metadata::Tiered> sources) {
  Transition transition(services, std::move(request), reason, std::move(sources));
  co_return co_await transition.run();
}

}  // namespace firn::tiers
