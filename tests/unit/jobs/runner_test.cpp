#include "firn/jobs/runner.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <stdexcept>

#include "fake_metadata.h"
#include "fake_volumes.h"
#include "firn/base/wait_on.h"
#include "firn/objects/store.h"
#include "schedule.h"

namespace firn::jobs {
namespace {

using namespace std::chrono_literals;
using metadata::GroupId;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::Not;
using Kind = Outcome::Kind;

constexpr UnixMs kNow = 1'770'000'000'000;

class FixedClock final : public Clock {
 public:
  UnixMs now_ms = kNow;
  UnixMs now_unix_ms() const override { return now_ms; }
  std::chrono::steady_clock::time_point steady_now() const override { return {}; }
};

/// A step that notes how it was called, and does what the test has set.
struct Script {
  Result<Outcome> result = Outcome{};
  bool blocks = false;  ///< Until the step has to stop.
  bool throws = false;
  bool writes = false;  ///< An entry, under the fence.
  std::vector<int> groups;
  std::vector<bool> firsts;

  std::size_t steps() const { return groups.size(); }
  Task<Outcome> step(Run& run) {
    groups.push_back(run.group().value);
    firsts.push_back(run.first());
    if (throws) throw std::runtime_error("a bug");
    if (blocks) {
      run.set_progress({.done = 3, .total = 10});
      co_await run.pause(24h);
    }
    if (writes) {
      metadata::ChangeEntries change{.scope = metadata::group_scope(run.group()), .fence = run.fence()};
      change.changes.push_back({.action = metadata::EntryChange::Action::put, .kind = "cursor"});
      change.changes.back().value = std::to_string(steps());
      CO_TRY(co_await run.context().metadata.execute(change));
    }
    co_return result;
  }
};

Job job_of(Script& script, Scope scope, std::string name = "tidy") {
  return {.name = std::move(name), .scope = scope, .interval = 1h, .step = [&script](Run& run) {
            return script.step(run);
          }};
}

/// Two nodes with the same metadata. The test's own thread runs their coroutines.
class Jobs : public ::testing::Test {
 protected:
  void TearDown() override {
    await(runner.stop());
    await(other.stop());
  }
  Context context() {
    return {.runtime = runtime, .metadata = metadata, .volumes = volumes, .store = store, .clock = clock};
  }
  template <class T>
  T await(boost::asio::awaitable<T> work) {
    auto done = begin_on(runtime.io(0), std::move(work));
    while (done.wait_for(0s) != std::future_status::ready) runtime.io(0).run_one();
    return done.get();
  }
  /// Runs all that is ready.
  void settle() { runtime.io(0).poll(); }
  void start(Runner& on, const Job& job, bool leads = true) {
    on.add(job);
    on.start();
    on.set_cluster_leader(leads);
    settle();
  }
  void wake(Runner& on) {
    ASSERT_TRUE(on.wake("tidy"));
    settle();
  }
  Status status() const { return runner.snapshot().at(0); }
  std::optional<std::string> stored(std::string kind, std::string key = "") {
    const metadata::GetEntry get{.kind = std::move(kind), .key = std::move(key)};
    const auto entry = await(metadata.read(get)).value();
    return entry ? std::optional(entry->value) : std::nullopt;
  }

