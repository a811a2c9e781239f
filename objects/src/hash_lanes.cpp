#include "src/hash_lanes.h"

#include <algorithm>
#include <boost/asio/post.hpp>
#include <boost/asio/this_coro.hpp>
#include <utility>

namespace firn::objects {
namespace {

namespace asio = boost::asio;

/// Fewer bytes are hashed sooner than they are brought together with others.
constexpr std::size_t kWorthwhileBytes = 8 * 1024;
/// More bodies than the widest vector unit has lanes need not be waited for.
constexpr std::size_t kTogetherMax = 16;
/// Bytes stop waiting for other bodies after this many event loop turns without a new one. The first turn polls the
/// sockets, and the second reads them.
constexpr unsigned kQuietTurns = 2;
/// This many bytes wait one more turn: hashing with a second body halves their cost, and its client may need a moment.
constexpr std::size_t kBytesForTurn = 128 * 1024;

}  // namespace

HashLanes& HashLanes::here() {
  static thread_local HashLanes lanes;
  return lanes;
}

asio::awaitable<void> HashLanes::update(BodyHasher& hasher, ByteView bytes, BlockSink& sink) {
  if (bytes.size() < kWorthwhileBytes) {
    hasher.update(bytes);
    sink.take(bytes);
    co_return;
  }
  const auto executor = co_await asio::this_coro::executor;
  co_await asio::async_initiate<const asio::use_awaitable_t<>, void()>(
      [&](Waiter waiter) {
        updates_.push_back({&hasher, bytes, &sink});
        waiters_.push_back(std::move(waiter));
        if (updates_.size() == 1) gather(executor, 1, quiet_turns());
      },
      asio::use_awaitable);
}

unsigned HashLanes::quiet_turns() const {
  std::size_t longest = 0;
  for (const BodyUpdate& update : updates_) longest = std::max(longest, update.bytes.size());
  return kQuietTurns + static_cast<unsigned>(longest / kBytesForTurn);
}

void HashLanes::gather(const asio::any_io_executor& executor, std::size_t seen, unsigned turns_left) {
  asio::post(executor, [this, executor, seen, turns_left] {
    const std::size_t together = updates_.size();
    const unsigned turns = together > seen ? quiet_turns() : turns_left - 1;
    if (turns == 0 || together >= kTogetherMax) return run(executor);
    gather(executor, together, turns);
  });
}

void HashLanes::run(const asio::any_io_executor& executor) {
  auto updates = std::exchange(updates_, {});
  auto waiters = std::exchange(waiters_, {});
  update_side_by_side(updates);
  for (std::size_t i = 0; i < updates.size(); ++i) {
    if (updates[i].bytes.empty()) {
      asio::post(std::move(waiters[i]));
    } else {
      updates_.push_back(updates[i]);
      waiters_.push_back(std::move(waiters[i]));
    }
  }
  if (!updates_.empty()) gather(executor, updates_.size(), quiet_turns());
}

}  // namespace firn::objects
