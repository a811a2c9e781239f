#include "firn/base/transfer_window.h"

#include <gtest/gtest.h>

#include <atomic>
#include <boost/asio/io_context.hpp>
#include <boost/asio/post.hpp>
#include <boost/asio/this_coro.hpp>
#include <boost/asio/use_awaitable.hpp>
#include <future>
#include <stdexcept>
#include <vector>

#include "firn/base/runtime.h"
#include "firn/base/wait_on.h"

namespace firn {
namespace {

namespace asio = boost::asio;

asio::awaitable<void> acquire_into(Budget& budget, std::int64_t units, Budget::Share& share) {
  share = co_await budget.acquire(units);
}

void poll_all(asio::io_context& io) {
  io.restart();
  io.poll();
}

/// Transfers that each stay in flight for `turns` turns of their event loop.
struct FakeTransfers {
  Task<> transfer(std::size_t index) {
    ++started;
    const int now = ++in_flight;
    for (int seen = peak; seen < now && !peak.compare_exchange_weak(seen, now);) {
    }
    const auto executor = co_await asio::this_coro::executor;
    for (int turn = 0; turn < turns; ++turn) co_await asio::post(executor, asio::use_awaitable);
    --in_flight;
    if (index == throwing) throw std::runtime_error("broken");
    if (index == failing) co_return Errc::io_error;
    co_return Unit{};
  }

  Task<> run(std::size_t count, std::uint64_t body_bytes) {
    return run_in_window(
        window, count, [body_bytes](std::size_t) { return transfer_cost(body_bytes); },
        [this](std::size_t index) { return transfer(index); });
  }

  Result<> run_on_one_thread(std::size_t count, std::uint64_t body_bytes) {
    asio::io_context io;
    auto result = begin_on(io, run(count, body_bytes));
    io.run();
    return result.get();
  }

  Budget window{kTransferWindowBytes};
  int turns = 200;
  std::size_t failing = SIZE_MAX, throwing = SIZE_MAX;
  std::atomic<int> started = 0, in_flight = 0, peak = 0;
};

TEST(Budget, ServesWaitersInOrder) {
  asio::io_context io;
  Budget budget(4);
  Budget::Share first = budget.take(3), large, small;
  spawn_quiet(io, acquire_into(budget, 4, large));
  spawn_quiet(io, acquire_into(budget, 1, small));
  poll_all(io);
  EXPECT_FALSE(large || small || budget.has(1));
  first = {};
  poll_all(io);
  EXPECT_TRUE(large && !small);
  large = {};
  poll_all(io);
  EXPECT_TRUE(small && budget.has(3) && !budget.has(4));
}

TEST(Budget, GivesARequestAboveItsCapacityTheEntireBudget) {
  asio::io_context io;
  Budget budget(4);
  Budget::Share overdrawn = budget.take(9), huge;
  spawn_quiet(io, acquire_into(budget, 100, huge));
  poll_all(io);
  EXPECT_FALSE(huge);
  overdrawn = {};
  poll_all(io);
  EXPECT_TRUE(huge && !budget.has(1));
  huge = {};
  EXPECT_TRUE(budget.has(4));
}

TEST(TransferWindow, HoldsManySmallTransfersOrFewLargeOnes) {
  const std::pair<std::uint64_t, int> cases[] = {{0, 128}, {200 << 10, 92}, {1 << 20, 42}, {UINT64_MAX, 16}};
  for (const auto& [body_bytes, expected] : cases) {
    FakeTransfers transfers;
    EXPECT_TRUE(transfers.run_on_one_thread(300, body_bytes));
    EXPECT_EQ(transfers.started, 300);
    EXPECT_EQ(transfers.peak, expected) << body_bytes;
  }
}

TEST(TransferWindow, SharesALowBandwidthLimitAmongFewBodies) {
  EXPECT_EQ(kTransferWindowBytes / transfer_cost(1, 16 << 10), 16);
  EXPECT_EQ(transfer_cost(0, 16 << 10), transfer_cost(0));
  EXPECT_EQ(transfer_cost(1, 1 << 20), transfer_cost(1));
  EXPECT_EQ(transfer_cost(1, 0), transfer_cost(1));
}

TEST(TransferWindow, StartsNothingAfterAFailureAndWaitsForTheRest) {
  FakeTransfers transfers;
  transfers.failing = 0;
  EXPECT_EQ(transfers.run_on_one_thread(300, 1 << 30).code(), Errc::io_error);
  EXPECT_EQ(transfers.started, 16);
  EXPECT_EQ(transfers.in_flight, 0);
  EXPECT_TRUE(transfers.window.has(kTransferWindowBytes));
}

TEST(TransferWindow, ReturnsAnExceptionAsAnError) {
  FakeTransfers transfers;
  transfers.throwing = 2;
  EXPECT_EQ(transfers.run_on_one_thread(3, 0).code(), Errc::internal);
}

TEST(TransferWindow, BoundsTheTransfersOfAllThreadsTogether) {
  Runtime runtime(3);
  runtime.start();
  FakeTransfers transfers;
  transfers.turns = 20;
  std::vector<std::future<Result<>>> runs;
  for (std::size_t i = 0; i < 3; ++i) runs.push_back(begin_on(runtime.io(i), transfers.run(500, 1 << 30)));
  for (auto& run : runs) EXPECT_TRUE(run.get());
  runtime.stop();
  EXPECT_EQ(transfers.started, 1500);
  EXPECT_LE(transfers.peak, 16);
  EXPECT_TRUE(transfers.window.has(kTransferWindowBytes));
}

}  // namespace
}  // namespace firn
