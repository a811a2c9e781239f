#include "firn/iceberg/future_times.h"

#include <boost/json/serialize.hpp>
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
             "parent-snapshot-id":{4},"timestamp-ms":{1},"manifest-list":"list","summary":{2}}}}},{3})",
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

TEST_F(FutureTimes, CompactionsMoveBeforeTheNextSnapshotOfAWriter) {
  append(10, 10);
  compact(kHour, kHour);
  compact(2 * kHour, 2 * kHour);
  append(50, 100);
  compact(3 * kHour, 3 * kHour);
  append(3 * kHour, 3 * kHour);
  EXPECT_THAT(times("snapshots"), ElementsAre(10, 48, 49, 50, 3 * kHour - 1, 3 * kHour));
  EXPECT_EQ(times("snapshot-log"), times("snapshots"));
  EXPECT_EQ(original_time(table_.history().snapshots.at(1).as_object()), kNow + kHour);
}

TEST_F(FutureTimes, ACompactionMovesAfterItsParentHasExpired) {
  append(10, 10);
  compact(kHour, kHour);
  commit(R"({"action":"remove-snapshots","snapshot-ids":[1]})", kHour);
  append(50, 50);
  EXPECT_THAT(times("snapshot-log"), ElementsAre(49, 50));
}

TEST_F(FutureTimes, ACompactionMovesBeforeItsChildOnAnotherBranch) {
  append(10, 10);
  compact(kHour, kHour);
  is_staged_ = true;
  append(50, 50);
  EXPECT_THAT(times("snapshot-log"), ElementsAre(10, 49));
}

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
  EXPECT_EQ(times("snapshot-log"), times("snapshots"));
}

TEST_F(FutureTimes, AnAppendWithTheRepairStaysAfterTheCorrectionIfItsWriterIsSlightlyAhead) {
  append(10, 10);
  append(kHour, kHour);
  commit(setting(kRepairTimesProperty, rfc3339(kNow + 50)) + "," + addition(3, kAppend, 105), 100);
  EXPECT_THAT(times("snapshots"), ElementsAre(10, 49, 99));
  EXPECT_EQ(times("snapshot-log"), times("snapshots"));
}

TEST_F(FutureTimes, ARollbackWithTheRepairIsDatedInThePresent) {
  append(10, 10);
  append(kHour, kHour);
  commit(set_ref("main", 1) + "," + setting(kRepairTimesProperty, rfc3339(kNow + 50)), 100);
  EXPECT_THAT(times("snapshot-log"), ElementsAre(10, 49, 99));
}

