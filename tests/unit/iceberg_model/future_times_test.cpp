#include "firn/iceberg/future_times.h"

#include <boost/json/serialize.hpp>
#include <map>
#include <random>
#include <vector>

#include "firn/base/time_formats.h"
#include "firn/iceberg/table_metadata.h"
#include "json_text.h"

namespace firn::iceberg {
namespace {

using testing::ElementsAre;

constexpr UnixMs kHour = 3'600'000;
constexpr std::string_view kAppend = R"({"operation":"append"})";
constexpr std::string_view kSystemAppend = R"({"operation":"append","engine-name":"firn"})";

/// Times are relative to kNow. Snapshots have the ids 1, 2 and so on.
class FutureTimes : public testing::Test {
 protected:
  void commit(std::string_view updates, UnixMs clock) {
    auto next = table_.apply(list_of(updates), "own.json", kNow + clock);
    ASSERT_EQ(outcome(next), "ok");
    if (*next) table_ = **std::move(next);
  }

  static std::string set_ref(std::string_view name, int id) {
    return fmt::format(R"({{"action":"set-snapshot-ref","ref-name":"{}","snapshot-id":{},"type":"branch"}})", name, id);
  }

  std::string addition(int id, std::string_view summary, UnixMs time) const {
    return fmt::format(R"({{"action":"add-snapshot","snapshot":{{"snapshot-id":{0},"sequence-number":{0},
             "parent-snapshot-id":{4},"timestamp-ms":{1},"schema-id":0,"manifest-list":"list","summary":{2}}}}},{3})",
                       id, kNow + time, summary, is_staged_ ? set_ref("stage", id) : set_ref("main", id), id - 1);
  }

  void add(std::string_view summary, UnixMs time, UnixMs clock) {
    commit(addition(++snapshots_, summary, time), clock);
  }
  void append(UnixMs time, UnixMs clock) { add(kAppend, time, clock); }
  void compact(UnixMs time, UnixMs clock) {
    add(R"({"operation":"replace","firn.job":"compact","engine-name":"firn"})", time, clock);
  }

  static std::string setting(std::string_view property, std::string_view value) {
    return fmt::format(R"({{"action":"set-properties","updates":{{"{}":"{}"}}}})", property, value);
  }

  void set(std::string_view property, UnixMs clock, std::string_view value = "true") {
    commit(setting(property, value), clock);
  }

  /// Like a registered table, or one that an earlier release let a writer date in the future.
  void set_last_update(UnixMs time) {
    json::object document = table_.complete_json();
    document["last-updated-ms"] = kNow + time;
    table_ = *TableMetadata::parse(json::serialize(document));
  }

  std::vector<UnixMs> times(std::string_view list) const {
    std::vector<UnixMs> all;
    const json::object document = table_.complete_json();
    for (const json::value& item : items(document, list)) {
      all.push_back(number(item.as_object(), "timestamp-ms") - kNow);
    }
    return all;
  }

  TableMetadata table_ = *TableMetadata::create(object_of(R"({"schema":{"type":"struct","fields":[]}})"), creation());
  int snapshots_ = 0;
  bool is_staged_ = false;
};

TEST_F(FutureTimes, ARollbackToACompactionKeepsItsTime) {
  append(10, 10);
  compact(20, 20);
  commit(set_ref("main", 1), 30);
  commit(set_ref("main", 2), 100);
  append(50, 100);
  EXPECT_THAT(times("snapshot-log"), ElementsAre(10, 20, 30, 100, 50));
}

TEST_F(FutureTimes, TheClockAloneMovesNothing) {
  append(10, 10);
  compact(kHour, kHour);
  set("any", 100);
  EXPECT_THAT(times("snapshots"), ElementsAre(10, kHour));
  EXPECT_EQ(times("snapshot-log"), times("snapshots"));
}

TEST_F(FutureTimes, AClockBehindTheLastCommitCannotDateAMoveOfMain) {
  append(10, 10);
  is_staged_ = true;
  append(kHour, kHour);
  const auto refused = table_.apply(list_of(set_ref("main", 2)), "own.json", kNow + kHour - kClockSkewMaxMs - 1);
  EXPECT_THAT(outcome(refused), testing::HasSubstr("a time 60 s ahead of the catalog's clock"));
  commit(set_ref("other", 2), 100);
  commit(set_ref("main", 2), kHour);
  EXPECT_THAT(times("snapshot-log"), ElementsAre(10, kHour));
}

