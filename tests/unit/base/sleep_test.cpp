#include "firn/base/sleep.h"

#include <gtest/gtest.h>

#include <boost/asio/bind_cancellation_slot.hpp>
#include <boost/asio/cancellation_signal.hpp>
#include <boost/asio/co_spawn.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/asio/post.hpp>
#include <exception>
#include <optional>

namespace firn {
namespace {

class Sleep : public testing::Test {
 protected:
  using Steady = std::chrono::steady_clock;
  static constexpr std::chrono::milliseconds kShort{5};
  static constexpr std::chrono::seconds kLong{30};

  void start(boost::asio::awaitable<void> sleeper) {
    const auto done = [this](const std::exception_ptr& thrown) { threw_ = thrown != nullptr; };
    boost::asio::co_spawn(io_, std::move(sleeper), boost::asio::bind_cancellation_slot(signal_.slot(), done));
  }
  void finish() {
    io_.run();
    io_.restart();
  }
  void cancel_while_asleep() {
    io_.poll();
    ASSERT_FALSE(threw_.has_value());
    signal_.emit(boost::asio::cancellation_type::terminal);
    finish();
  }
  boost::asio::awaitable<void> record_try_sleep(std::chrono::nanoseconds duration) {
    result_ = co_await try_sleep(duration);
  }
  boost::asio::awaitable<void> record_whether_sleep_yields(bool& yielded) {
    boost::asio::post(io_, [this] { other_work_ran_ = true; });
    co_await async_sleep(-kLong);
    yielded = other_work_ran_;
  }

  boost::asio::cancellation_signal signal_;
  boost::asio::io_context io_;
  std::optional<bool> threw_;
  Result<> result_ = Errc::internal;
  bool other_work_ran_ = false;
};

TEST_F(Sleep, LastsAtLeastTheGivenTime) {
  const auto begun = Steady::now();
  start(async_sleep(kShort));
  finish();
  EXPECT_GE(Steady::now(), begun + kShort);
  EXPECT_EQ(threw_, false);
}

TEST_F(Sleep, LastsUntilTheDeadline) {
  const auto deadline = Steady::now() + kShort;
  start(async_sleep_until(deadline));
  finish();
  EXPECT_GE(Steady::now(), deadline);
  EXPECT_EQ(threw_, false);
}

TEST_F(Sleep, YieldsEvenIfTheTimeHasPassed) {
  bool yielded = false;
  start(record_whether_sleep_yields(yielded));
  finish();
  EXPECT_TRUE(yielded);
}

TEST_F(Sleep, ThrowsWhenCancelled) {
  start(async_sleep(kLong));
  cancel_while_asleep();
  EXPECT_EQ(threw_, true);
}

TEST_F(Sleep, TrySleepSucceedsAfterTheGivenTime) {
  const auto begun = Steady::now();
  start(record_try_sleep(kShort));
  finish();
  EXPECT_GE(Steady::now(), begun + kShort);
  EXPECT_TRUE(result_);
}

TEST_F(Sleep, TrySleepReturnsItsCancellation) {
  start(record_try_sleep(kLong));
  cancel_while_asleep();
  EXPECT_EQ(threw_, false);
  EXPECT_EQ(result_.code(), Errc::cancelled);
}

}  // namespace
}  // namespace firn
