#include "firn/iceberg/future_times.h"

#include <vector>

#include "firn/iceberg/table_metadata.h"
#include "json_text.h"

namespace firn::iceberg {
namespace {

using testing::ElementsAre;

constexpr UnixMs kHour = 3'600'000;

/// Times are relative to kNow. Snapshots have the ids 1, 2 and so on.
class FutureTimes : public testing::Test {
 protected:
  void commit(std::string_view updates, UnixMs clock) {
    auto next = table_.apply(list_of(updates), "own.json", kNow + clock);
    ASSERT_EQ(outcome(next), "ok");
    if (*next) table_ = **std::move(next);
  }

  static std::string move_main(int id) {
    return fmt::format(R"({{"action":"set-snapshot-ref","ref-name":"main","snapshot-id":{},"type":"branch"}})", id);
  }

  void add(std::string_view summary, UnixMs time, UnixMs clock) {
    const int id = ++snapshots_;
    commit(fmt::format(R"({{"action":"add-snapshot","snapshot":{{"snapshot-id":{0},"sequence-number":{0},
             "timestamp-ms":{1},"manifest-list":"list","summary":{2}}}}},{3})",
                       id, kNow + time, summary, move_main(id)),
           clock);
  }

  void append(UnixMs time, UnixMs clock) { add(R"({"operation":"append"})", time, clock); }
  void compact(UnixMs time) { add(R"({"operation":"replace","firn.job":"compact"})", time, time); }

  void set(std::string_view property, UnixMs clock) {
    commit(fmt::format(R"({{"action":"set-properties","updates":{{"{}":"true"}}}})", property), clock);
  }

  std::vector<UnixMs> times(std::string_view list) const {
    std::vector<UnixMs> all;
    for (const json::value& item : items(table_.json(), list)) {
      all.push_back(number(item.as_object(), "timestamp-ms") - kNow);
    }
    return all;
  }

  bool is_repairable(UnixMs clock) const { return has_own_future_times(table_.json(), kNow + clock); }

  TableMetadata table_ = *TableMetadata::create(object_of(R"({"schema":{"type":"struct","fields":[]}})"), creation());
  int snapshots_ = 0;
};

TEST_F(FutureTimes, AnEmptyCommitCorrectsCompactionsAndTheMetadataLog) {
  append(10, 10);
  compact(kHour);
  compact(2 * kHour);
  EXPECT_FALSE(is_repairable(2 * kHour - kClockSkewMaxMs));
  ASSERT_TRUE(is_repairable(100));
  commit("", 100);
  EXPECT_THAT(times("snapshots"), ElementsAre(10, 98, 99));
  EXPECT_THAT(times("snapshot-log"), ElementsAre(10, 98, 99));
  EXPECT_THAT(times("metadata-log"), ElementsAre(0, 10, 100, 100));
  EXPECT_EQ(number(table_.json(), "last-updated-ms"), kNow + 100);
  EXPECT_FALSE(is_repairable(100));
}

TEST_F(FutureTimes, ACommitWithoutASnapshotIsCorrectedToo) {
  append(10, 10);
  set("any", kHour);
  commit("", 100);
  EXPECT_EQ(number(table_.json(), "last-updated-ms"), kNow + 100);
  EXPECT_THAT(times("snapshots"), ElementsAre(10));
}

TEST_F(FutureTimes, AWritersSnapshotKeepsItsTimeAfterALaterCompaction) {
  append(10, 10);
  compact(kHour);
  append(50, kHour + 1);
  compact(kHour + 2);
  append(kHour + 2, kHour + 3);
  EXPECT_THAT(times("snapshots"), ElementsAre(10, 49, 50, kHour + 1, kHour + 2));
  EXPECT_EQ(times("snapshot-log"), times("snapshots"));
  const json::object& summary = child(items(table_.json(), "snapshots").at(1).as_object(), "summary");
  EXPECT_EQ(optional_text(summary, kOriginalTimeKey), std::to_string(kNow + kHour));
}

TEST_F(FutureTimes, AClockThatIsBehindAWriterChangesNoTime) {
  append(kHour, kHour);
  compact(2 * kHour);
  EXPECT_FALSE(is_repairable(100));
  set("any", 100);
  EXPECT_THAT(times("snapshot-log"), ElementsAre(kHour, 2 * kHour));
  commit(R"({"action":"remove-snapshots","snapshot-ids":[1]})", 2 * kHour);
  set("other", 100);
  EXPECT_THAT(times("snapshots"), ElementsAre(2 * kHour));
}

TEST_F(FutureTimes, AWriterFarBehindAnotherIsLoggedAfterIt) {
  append(kHour, kHour);
  append(10, kHour);
  EXPECT_THAT(times("snapshot-log"), ElementsAre(kHour, kHour + 1));
}

TEST_F(FutureTimes, ARollbackToACompactionKeepsItsTime) {
  append(10, 10);
  compact(20);
  append(30, 30);
  commit(move_main(2), kHour);
  set("any", 100);
  EXPECT_THAT(times("snapshot-log"), ElementsAre(10, 20, 30, kHour));
}

TEST_F(FutureTimes, ThePropertyGivesEachSnapshotOfAWriterItsOwnTime) {
  append(10, 10);
  append(kHour, kHour);
  append(kHour + 1, kHour + 1);
  set(kRepairTimesProperty, 100);
  EXPECT_THAT(times("snapshots"), ElementsAre(10, 98, 99));
  EXPECT_THAT(times("snapshot-log"), ElementsAre(10, 98, 99));
  EXPECT_FALSE(table_.property(kRepairTimesProperty));
}

}  // namespace
}  // namespace firn::iceberg
