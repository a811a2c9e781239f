#include "piece.h"

#include <algorithm>
#include <array>
#include <bit>
#include <cstring>

#include "firn/base/assert.h"
#include "firn/base/byte_copy.h"

namespace firn::volume {

std::shared_ptr<ShardRead> LiveReads::find(const RecordKey& key, ByteRange blocks) const {
  for (const auto& [read_key, weak] : reads_) {
    if (read_key != key) continue;
    if (auto read = weak.lock(); read && read->covers(key, blocks)) return read;
  }
  return nullptr;
}

void LiveReads::add(const std::shared_ptr<ShardRead>& read) {
  std::erase_if(reads_, [](const auto& entry) { return entry.second.expired(); });
  reads_.emplace_back(read->key(), read);
}

std::shared_ptr<RebuiltBlocks> LiveReads::expect_rebuilt(const RecordKey& key, ByteRange blocks) {
  std::erase_if(rebuilds_, [](const auto& rebuilt) { return rebuilt.expired(); });
  for (const auto& weak : rebuilds_) {
    if (auto rebuilt = weak.lock(); rebuilt->key == key && rebuilt->blocks == blocks) return rebuilt;
  }
  const auto rebuilt = std::make_shared<RebuiltBlocks>(RebuiltBlocks{key, blocks});
  rebuilds_.push_back(rebuilt);
  return rebuilt;
}

LiveReads::Rebuilds LiveReads::rebuilds_beside(const RecordKey& key, ByteRange blocks) const {
  Rebuilds found;
  for (const auto& weak : rebuilds_) {
    auto rebuilt = weak.lock();
    if (!rebuilt || !rebuilt->bytes.empty() || rebuilt->blocks != blocks) continue;
    if (RecordKey{key.extent, key.stripe, rebuilt->key.shard} == rebuilt->key) found.push_back(std::move(rebuilt));
  }
  return found;
}

Piece::Piece(std::shared_ptr<Core> core, const Extent& extent, const RecordKey& key, ByteRange range)
    : core_(std::move(core)), extent_(extent), key_(key), range_(range), blocks_(whole_blocks(range)) {}

void Piece::begin(LiveReads& live, const std::shared_ptr<Event>& done, bool awaited) {
  const View& view = *core_->view();
  const StripeSet* set = view.find_set(extent_.set);
  if (set && set->shape == extent_.shape) {
    const auto sources = view.sources(*set, key_.shard);
    const DriveIndex drive = sources.empty() ? set->members[key_.shard] : sources.front();
    const bool in = view.map().is_in(drive) && !sources.empty();
    if (in && core_->health().avoid(drive) && !afford_detour(awaited) && !awaited) return;  // Until it is.
    if (in && !detour_) return ask(key_.shard, live, done);
    if (in && core_->health().probe(drive)) probe(live, done);
  }
  rebuilding_ = true;
  (void)step(live, done);
}

bool Piece::afford_detour(bool awaited) {
  const std::uint64_t bytes = extent_.shape.data * blocks_.length;
  if (!detour_) detour_ = core_->read_budget().try_take(bytes);
  if (!detour_ && awaited) detour_ = core_->detour_budget().try_take(bytes);
  return static_cast<bool>(detour_);
}

Piece::Sources Piece::look() {
  Sources sources{.good = zeros_};
  for (const auto& read : reads_) {
    switch (read->check()) {
      case ShardRead::State::good:
        sources.good |= shard_bit(read->key().shard);
        if (read->key().shard == key_.shard) own_ = read;
        break;
      case ShardRead::State::pending:
        sources.pending = true;
        if (!given_up(*read)) {
          ++sources.coming;
        } else if (read->key().shard == key_.shard) {
          rebuilding_ = true;
        }
        break;
      case ShardRead::State::bad:
        if (read->key().shard == key_.shard) rebuilding_ = true;
        break;
      case ShardRead::State::unchecked:
        FIRN_ASSERT(false);
    }
  }
  return sources;
}

Piece::Step Piece::step(LiveReads& live, const std::shared_ptr<Event>& done) {
  if (own_) return Step::ready;
  if (reads_.empty() && !rebuilding_) begin(live, done, true);
  Sources sources = look();
  if (own_) return settle_for_own(), Step::ready;
  if (!rebuilding_) return Step::waiting;
  if (!rebuilt_) rebuilt_ = live.expect_rebuilt(key_, blocks_);
  if (is_rebuilt()) return settle_for_rebuilt(), Step::ready;

  const unsigned needed = extent_.shape.data;
  while (static_cast<unsigned>(std::popcount(sources.good)) + sources.coming < needed) {
    const auto shard = cheapest(*core_->view(), live);
    if (!shard) break;
    ask(*shard, live, done);
    sources = look();
    if (own_) return settle_for_own(), Step::ready;
  }
  if (static_cast<unsigned>(std::popcount(sources.good)) >= needed) {
    if (!rebuild(sources.good, live)) return Step::failed;
    return settle_for_rebuilt(), Step::ready;
  }
  return sources.pending ? Step::waiting : Step::failed;
}

ByteRange Piece::stored_part(std::uint8_t shard) const {
  const std::uint64_t stored = extent_.geometry.stored_bytes(key_.stripe, shard);
  const std::uint64_t end = std::min(blocks_.end(), stored);
  return end > blocks_.offset ? ByteRange{blocks_.offset, end - blocks_.offset} : ByteRange{};
}

std::optional<unsigned> Piece::cost(std::uint8_t shard, const View& view, const LiveReads& live) const {
  enum : unsigned { zeros, shared, data, parity, slow, out };
  if (asked_ & shard_bit(shard)) return std::nullopt;
  const ByteRange part = stored_part(shard);
  if (part.length == 0) return zeros;
  const StripeSet* set = view.find_set(extent_.set);
  if (!set || set->shape != extent_.shape) return std::nullopt;
  const auto sources = view.sources(*set, shard);
  if (sources.empty()) return std::nullopt;
  const DriveIndex drive = sources.front();
  const auto asked = live.find({key_.extent, key_.stripe, shard}, part);
  const bool stuck = asked && asked->is_pending() && asked->is_overdue();
  if (asked && !stuck) return shared;
  if (!view.map().is_in(drive)) return out;
  if (stuck || core_->health().avoid(drive)) return slow;
  return shard < extent_.shape.data ? data : parity;
}

std::optional<std::uint8_t> Piece::cheapest(const View& view, const LiveReads& live) const {
  std::optional<std::uint8_t> best;
  unsigned best_cost = 0;
  for (std::uint8_t shard = 0; shard < extent_.shape.total(); ++shard) {
    const auto shard_cost = cost(shard, view, live);
    if (!shard_cost || (best && *shard_cost >= best_cost)) continue;
    best = shard;
    best_cost = *shard_cost;
  }
  return best;
}

void Piece::ask(std::uint8_t shard, LiveReads& live, const std::shared_ptr<Event>& done) {
  asked_ |= shard_bit(shard);
  const ByteRange part = stored_part(shard);
  if (part.length == 0) {
    zeros_ |= shard_bit(shard);
    return;
  }
  const RecordKey key{key_.extent, key_.stripe, shard};
  auto read = live.find(key, part);
  if (!read) {
    read = ShardRead::start(core_, core_->view(), {.extent = extent_, .key = key, .blocks = part}, done, live.traced());
    live.add(read);
  }
  reads_.push_back(std::move(read));
}

void Piece::probe(LiveReads& live, const std::shared_ptr<Event>& done) {
  ask(key_.shard, live, done);
  for (const auto& read : reads_) read->mark_overdue();
  hedging_ = true;
}

Piece::Stripe Piece::gather(erasure::ShardMask good) {
  Stripe stripe;
  for (std::uint8_t shard = 0; shard < extent_.shape.total(); ++shard) {
    if (!(good & shard_bit(shard)) || std::popcount(stripe.present) == extent_.shape.data) continue;
    stripe.present |= shard_bit(shard);
    const ByteRange part = stored_part(shard);
    MutableBytes stored;
    for (const auto& read : reads_) {
      if (part.length > 0 && read->key().shard == shard) stored = read->bytes(part);
    }
    if (part.length < blocks_.length) {
      Buffer& whole = stripe.padded.emplace_back(blocks_.length);
      copy_bytes(stored, whole.data());
      std::ranges::fill(whole.span().subspan(stored.size()), std::byte{0});
      stored = whole.span();
    }
    stripe.shards[shard] = stored;
  }
  return stripe;
}

Result<> Piece::rebuild(erasure::ShardMask good, const LiveReads& live) {
  Stripe stripe = gather(good);
  LiveReads::Rebuilds wanted = live.rebuilds_beside(key_, blocks_);
  std::erase_if(wanted, [&](const auto& rebuilt) { return (stripe.present & shard_bit(rebuilt->key.shard)) != 0; });
  std::vector<Buffer> made;
  erasure::ShardMask missing = 0;
  for (const auto& rebuilt : wanted) {
    missing |= shard_bit(rebuilt->key.shard);
    stripe.shards[rebuilt->key.shard] = made.emplace_back(blocks_.length).span();
  }
  const auto& codec = core_->view()->codec(extent_.shape);
  auto done = codec.rebuild(stripe.present, missing, std::span(stripe.shards).first(extent_.shape.total()));
  if (!done) return done;
  for (std::size_t i = 0; i < wanted.size(); ++i) wanted[i]->bytes = std::move(made[i]);
  return {};
}

void Piece::settle_for_rebuilt() {
  report_missing();
  reads_.clear();
  detour_.release();
}

/// The wanted shard has arrived, so drop the reads of other shards.
void Piece::settle_for_own() {
  report_missing();
  reads_.assign({own_});
  detour_.release();
}

void Piece::report_missing() {
  for (const auto& read : reads_) read->report_missing();
}

std::optional<Piece::Time> Piece::slow_after() const {
  std::optional<Time> oldest;
  for (const auto& read : reads_) {
    if (!read->is_pending() || given_up(*read)) continue;
    if (!oldest || read->started() < *oldest) oldest = read->started();
  }
  if (!oldest) return std::nullopt;
  return std::max(*oldest + core_->health().patience(), retry_hedge_after_);
}

void Piece::look_for_slow_reads() {
  ReadHealth& health = core_->health();
  const auto now = std::chrono::steady_clock::now();
  bool slow = false;
  for (const auto& read : reads_) {
    if (!read->is_pending() || now - read->started() < health.patience()) continue;
    if (!given_up(*read)) slow = true;
    read->mark_overdue();
  }
  if (!slow || hedging_) return;
  const bool had_memory = static_cast<bool>(detour_);
  hedging_ = afford_detour(true) && health.take_hedge();
  if (hedging_) return;
  if (!had_memory) detour_.release();
  retry_hedge_after_ = now + health.patience();
}

ByteView Piece::bytes() {
  if (own_) return own_->bytes(range_);
  return rebuilt_->bytes.view().subspan(range_.offset - blocks_.offset, range_.length);
}

Error Piece::failure() const {
  unsigned denied = 0, silent = 0;
  unsigned good = static_cast<unsigned>(std::popcount(zeros_));
  unsigned unreachable = extent_.shape.total() - static_cast<unsigned>(std::popcount(asked_));
  for (const auto& read : reads_) {
    const Errc code = read->is_bad() ? read->failure().code : Errc::corrupt;
    good += !read->is_bad() && !read->is_pending();
    denied += code == Errc::not_found;
    silent += read->is_pending() || code == Errc::request_timeout || code == Errc::slow_down;
    unreachable += code == Errc::drive_out || code == Errc::drive_unreachable;
  }
  const std::string extent = to_string(extent_.id);
  const bool gone =
      denied > 0 && denied + unreachable + static_cast<unsigned>(std::popcount(zeros_)) == extent_.shape.total();
  if (gone && unreachable <= extent_.shape.parity) return error(Errc::not_found, "no drive has extent " + extent);
  const std::string stripe = extent + " stripe " + std::to_string(key_.stripe);
  if (good + silent + unreachable >= extent_.shape.data) {
    return error(Errc::durability_unavailable, "fewer than k shards are reachable for extent " + stripe);
  }
  return error(Errc::corrupt, "fewer than k valid shards are left of extent " + stripe);
}

}  // namespace firn::volume
