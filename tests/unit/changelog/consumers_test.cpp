#include "firn/metadata/consumers.h"

#include "history.h"
#include "run.h"

namespace firn::metadata::consumers_test {

class LogConsumers : public History {};

TEST_F(LogConsumers, AReaderStopsAtItsLimitAtTheLastSequenceAndAtTheHead) {
  ChangeReader reader(client, add("c"));
  for (const char* key : {"a", "b", "c", "d"}) put(key);
  EXPECT_EQ(test::run(reader.next(2))->size(), 2U);
  EXPECT_EQ(test::run(reader.next(2, 3))->size(), 1U);
  EXPECT_TRUE(test::run(reader.next(2, 3))->empty());
  EXPECT_TRUE(reader.has_more());
  EXPECT_EQ(test::run(reader.next(2))->at(0).key, "d");
  EXPECT_FALSE(reader.has_more());
  EXPECT_EQ(reader.position(), status("c").head);
}

TEST_F(LogConsumers, ALostConsumerRestartsOnceAndStillHoldsBytes) {
  ChangeReader reader(client, add("c", true));
  put("a");
  trim(1);
  EXPECT_EQ(test::run(reader.next(1)).code(), Errc::consumer_lost);
  const ConsumerStatus lost = status("c");
  EXPECT_EQ(lag_changes(lost), 1U);
  ASSERT_TRUE(test::run(restart_with_scan(client, lost.consumer)));
  EXPECT_EQ(test::run(restart_with_scan(client, lost.consumer)).code(), Errc::revision_mismatch);
  EXPECT_EQ(lag_changes(status("c")), 0U);
  EXPECT_TRUE(status("c").consumer.scanning);
  EXPECT_TRUE(status("c").consumer.holds_bytes);
}

TEST_F(LogConsumers, AreFoundByTheirWholeName) {
  add("push/ab");
  EXPECT_FALSE(test::run(find_consumer(client, bucket, "push/a")).value());
  EXPECT_TRUE(test::run(find_consumer(client, bucket, "push/ab")).value());
}

TEST_F(LogConsumers, AreListedAcrossPages) {
  add("other");
  for (int buckets = 0; buckets < 5; ++buckets) {
    new_bucket();
    ChangeConsumers command{.bucket = bucket};
    for (std::uint32_t i = 0; i <= kPageRowsMax / 5; ++i)
      command.consumers.push_back({.name = "push/" + std::to_string(i)});
    ASSERT_TRUE(execute(command));
  }
  EXPECT_EQ(test::run(list_all_consumers(client, "push/"))->size(), kPageRowsMax + 5);
}

}  // namespace firn::metadata::consumers_test