  Runtime runtime{1};
  test::FakeMetadata metadata;
  test::FakeVolumes volumes;
  objects::Store store{metadata, volumes, {}};
  FixedClock clock;
  MetricRegistry registry, other_registry;
  Script script, other_script;
  Runner runner{context(), registry};
  Runner other{context(), other_registry};
};

TEST_F(Jobs, ANodeJobRunsWithoutLeadershipAndThenWaitsForItsInterval) {
  script.result = Outcome{Kind::worked, "tidied 7 things"};
  start(runner, job_of(script, Scope::node), false);
  EXPECT_EQ(script.steps(), 1U);
  EXPECT_EQ(status().state, State::waiting);
  EXPECT_EQ(status().next_run_ms, kNow + 3'600'000);
  EXPECT_EQ(status().last->result, StepResult::worked);
  EXPECT_EQ(status().last->reason, "tidied 7 things");
  EXPECT_EQ(status().last_success_ms, kNow);
  EXPECT_EQ(stored("job", "tidy"), std::nullopt);
  EXPECT_THAT(registry.text(), HasSubstr("firn_job_runs_total{job_name=\"tidy\"} 1\n"));
  EXPECT_THAT(registry.text(), HasSubstr("firn_job_last_success_seconds{job_name=\"tidy\"} 1770000000\n"));
}

TEST_F(Jobs, AQuietJobRunsAgainAfterAChangeAWakeOrItsTime) {
  metadata.changes = 1;
  script.result = Outcome{.quiet = 30s};
  Job job = job_of(script, Scope::node);
  job.interval = 1ms;
  start(runner, job);
  const auto steps_after_some_intervals = [this] {
    for (int i = 0; i < 20; ++i) runtime.io(0).run_one();
    return script.steps();
  };
  EXPECT_EQ(steps_after_some_intervals(), 1U);
  ++metadata.changes;
  EXPECT_EQ(steps_after_some_intervals(), 2U);
  wake(runner);
  EXPECT_EQ(steps_after_some_intervals(), 3U);
  clock.now_ms += 29'000;
  EXPECT_EQ(steps_after_some_intervals(), 3U);
  EXPECT_EQ(status().last_success_ms, clock.now_ms);
  EXPECT_GT(status().runs, 3U);
  clock.now_ms += 1'000;
  EXPECT_EQ(steps_after_some_intervals(), 4U);
  clock.now_ms -= 3'600'000;
  EXPECT_EQ(steps_after_some_intervals(), 5U);
}

TEST_F(Jobs, ALeaderJobRunsOnlyWhileTheNodeLeads) {
  start(runner, job_of(script, Scope::cluster_leader), false);
  wake(runner);
  EXPECT_EQ(script.steps(), 0U);
  EXPECT_EQ(status().state, State::standby);
  runner.set_cluster_leader(true);
  settle();
  wake(runner);
  runner.set_cluster_leader(false);
  wake(runner);
  EXPECT_EQ(status().state, State::standby);
  EXPECT_EQ(status().next_run_ms, std::nullopt);
  runner.set_cluster_leader(true);
  settle();
  EXPECT_THAT(script.firsts, ElementsAre(true, false, true));
}

TEST_F(Jobs, AGroupJobRunsForEachGroupThatTheNodeLeads) {
  metadata.group_count = 3;
  Job job = job_of(script, Scope::group_leader);
  job.fenced = false;
  start(runner, job);
  EXPECT_EQ(script.steps(), 0U);
  runner.set_group_leader(GroupId{2}, true);
  settle();
  runner.set_group_leader(GroupId{1}, true);
  runner.set_group_leader(GroupId{2}, false);
  settle();
  wake(runner);
  EXPECT_THAT(script.groups, ElementsAre(2, 1, 1));
  ASSERT_EQ(runner.snapshot().size(), 3U);
  EXPECT_EQ(runner.snapshot()[1].group, GroupId{1});
  EXPECT_EQ(runner.snapshot()[1].state, State::waiting);
  EXPECT_EQ(runner.snapshot()[2].state, State::standby);
}

TEST_F(Jobs, AJobThatIsAddedLaterRunsIfItsScopeIsActive) {
  runner.start();
  runner.set_cluster_leader(true);
  runner.add(job_of(script, Scope::cluster_leader));
  runner.add(job_of(other_script, Scope::group_leader, "another"));
  settle();
  EXPECT_EQ(script.steps(), 1U);
  EXPECT_EQ(other_script.steps(), 0U);
}

TEST_F(Jobs, WakingRunsOnlyTheNamedJob) {
  runner.add(job_of(other_script, Scope::node, "another"));
  start(runner, job_of(script, Scope::node));
  wake(runner);
  EXPECT_EQ(script.steps(), 2U);
  EXPECT_EQ(other_script.steps(), 1U);
  EXPECT_FALSE(runner.wake("unknown"));
}

Task<Outcome> wake_during_first_step(Runner& runner, Run& run) {
  if (run.first()) runner.wake("tidy");
  co_await run.pause(1ms);
  co_return Outcome{};
}

TEST_F(Jobs, AWakeDuringAStepIsNotLost) {
  start(runner, {.name = "tidy", .interval = 1h, .step = [this](jobs::Run& run) {
                   return wake_during_first_step(runner, run);
                 }});
  while (status().state == State::running) runtime.io(0).run_one();
  EXPECT_EQ(status().runs, 2U);
}

TEST_F(Jobs, FailuresBackOffUntilAStepSucceeds) {
  script.result = error(Errc::drive_out, "drive 3");
  Job job = job_of(script, Scope::node);
  job.retry_max = 5s;
  start(runner, job);
  std::vector<UnixMs> pauses;
  for (int failure = 0; failure < 5; ++failure) {
    if (failure > 0) wake(runner);
    EXPECT_EQ(status().state, State::backoff);
    pauses.push_back(status().next_run_ms.value() - kNow);
  }
  EXPECT_THAT(pauses, ElementsAre(1'000, 2'000, 4'000, 5'000, 5'000));
  EXPECT_EQ(status().last->reason, "drive_out: drive 3");
  EXPECT_THAT(registry.text(), HasSubstr("firn_job_failures_total{job_name=\"tidy\"} 5\n"));
  EXPECT_THAT(registry.text(), Not(HasSubstr("firn_job_last_success_seconds{")));
  script.result = Outcome{};
  wake(runner);
  EXPECT_EQ(status().state, State::waiting);
  script.result = Errc::drive_out;
  wake(runner);
  EXPECT_EQ(status().next_run_ms, kNow + 1'000);
}

TEST_F(Jobs, AnExceptionIsAFailureAndTheJobGoesOn) {
  script.throws = true;
  start(runner, job_of(script, Scope::node));
  EXPECT_EQ(status().last->reason, "internal: a bug");
  script.throws = false;
  wake(runner);
  EXPECT_EQ(status().last->result, StepResult::idle);
}

TEST_F(Jobs, ProgressShowsWhileAStepRunsAndStoppingEndsTheStep) {
  script.blocks = true;
  start(runner, job_of(script, Scope::node));
  EXPECT_EQ(status().state, State::running);
  EXPECT_EQ(status().progress.done, 3U);
  EXPECT_EQ(status().progress.total, 10U);
  EXPECT_THAT(registry.text(), HasSubstr("firn_job_progress_done{job_name=\"tidy\"} 3\n"));
  EXPECT_THAT(registry.text(), HasSubstr("firn_job_progress_planned{job_name=\"tidy\"} 10\n"));
  await(runner.stop());
  EXPECT_EQ(status().state, State::stopped);
  EXPECT_EQ(status().last->result, StepResult::cancelled);
  EXPECT_EQ(status().failures, 0U);
  EXPECT_THAT(registry.text(), Not(HasSubstr("firn_job_progress_done{")));
}

TEST_F(Jobs, AStepEndsWhenLeadershipIsLostEvenIfItReturnsAtOnce) {
  script.blocks = true;
  start(runner, job_of(script, Scope::cluster_leader));
  script.blocks = false;
  runner.set_cluster_leader(false);
  runner.set_cluster_leader(true);
  settle();
  EXPECT_THAT(script.firsts, ElementsAre(true, true));
  EXPECT_EQ(status().attempt, 2U);
}

TEST_F(Jobs, TheWriteOfADeposedRunnerIsRejected) {
  script.writes = other_script.writes = true;
  start(runner, job_of(script, Scope::cluster_leader));
  EXPECT_EQ(status().attempt, 1U);
  EXPECT_EQ(stored("cursor"), "1");
  start(other, job_of(other_script, Scope::cluster_leader));  // The first node does not know yet.
  EXPECT_EQ(other.snapshot().at(0).attempt, 2U);
  wake(runner);
  EXPECT_EQ(script.steps(), 2U);
  EXPECT_THAT(status().last->reason, HasSubstr("stale_attempt"));
  EXPECT_EQ(status().attempt, 0U);
  EXPECT_EQ(stored("cursor"), "1");
  wake(other);
  EXPECT_EQ(stored("cursor"), "2");
}

TEST_F(Jobs, TheLeaderTakesOverAgainAfterAStaleNodeRaisedTheAttempt) {
  script.writes = true;
  start(runner, job_of(script, Scope::cluster_leader));
  start(other, job_of(other_script, Scope::cluster_leader));
  other.set_cluster_leader(false);
  wake(runner);
  wake(runner);
  EXPECT_EQ(status().attempt, 3U);
  EXPECT_EQ(stored("cursor"), "3");
  EXPECT_THAT(script.firsts, ElementsAre(true, false, true));
}

TEST_F(Jobs, AJobThatIsNotFencedStoresNothingAndHasNoValidFence) {
  script.writes = true;
  Job job = job_of(script, Scope::cluster_leader);
  job.fenced = false;
  start(runner, job);
  EXPECT_THAT(status().last->reason, HasSubstr("stale_attempt"));
  EXPECT_EQ(stored("job", "tidy"), std::nullopt);
}

TEST_F(Jobs, TheAttemptIsRaisedOnlyOnceTheFeatureLevelIs) {
  metadata.feature_level = 1;
  start(runner, job_of(script, Scope::cluster_leader));
  EXPECT_EQ(status().last->result, StepResult::idle) << "a proposal would have failed";
  EXPECT_EQ(status().attempt, 0U);
  metadata.feature_level = 2;
  wake(runner);
  EXPECT_EQ(status().attempt, 1U);
}

TEST(Schedule, ShortensAfterWorkAndLengthensWhileIdle) {
  Schedule schedule(Job{.interval = 5s, .interval_min = 1s});
  EXPECT_EQ(schedule.after(Kind::idle), 2s);
  EXPECT_EQ(schedule.after(Kind::idle), 4s);
  EXPECT_EQ(schedule.after(Kind::idle), 5s);
  EXPECT_EQ(schedule.after(Kind::more), 0s);
  EXPECT_EQ(schedule.after(Kind::worked), 1s);
}

}  // namespace
}  // namespace firn::jobs
