#include "replay/pieces.h"

#include <algorithm>
#include <utility>

#include "apply/extents.h"
#include "changes/change_rows.h"
#include "replay/replica_versions.h"
#include "rows/bytes.h"
#include "typed/define.h"

namespace firn::metadata {
namespace {

constexpr std::uint32_t kPieceNumberMax = 10'000;
/// The work of one DropTransfers, so that other commands get their turn.
constexpr std::uint32_t kDroppedPiecesMax = 500;

std::string transfer_prefix(BucketId bucket, const Uuid& transfer) { return kPieceRows.key(bucket, encode(transfer)); }

std::string piece_key(BucketId bucket, const Uuid& transfer, std::uint32_t number) {
  std::string key = transfer_prefix(bucket, transfer);
  append_big(key, number);
  return key;
}

Holder holder_of_piece(const Piece& piece) { return {keys::HolderKind::change, piece.reference}; }

/// In the order of their numbers.
Result<std::vector<Piece>> load_pieces(const Reader& state, BucketId bucket, const Uuid& transfer) {
  std::vector<Piece> pieces;
  const std::string prefix = transfer_prefix(bucket, transfer);
  const auto cursor = state.scan(kPieceRows.family, prefix, end_of_prefix(prefix));
  for (; cursor->valid(); cursor->next()) {
    TRY_LET(Piece piece, unseal_row<Piece>(kPieceRows.family, cursor->key(), cursor->value()));
    pieces.push_back(std::move(piece));
  }
  TRY(cursor->status());
  return pieces;
}

Result<> drop_piece(Context& context, BucketId bucket, const Piece& piece) {
  context.state.erase(kPieceRows.family, piece_key(bucket, piece.transfer, piece.number));
  return release(context, holder_of_piece(piece), piece.slices);
}

Result<Unit> stage_piece(Context& context, const StagePiece& command) {
  TRY(load_replica(context, command.bucket));
  if (command.number < 1 || command.number > kPieceNumberMax) {
    return error(Errc::invalid_argument, "piece " + std::to_string(command.number));
  }
  const std::string key = piece_key(command.bucket, command.transfer, command.number);
  TRY_LET(const auto replaced, load<Piece>(context.state, kPieceRows.family, key));
  Piece piece{.transfer = command.transfer, .number = command.number, .shard_epoch = context.order.shard_epoch};
  TRY_LET(piece.slices, take_body(context, BodyRef(command.bytes), command.size_bytes));
  TRY_LET(piece.reference, next_reference(context.state));
  TRY(hold(context, holder_of_piece(piece), piece.slices));
  if (replaced) TRY(release(context, holder_of_piece(*replaced), replaced->slices));
  store(context.state, kPieceRows.family, key, piece);
  return Unit{};
}

Result<bool> drop_transfers(Context& context, const DropTransfers& command) {
  TRY(expect_bucket(context, command.bucket));
  TRY_LET(const std::uint32_t dropped, drop_pieces(context, command.bucket, command.keep, kDroppedPiecesMax));
  return dropped == kDroppedPiecesMax;
}

Result<std::vector<std::uint32_t>> list_pieces(const Reader& state, const ListPieces& query) {
  TRY(expect_scope(state, query.bucket));
  TRY_LET(const Progress progress, load_progress(state));
  TRY_LET(const std::vector<Piece> pieces, load_pieces(state, query.bucket, query.transfer));
  std::vector<std::uint32_t> numbers;
  for (const Piece& piece : pieces) {
    if (piece.shard_epoch == progress.shard_epoch) numbers.push_back(piece.number);
  }
  return numbers;
}

}  // namespace

extern const CommandType kStagePiece = command_type<stage_piece>(2, always_grows);
extern const CommandType kDropTransfers = command_type<drop_transfers>(2, never_grows);
extern const QueryType kListPieces = query_type<list_pieces>(1, Snapshot::yes);

std::string encode(const Piece& row) { return wire::encode(row); }
bool decode(std::string_view payload, Piece& row) { return wire::decode(payload, row); }

Result<std::vector<Slice>> join_pieces(const Context& context, BucketId bucket, const Uuid& transfer,
                                       std::uint64_t size_bytes) {
  TRY_LET(const std::vector<Piece> pieces, load_pieces(context.state, bucket, transfer));
  std::vector<Slice> slices;
  std::uint32_t next = 1;
  for (const Piece& piece : pieces) {
    if (piece.number != next || piece.shard_epoch != context.order.shard_epoch) {
      return error(Errc::invalid_part, "piece " + std::to_string(next) + " is not staged");
    }
    ++next;
    slices.insert(slices.end(), piece.slices.begin(), piece.slices.end());
  }
  std::uint64_t staged_bytes = 0;
  for (const Slice& slice : slices) staged_bytes += slice.length;
  if (staged_bytes != size_bytes) return error(Errc::invalid_part, "the staged pieces do not add up to the version");
  return slices;
}

Result<> end_transfer(Context& context, BucketId bucket, const Uuid& transfer) {
  TRY_LET(const std::vector<Piece> pieces, load_pieces(context.state, bucket, transfer));
  for (const Piece& piece : pieces) TRY(drop_piece(context, bucket, piece));
  return {};
}

Result<std::uint32_t> drop_pieces(Context& context, BucketId bucket, const std::vector<Uuid>& keep,
                                  std::uint32_t limit) {
  std::uint32_t dropped = 0;
  const std::string prefix = kPieceRows.key(bucket);
  const auto cursor = context.state.scan(kPieceRows.family, prefix, end_of_prefix(prefix));
  for (; cursor->valid() && dropped < limit; cursor->next()) {
    TRY_LET(const Piece piece, unseal_row<Piece>(kPieceRows.family, cursor->key(), cursor->value()));
    if (std::ranges::find(keep, piece.transfer) != keep.end()) continue;
    TRY(drop_piece(context, bucket, piece));
    ++dropped;
  }
  TRY(cursor->status());
  return dropped;
}

}  // namespace firn::metadata