TEST_F(FutureTimes, ThePropertyRepairsASnapshotThatIsAheadOfTheLastCommit) {
  append(10, 10);
  append(40'000, 20);
  set(kRepairTimesProperty, 100);
  EXPECT_THAT(times("snapshots"), ElementsAre(10, 99));
  EXPECT_EQ(times("snapshot-log"), times("snapshots"));
}

TEST_F(FutureTimes, ThePropertyAlsoRepairsTheLastMinute) {
  append(10, 10);
  append(40'000, 40'000);
  set(kRepairTimesProperty, 100, rfc3339(kNow + 5));
  append(110, 110);
  EXPECT_THAT(times("snapshot-log"), ElementsAre(10, 99, 110));
}

TEST_F(FutureTimes, ThePropertyDoesNotTakeASlowWriterForAClockThatWasAhead) {
  append(10, 10);
  append(kHour, kHour);
  append(200, kHour + 50);
  set(kRepairTimesProperty, 2 * kHour, rfc3339(kNow + 100));
  EXPECT_THAT(times("snapshot-log"), ElementsAre(10, kHour, kHour + 1));
}

TEST_F(FutureTimes, ASnapshotAfterTheCorrectionMovesItsAncestorsBeforeIt) {
  append(10, 10);
  append(kHour, kHour);
  append(kHour + 5, kHour + 5);
  append(200, kHour + 50);
  set(kRepairTimesProperty, 2 * kHour, rfc3339(kNow + 100));
  EXPECT_THAT(times("snapshots"), ElementsAre(10, 198, 199, 200));
  EXPECT_EQ(original_time(table_.history().snapshots.at(1).as_object()), kNow + kHour);
}

TEST_F(FutureTimes, ASnapshotBeforeTheCorrectionMovesAfterItsParent) {
  append(10, 10);
  append(kHour, kHour);
  append(200, kHour + 50);
  is_staged_ = true;
  append(300, kHour + 60);
  append(kHour + 70, kHour + 70);
  set(kRepairTimesProperty, 2 * kHour);
  EXPECT_THAT(times("snapshots"), ElementsAre(10, kHour, kHour + 1, kHour + 2, kHour + 70));
  EXPECT_FALSE(*table_.apply(repair_updates(), "own.json", kNow + 3 * kHour));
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

TEST_F(FutureTimes, ARightWriterUnderTheWrongClockIsNoSignOfTheCorrection) {
  append(10, 10);
  append(kHour, kHour);
  append(20, kHour + 10);
  append(kHour + 20, kHour + 20);
  set(kRepairTimesProperty, 1000, rfc3339(kNow + 100));
  EXPECT_THAT(times("snapshot-log"), ElementsAre(10, 19, 20, 99));
}

TEST_F(FutureTimes, ATimeOfTheCorrectionRepairsAnInvertedTableAfterTheFutureHasPassed) {
  append(10, 10);
  append(kHour, kHour);
  append(200, kHour);
  set(kRepairTimesProperty, 2 * kHour);
  EXPECT_THAT(times("snapshots"), ElementsAre(10, kHour, kHour + 1));
  set(kRepairTimesProperty, 2 * kHour, rfc3339(kNow + 100));
  EXPECT_THAT(times("snapshots"), ElementsAre(10, 199, 200));
  EXPECT_EQ(times("snapshot-log"), times("snapshots"));
}

TEST_F(FutureTimes, ATimeOfTheCorrectionBeforeTheWholeHistoryIsRefused) {
  append(10, 10);
  append(kHour, kHour);
  const std::string repair = setting(kRepairTimesProperty, rfc3339(kNow));
  for (const std::string& updates : {repair, repair + "," + set_ref("main", 1)}) {
    EXPECT_THAT(outcome(table_.apply(list_of(updates), "own.json", kNow + 100)),
                testing::HasSubstr("before the table's history"));
  }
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

TEST_F(FutureTimes, TheTimeOfTheCorrectionBoundsAllCommitsOfTheWrongClock) {
  append(10, 10);
  append(500, 500);  // Wrong, but in the past by the time of the repair.
  append(kHour, kHour);
  set(kRepairTimesProperty, 1000, rfc3339(kNow + 100));
  EXPECT_THAT(times("snapshots"), ElementsAre(10, 98, 99));
  EXPECT_EQ(times("snapshot-log"), times("snapshots"));
  EXPECT_EQ(original_time(table_.history().snapshots.at(1).as_object()), kNow + 500);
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

TEST_F(FutureTimes, ThePropertyForgetsAnOriginalTimeInTheFuture) {
  append(10, 10);
  compact(kHour, kHour);
  append(50, 50);
  set(kRepairTimesProperty, 100);
  EXPECT_EQ(original_time(table_.history().snapshots.at(1).as_object()), kNow + 49);
}

TEST_F(FutureTimes, ThePropertyKeepsTheCorrectTimesOfLaterCommits) {
  append(10, 10);
  append(35, 35);  // Wrong, but in the past by the time of the repair.
  append(kHour, kHour);
  append(30, kHour);  // The log has these two after the future entry.
  append(40, kHour);
  commit(set_ref("main", 4) + "," + json::serialize(repair_updates().front()), 100);
  EXPECT_THAT(times("snapshots"), ElementsAre(10, 28, 29, 30, 40));
  EXPECT_THAT(times("snapshot-log"), ElementsAre(10, 28, 29, 30, 40, 99));
  EXPECT_THAT(times("metadata-log"), ElementsAre(0, 10, 35, 100, 100, 100));
  EXPECT_EQ(number(table_.json(), "last-updated-ms"), kNow + 100);
  EXPECT_FALSE(table_.property(kRepairTimesProperty));
}

}  // namespace
}  // namespace firn::iceberg
