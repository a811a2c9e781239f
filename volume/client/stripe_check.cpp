#include "stripe_check.h"

#include <algorithm>
#include <bit>
#include <string>
#include <utility>
#include <vector>

#include "firn/base/byte_copy.h"

namespace firn::volume {

boost::asio::awaitable<void> StripeCheck::read() {
  const auto done = std::make_shared<Event>();  // Shared with reads that outlive this check.
  const std::shared_ptr<const View> view = core_->view();
  const StripeSet* set = view->find_set(extent_.set);
  if (!set || set->shape != extent_.shape) co_return;
  for (std::uint8_t shard = 0; shard < extent_.shape.total(); ++shard) {
    if (view->sources(*set, shard).empty()) continue;
    reads_[shard] = start_read(view, {.shard = shard, .bytes = stored_bytes(shard)}, done);
  }
  co_await wait_for_answers(*core_, reads_, *done);
  for (std::uint8_t shard = 0; shard < extent_.shape.total(); ++shard) {
    if (reads_[shard] && reads_[shard]->check() == ShardRead::State::good) take(shard, reads_[shard]);
  }
}

boost::asio::awaitable<void> StripeCheck::search() {
  const std::shared_ptr<const View> view = core_->view();
  const StripeSet* set = view->find_set(extent_.set);
  if (!set || set->shape != extent_.shape) co_return;
  for (std::uint8_t shard = 0; shard < extent_.shape.total(); ++shard) {
    if (std::popcount(good_) >= extent_.shape.data) co_return;
    if (!(good_ & shard_bit(shard))) co_await search(view, shard);
  }
}

std::shared_ptr<ShardRead> StripeCheck::start_read(std::shared_ptr<const View> view, const Wanted& wanted,
                                                   std::shared_ptr<Event> done) {
  const ShardRead::Request request{.extent = extent_,
                                   .key = extent_.key(stripe_, wanted.shard),
                                   .blocks = {0, wanted.bytes},
                                   .tell_damage = false,
                                   .from = wanted.from};
  return ShardRead::start(core_, std::move(view), request, std::move(done));
}

boost::asio::awaitable<void> StripeCheck::search(std::shared_ptr<const View> view, std::uint8_t shard) {
  const auto done = std::make_shared<Event>();  // Shared with reads that outlive this check.
  const Sources asked = view->sources(*view->find_set(extent_.set), shard);
  std::vector<std::shared_ptr<ShardRead>> heads;
  for (const auto& [drive, entry] : view->map().drives) {
    if (!view->map().is_in(drive) || !view->service(drive) || std::ranges::count(asked, drive) > 0) continue;
    heads.push_back(start_read(view, {.shard = shard, .bytes = 0, .from = drive}, done));
  }
  co_await wait_for_answers(*core_, heads, *done);
  for (const auto& head : heads) {
    if (head->check() != ShardRead::State::good) continue;
    const auto read = start_read(view, {.shard = shard, .bytes = stored_bytes(shard), .from = head->drive()}, done);
    co_await wait_for_answers(*core_, std::span(&read, 1), *done);
    if (read->check() != ShardRead::State::good) continue;
    take(shard, read);
    strays_ |= shard_bit(shard);
    co_return;
  }
}

void StripeCheck::take(std::uint8_t shard, std::shared_ptr<ShardRead> read) {
  good_ |= shard_bit(shard);
  owner_ = BucketId{read->header().owner_bucket};
  reads_[shard] = std::move(read);
}

bool StripeCheck::gone() const {
  unsigned denied = 0;
  for (const auto& read : reads_) {
    if (!read) continue;
    if (read->is_good()) return false;
    if (!read->is_bad()) continue;  // Still pending.
    const Errc code = read->failure().code;
    if (code == Errc::not_found) {
      ++denied;
    } else if (code != Errc::drive_out && code != Errc::drive_unreachable) {
      return false;
    }
  }
  return denied >= extent_.shape.data;
}

erasure::ShardMask StripeCheck::unreachable() const {
  erasure::ShardMask shards = 0;
  for (std::uint8_t shard = 0; shard < extent_.shape.total(); ++shard) {
    const auto& read = reads_[shard];
    if (read && read->is_good()) continue;
    const Errc code = read && read->is_bad() ? read->failure().code : Errc::drive_unreachable;
    const bool is_silent = code == Errc::request_timeout || code == Errc::slow_down;
    if (is_silent || code == Errc::drive_out || code == Errc::drive_unreachable) shards |= shard_bit(shard);
  }
  return shards;
}

MutableBytes StripeCheck::chunk(std::uint8_t shard) {
  const std::uint32_t chunk_bytes = extent_.geometry.chunk_bytes(stripe_);
  const std::uint32_t stored = stored_bytes(shard);
  if (stored == chunk_bytes) return reads_[shard]->bytes({0, stored});
  if (padded_[shard].empty()) {
    padded_[shard] = Buffer(chunk_bytes);
    std::ranges::fill(padded_[shard].span(), std::byte{0});
    if (stored > 0) copy_bytes(reads_[shard]->bytes({0, stored}), padded_[shard].data());
  }
  return padded_[shard].span();
}

Result<> StripeCheck::rebuild(erasure::ShardMask wanted) {
  std::array<MutableBytes, kShardsMax> shards;
  const erasure::ShardMask computed = wanted & ~strays_;
  erasure::ShardMask sources = 0;
  for (std::uint8_t shard = 0; shard < extent_.shape.total(); ++shard) {
    if (wanted & shard_bit(shard)) rebuilt_[shard] = Buffer(extent_.geometry.chunk_bytes(stripe_));
    if (wanted & strays_ & shard_bit(shard)) copy_bytes(chunk(shard), rebuilt_[shard].data());
    if (computed & shard_bit(shard)) {
      shards[shard] = rebuilt_[shard].span();
    } else if ((good_ & shard_bit(shard)) && std::popcount(sources) < extent_.shape.data) {
      sources |= shard_bit(shard);
      shards[shard] = chunk(shard);
    }
  }
  if (std::popcount(sources) < extent_.shape.data) {
    const std::string place = "extent " + to_string(extent_.id) + " stripe " + std::to_string(stripe_);
    if (std::popcount(sources | (unreachable() & ~wanted)) >= extent_.shape.data) {
      return error(Errc::durability_unavailable, "fewer than k shards are reachable for " + place);
    }
    return error(Errc::corrupt, "fewer than k valid shards are left of " + place);
  }
  return core_->view()->codec(extent_.shape).rebuild(sources, computed, std::span(shards).first(extent_.shape.total()));
}

bool StripeCheck::differs(std::uint8_t shard) {
  return !(good_ & ~strays_ & shard_bit(shard)) || !same_bytes(chunk(shard), rebuilt_[shard].view());
}

Result<erasure::ShardMask> StripeCheck::misfits() {
  erasure::ShardMask rest = good_;
  for (int i = 0; i < extent_.shape.data && rest; ++i) rest &= rest - 1;  // The first k decide.
  if (rest == 0) return erasure::ShardMask{0};
  if (auto computed = rebuild(rest); !computed) return std::move(computed).error();
  erasure::ShardMask misfits = 0;
  for (std::uint8_t shard = 0; shard < extent_.shape.total(); ++shard) {
    if ((rest & shard_bit(shard)) && differs(shard)) misfits |= shard_bit(shard);
  }
  return misfits;
}

}  // namespace firn::volume
