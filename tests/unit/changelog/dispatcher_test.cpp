#include "firn/changelog/dispatcher.h"

#include <stdexcept>

#include "history.h"
#include "run.h"

namespace firn::metadata::dispatcher_test {

/// The target's setting selects the behaviour of a round: "hang" until the connection is closed, "throw", or succeed.
struct FakeDelivery {
  struct Target {
    std::string behaviour;
    friend bool operator==(const Target&, const Target&) = default;
  };
  struct Connection {
    void close() { closed.cancel(); }
    Target target;
    boost::asio::steady_timer closed;
  };
  struct Gauges {
    Gauges(const std::string&, GroupId) {}
    void set(const changelog::TargetLag&) {}
  };
  using Counters = std::string;
  using Memory = Unit;
  static constexpr Registry kRegistry{"fake", "fake target", "add {}"};
  static constexpr std::string_view kPrefix = "fake/";
  static constexpr std::chrono::hours kPollTimeout{1};

  static auto connect(const boost::asio::any_io_executor& executor, const Target& target) {
    return std::make_shared<Connection>(Connection{target, boost::asio::steady_timer(executor, kPollTimeout)});
  }
  Task<bool> deliver(const changelog::RoundRequest& request, Connection* connection, Counters&, Memory&) const {
    rounds[request.target].push_back(request);
    if (connection->target.behaviour == "throw") throw std::runtime_error("injected");
    if (connection->target.behaviour != "hang") co_return false;
    boost::system::error_code ignored;
    co_await connection->closed.async_wait(boost::asio::redirect_error(boost::asio::use_awaitable, ignored));
    EXPECT_TRUE(request.stopping());
    co_return false;
  }
  static bool note_failure(Counters&, Errc) { return true; }
  static bool is_advancing(const ConsumerStatus&, bool after_failure) { return !after_failure; }

  std::map<std::string, std::vector<changelog::RoundRequest>>& rounds;
};

class Dispatching : public History {
 protected:
  void TearDown() override {
    finish(dispatcher.stop());
    History::TearDown();
  }
  /// Also runs the rounds until each has ended or hangs.
  template <class T>
  T finish(boost::asio::awaitable<T> task) {
    auto result = begin_on(context, std::move(task));
    context.restart();
    while (result.wait_for(std::chrono::seconds(0)) != std::future_status::ready) context.run_one();
    context.poll();
    return result.get();
  }
  jobs::Outcome::Kind poll() { return finish(dispatcher.poll({}))->kind; }
  void set_target(const std::string& name, const std::string& behaviour) {
    const Entry entry = test::run(FakeDelivery::kRegistry.prepare_write(client, name, true)).value();
    ASSERT_TRUE(test::run(FakeDelivery::kRegistry.write(client, entry, encode_value(FakeDelivery::Target{behaviour}))));
  }
  void add_backlog(const std::string& target) {
    new_bucket();
    add("fake/" + target);
    put("key");
  }

  boost::asio::io_context context;
  std::map<std::string, std::vector<changelog::RoundRequest>> rounds;
  changelog::Dispatcher<FakeDelivery> dispatcher{context, client, {rounds}};
};

TEST_F(Dispatching, AHangingTargetFillsOnlyItsOwnSlots) {
  set_target("slow", "hang");
  set_target("fast", "succeed");
  for (int i = 0; i < 6; ++i) {
    add_backlog("slow");
    add_backlog("fast");
  }
  EXPECT_EQ(poll(), jobs::Outcome::Kind::worked);
  EXPECT_EQ(rounds["slow"].size(), dispatcher.kRoundsPerTarget);
  EXPECT_EQ(rounds["fast"].size(), 6U);
}

TEST_F(Dispatching, RoundsOfAConsumerDoNotOverlapAndEndWhenTheTargetChanges) {
  set_target("t", "hang");
  add_backlog("t");
  poll();
  poll();
  ASSERT_EQ(rounds["t"].size(), 1U);
  set_target("t", "succeed");
  poll();
  poll();
  ASSERT_EQ(rounds["t"].size(), 2U);
  EXPECT_TRUE(rounds["t"].back().target_changed);
}

TEST_F(Dispatching, AnExceptionCountsAsAFailureAndNewSettingsEndTheBackoff) {
  set_target("t", "throw");
  add_backlog("t");
  poll();
  set_target("t", "succeed");
  EXPECT_EQ(poll(), jobs::Outcome::Kind::idle);
  ASSERT_EQ(rounds["t"].size(), 2U);
  EXPECT_TRUE(rounds["t"].back().after_failure);
  EXPECT_EQ(poll(), jobs::Outcome::Kind::worked);
}

}  // namespace firn::metadata::dispatcher_test