TEST_F(FutureTimes, ABranchTakesNoSnapshotFromTheFutureAndNoneBeforeItsParent) {
  append(10, 10);
  is_staged_ = true;
  const auto attempt = [this](std::string_view updates, UnixMs clock) {
    return outcome(table_.apply(list_of(updates), "own.json", kNow + clock));
  };
  EXPECT_THAT(attempt(addition(2, kAppend, kHour), 20), testing::HasSubstr("Snapshot 2 is dated"));
  append(kHour, kHour);
  EXPECT_THAT(attempt(addition(3, kAppend, 25), 25), testing::HasSubstr("The table has a time"));
  EXPECT_THAT(attempt(set_ref("main", 2), kHour - 1), testing::HasSubstr("Commit again later"));
  set(kRepairTimesProperty, 30);
  append(35, 35);
  commit(set_ref("main", 3), 40);
  EXPECT_THAT(times("snapshots"), ElementsAre(10, 29, 35));
}

TEST_F(FutureTimes, AParentInTheFutureIsCheckedWhateverTheTimeOfTheLastCommit) {
  append(10, 10);
  is_staged_ = true;
  append(kHour, kHour);
  set_last_update(20);
  for (const bool is_staged : {true, false}) {
    is_staged_ = is_staged;
    EXPECT_THAT(outcome(table_.apply(list_of(addition(3, kAppend, 30)), "own.json", kNow + 30)),
                testing::HasSubstr("The table has a time"));
  }
}

TEST_F(FutureTimes, OneCommitRepairsAndAppends) {
  append(10, 10);
  append(kHour, kHour);
  commit(addition(3, kAppend, 90) + "," + setting(kRepairTimesProperty, "true"), 100);
  EXPECT_THAT(times("snapshots"), ElementsAre(10, 89, 90));
  EXPECT_THAT(times("snapshot-log"), ElementsAre(99));
}

TEST_F(FutureTimes, ARollbackWithTheRepairIsDatedInThePresent) {
  append(10, 10);
  append(kHour, kHour);
  commit(set_ref("main", 1) + "," + setting(kRepairTimesProperty, rfc3339(kNow + 50)), 100);
  EXPECT_THAT(times("snapshot-log"), ElementsAre(100));
}

