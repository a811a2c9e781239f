#include "retention.h"

#include "model_table.h"

namespace firn::iceberg::compaction {
namespace {

TEST(SnapshotRetention, ASnapshotStaysForItsAgeAfterTheCompactionThatReplacedIt) {
  ModelTable table;
  table.append();
  table.now += 1000 * kMinute;
  table.compact({});
  const ExpiryOptions options{.older_than = std::chrono::minutes(60)};
  EXPECT_TRUE(cleanup::plan_expiry(*table.metadata, options, table.now + 60 * kMinute)->empty());
  EXPECT_TRUE(cleanup::plan_overdue(*table.metadata, options, table.now)->empty());
  EXPECT_THAT(cleanup::plan_expiry(*table.metadata, options, table.now + 61 * kMinute)->snapshots,
              testing::ElementsAre(1));
}

TEST(SnapshotRetention, RemovesExactlyTheSnapshotsThatNoRuleKeeps) {
  std::size_t removed = 0;
  for_seeds(300, [&](const auto& below) {
    ModelTable table;
    std::vector<UnixMs> committed(1);  // By id.
    std::set<std::int64_t> tagged;
    for (int count = 1 + below(60); count > 0; --count, table.now += (1 + below(30)) * kMinute) {
      table.sequence_number > 0 && below(4) == 0 ? table.compact({}) : table.append();
      committed.push_back(table.now);
      if (below(15) == 0) table.set_ref(std::to_string(count), "tag", *tagged.insert(table.sequence_number).first);
    }
    const int age = 1 + below(600), least = 1 + below(5), most = 1 + below(80);
    const ExpiryOptions options{.older_than = std::chrono::minutes(age),
                                .retain_last = least,
                                .snapshots_max = most,
                                .keeps_restore_points = false};
    std::set<std::int64_t> expected;
    for (std::int64_t id = 1; id <= table.sequence_number - least; ++id) {
      const bool is_old = table.now - committed.at(static_cast<std::size_t>(id) + 1) > age * kMinute;
      if (!tagged.contains(id) && (is_old || id <= table.sequence_number - most)) expected.insert(id);
    }
    const cleanup::ExpiryPlan plan = *cleanup::plan_expiry(*table.metadata, options, table.now);
    EXPECT_EQ(plan.snapshots, expected);
    EXPECT_TRUE(std::ranges::includes(expected, cleanup::plan_overdue(*table.metadata, options, table.now)->snapshots));
    if (plan.next_change) {
      EXPECT_EQ(cleanup::plan_expiry(*table.metadata, options, *plan.next_change - 1)->snapshots, expected);
    }
    removed += expected.size();
  });
  EXPECT_GT(removed, 1000U);
}

TEST(SnapshotRetention, APlanThatBreaksARefViolatesAnInvariant) {
  ModelTable table;
  for (int i = 0; i < 3; ++i) table.append();
  table.set_ref("audit", "tag", 2);
  const auto check = [&](const cleanup::ExpiryPlan& plan) { return cleanup::check_refs_kept(*table.metadata, plan); };
  EXPECT_TRUE(check({.refs = {"audit"}, .snapshots = {1, 2}}));
  EXPECT_FALSE(check({.snapshots = {2}}));
  EXPECT_FALSE(check({.snapshots = {3}}));
  EXPECT_FALSE(check({.refs = {"main"}}));
  EXPECT_FALSE(check({.snapshots = {1}, .restore_points = {{"hour", 1}}}));
}

}  // namespace
}  // namespace firn::iceberg::compaction