TEST_F(FutureTimes, ThePropertyRepairsASnapshotThatIsAheadOfTheLastCommit) {
  append(10, 10);
  append(40'000, 20);
  set(kRepairTimesProperty, 100);
  EXPECT_THAT(times("snapshots"), ElementsAre(10, 100));
  EXPECT_THAT(times("snapshot-log"), ElementsAre(100));
}

TEST_F(FutureTimes, ThePropertyAlsoRepairsTheLastMinute) {
  append(10, 10);
  append(40'000, 40'000);
  set(kRepairTimesProperty, 100, rfc3339(kNow + 5));
  append(110, 110);
  EXPECT_THAT(times("snapshot-log"), ElementsAre(100, 110));
}

TEST_F(FutureTimes, ThePropertyDoesNotTakeASlowWriterForAClockThatWasAhead) {
  append(10, 10);
  append(kHour, kHour);
  append(200, kHour + 50);
  set(kRepairTimesProperty, 2 * kHour, rfc3339(kNow + 100));
  EXPECT_THAT(times("snapshot-log"), ElementsAre(10, kHour, kHour + 1));
}

TEST_F(FutureTimes, AWriterCannotBuildOnACommitInTheFuture) {
  append(kHour, kHour);
  EXPECT_THAT(outcome(table_.apply(list_of(addition(2, kAppend, 30)), "own.json", kNow + 30)),
              testing::HasSubstr("The table has a time"));
}

TEST_F(FutureTimes, AWriterWaitsForTheLastMinuteUnlessOnlyAnotherWriterWasAhead) {
  append(30'000, 10);
  append(20, 20);
  append(kHour, kHour);
  const auto early = table_.apply(list_of(addition(4, kAppend, kHour - 1)), "own.json", kNow + kHour - 1);
  EXPECT_EQ(early.code(), Errc::commit_conflict);
}

TEST_F(FutureTimes, TheLogOfASystemTableStartsAgainAfterDoubtfulTimes) {
  add(kSystemAppend, 10, 10);
  add(kSystemAppend, kHour, kHour);
  add(R"({"operation":"append","engine-name":"firn","firn.doubtful-time":"true"})", kHour + 1, 30);
  compact(kHour + 2, 40);
  EXPECT_THAT(times("snapshot-log"), ElementsAre(kHour + 1, kHour + 2));
  add(kSystemAppend, 2 * kHour, 2 * kHour);
  add(kSystemAppend, 3 * kHour, 3 * kHour);
  EXPECT_THAT(times("snapshot-log"), ElementsAre(2 * kHour, 3 * kHour));
  set(kRepairTimesProperty, 2 * kHour + 100);
  EXPECT_THAT(times("snapshot-log"), ElementsAre(2 * kHour + 99));
}

TEST_F(FutureTimes, ThePropertyNeedsTrueOrAPastTime) {
  append(kHour, kHour);
  set(kRepairTimesProperty, 100, "false");
  EXPECT_THAT(times("snapshots"), ElementsAre(kHour));
  for (const std::string& value : {std::string("yes"), rfc3339(kNow + kHour)}) {
    EXPECT_THAT(outcome(table_.apply(list_of(setting(kRepairTimesProperty, value)), "own.json", kNow)),
                testing::HasSubstr("must be true"));
  }
}

TEST_F(FutureTimes, AWriterFarBehindAnotherIsLoggedAfterIt) {
  append(kHour, kHour);
  compact(kHour + 5, kHour + 5);
  append(10, kHour + 5);
  EXPECT_THAT(times("snapshot-log"), ElementsAre(kHour, kHour + 5, kHour + 6));
}

TEST_F(FutureTimes, FirnsSnapshotFollowsTheHeadUnderAClockThatIsBehind) {
  append(kHour, kHour);
  compact(next_snapshot_time(table_, kNow) - kNow, 0);
  EXPECT_THAT(times("snapshots"), ElementsAre(kHour, kHour + 1));
}

TEST_F(FutureTimes, ThePropertyMovesAnUnloggedParentBeforeItsChild) {
  is_staged_ = true;
  append(kHour, kHour);
  is_staged_ = false;
  append(kHour, kHour);
  set(kRepairTimesProperty, 100);
  EXPECT_THAT(times("snapshots"), ElementsAre(98, 99));
  EXPECT_THAT(times("snapshot-log"), ElementsAre(99));
}

TEST_F(FutureTimes, ACompactionIsDatedAfterItsParentOrTheRollbackToIt) {
  append(10, 10);
  append(20, 20);
  set("any", 500);
  EXPECT_EQ(compaction_time(table_, true), kNow + 21);
  EXPECT_EQ(compaction_time(table_, false), kNow + 500);
  commit(set_ref("main", 1), 600);
  EXPECT_EQ(compaction_time(table_, true), kNow + 601);
}

TEST_F(FutureTimes, ASlowWritersSnapshotFollowsTheCompactionThatItBuildsOn) {
  append(10, 10);
  compact(500, 500);
  append(50, 600);
  EXPECT_THAT(times("snapshots"), ElementsAre(10, 500, 501));
  EXPECT_EQ(times("snapshot-log"), times("snapshots"));
}

TEST_F(FutureTimes, TheLogStartsAgainAtTheCorrectionButMovesNoCorrectCommit) {
  append(10, 10);
  append(500, 500);
  append(kHour, kHour);
  const TableMetadata misdated = table_;
  for (const auto& [corrected, start] : {std::pair(800, 799), std::pair(0, 501)}) {
    table_ = misdated;
    set(kRepairTimesProperty, 1000, rfc3339(kNow + corrected));
    EXPECT_THAT(times("snapshots"), ElementsAre(10, 500, start));
    EXPECT_THAT(times("snapshot-log"), ElementsAre(start));
    EXPECT_EQ(latest_time(table_), kNow + 1000);
    EXPECT_FALSE(table_.property(kRepairTimesProperty));
  }
}

TEST_F(FutureTimes, EveryReadOfThePastIsExactOrFails) {
  std::mt19937 random(1);
  std::map<std::int64_t, int> rows;  // By snapshot: the last append.
  std::map<UnixMs, int> truth;
  int last = 0;
  for (UnixMs now = 1000; now < 400'000; now += 1000) {
    const auto step = last == 0 ? 0 : random() % 40;
    if (step >= 20) compact(compaction_time(table_, true) - kNow, now);
    if (step < 19) append(now, now);
    if (step == 19) {
      append(now + kHour, now + kHour);
      set(kRepairTimesProperty, now + 500);
    }
    if (step < 20) truth[kNow + now] = last = snapshots_;
    rows[snapshots_] = last;
    const HistoryList& log = table_.history().log;
    for (UnixMs time = log.front().time(); time < kNow + now + 900; time += 333) {
      const auto read = std::ranges::upper_bound(log, time, {}, &HistoryItem::time) - 1;
      ASSERT_EQ(rows.at(read->snapshot_id()), std::prev(truth.upper_bound(time))->second) << time - kNow;
    }
  }
}

}  // namespace
}  // namespace firn::iceberg
