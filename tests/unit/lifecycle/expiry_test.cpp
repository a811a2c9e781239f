#include <algorithm>

#include "firn/metadata/due_keys.h"
#include "key_plan.h"
#include "lifecycle/due_index.h"
#include "typed_machine.h"

namespace firn::metadata {
namespace {

constexpr std::chrono::milliseconds kDay = std::chrono::hours(24);
constexpr UnixMs kDayMs = kDay.count();

/// A bucket with rules. Apply needs only their revision.
class Expiry : public WarehouseTest {
 protected:
  Expiry() { change_rules(); }

  void change_rules(EntryChange::Action action = EntryChange::Action::put) {
    rules = execute(ChangeEntries{bucket, {{action, std::string(kLifecycleKind), "", "rules"}}}).value();
  }
  void enable_versioning() { ASSERT_TRUE(execute(ConfigureVersioning{bucket, Versioning::State::enabled})); }
  void remove(const std::string& key, std::optional<VersionId> version = {}) {
    const DeleteObjects command{bucket, {{.key = key, .version = version}}};
    ASSERT_EQ(machine.apply_for<std::vector<Deleted>>(command).value().at(0).failure, std::nullopt);
  }
  std::vector<KeyedVersion> versions(const std::string& key) {
    return read(ScanVersions{.bucket = bucket, .prefix = key, .exact = true}).value().rows;
  }
  /// Version `number`, counted from the newest, as due now.
  ExpectedVersion seen(const std::string& key, std::size_t number = 0) {
    ExpectedVersion expected = expect_unchanged(versions(key).at(number));
    expected.due_ms = machine.now_ms;
    return expected;
  }
  std::optional<Errc> expire(const ExpectedVersion& version) {
    return execute(ExpireVersions{bucket, rules, {version}}).value().at(0);
  }

  Revision rules = kAbsent;
};

TEST_F(Expiry, GoesByTheTimeOfItsOwnCommand) {
  write({"a"});
  ExpectedVersion version = seen("a");
  version.due_ms += kDayMs;
  EXPECT_EQ(expire(version), Errc::precondition_failed);
  // A node with a wrong clock raises the state's time for good.
  machine.now_ms += 2 * kDayMs;
  write({"b"});
  machine.now_ms -= 2 * kDayMs;
  EXPECT_EQ(expire(version), Errc::precondition_failed);
  machine.now_ms += kDayMs;
  EXPECT_EQ(expire(version), std::nullopt);
  EXPECT_TRUE(versions("a").empty());
}

TEST_F(Expiry, SparesAVersionThatWasReplacedOrRetaggedAfterItsEvaluation) {
  write({"replaced", "retagged"});
  const ExpectedVersion replaced = seen("replaced"), retagged = seen("retagged");
  write({"replaced"});
  ASSERT_TRUE(machine.apply(PutTags{bucket, "retagged", {{"keep", "yes"}}}));
  EXPECT_EQ(expire(replaced), Errc::precondition_failed);
  EXPECT_EQ(expire(retagged), Errc::precondition_failed);
  EXPECT_EQ(query::usage(machine.state, bucket).value().objects, 2U);
}

TEST_F(Expiry, IsRejectedAfterTheRulesHaveChanged) {
  write({"a"});
  const ExpireVersions command{bucket, rules, {seen("a")}};
  change_rules();
  EXPECT_EQ(execute(command).code(), Errc::stale_attempt);
  change_rules(EntryChange::Action::remove);
  EXPECT_EQ(execute(command).code(), Errc::stale_attempt);
  EXPECT_EQ(versions("a").size(), 1U);
}

TEST_F(Expiry, SparesANoncurrentVersionThatHasMovedUp) {
  enable_versioning();
  write({"a", "a", "a"});
  ExpectedVersion oldest = seen("a", 2);
  oldest.newer_noncurrent_min = 1;
  remove("a", seen("a", 1).version);
  EXPECT_EQ(expire(oldest), Errc::precondition_failed);
  oldest.newer_noncurrent_min = 0;
  remove("a", seen("a").version);
  EXPECT_EQ(expire(oldest), Errc::precondition_failed);
  EXPECT_EQ(versions("a").size(), 1U);
}

TEST_F(Expiry, NeverUncoversADeletedVersion) {
  enable_versioning();
  write({"a"});
  EXPECT_EQ(expire(seen("a")), std::nullopt);
  ASSERT_TRUE(versions("a").at(0).object.delete_marker);
  EXPECT_EQ(expire(seen("a")), Errc::precondition_failed);
  EXPECT_EQ(expire(seen("a", 1)), std::nullopt);
  EXPECT_EQ(expire(seen("a")), std::nullopt);
  EXPECT_TRUE(versions("a").empty());
}

TEST_F(Expiry, SparesALockedVersion) {
  ASSERT_TRUE(
      execute(ConfigureVersioning{bucket, Versioning::State::enabled, DefaultRetention{RetentionMode::governance, 1}}));
  write({"a", "a"});
  EXPECT_EQ(expire(seen("a", 1)), Errc::object_locked);
  machine.now_ms += 2 * kDayMs;
  EXPECT_EQ(expire(seen("a", 1)), std::nullopt);
}

TEST_F(Expiry, SparesTheFilesOfATableWhoseGuardIsOff) {
  enable_versioning();
  write({"t/live", "t/hidden", "t/unknown"});
  ASSERT_TRUE(commit(creation(1, "t", {"t/live", "t/hidden"})));
  Table row = table(1);
  row.guard_off = true;
  row.fully_pinned = false;
  Transaction changes(machine.state);
  kTableRows.put(changes, bucket, encode(row.id), row);
  if (row.is_pending()) put_row(changes, kPendingRows.family, kPendingRows.key(bucket, encode(row.id)), {});
  machine.state.commit(changes);
  remove("t/hidden");
  EXPECT_EQ(expire(seen("t/live")), Errc::object_pinned);
  EXPECT_EQ(expire(seen("t/hidden", 1)), Errc::object_pinned);
  EXPECT_EQ(expire(seen("t/unknown")), Errc::table_unsettled);
}

TEST_F(Expiry, LeavesTheRestToTheNextCommandAfterManySlices) {
  write({"source", "last"});
  const Slice slice = versions("source").at(0).object.slices.at(0);
  ExpireVersions command{bucket, rules};
  for (const std::string key : {"a", "b", "c", "d"}) {
    PutObject copy{.bucket = bucket, .key = key, .size_bytes = slice.length * kSlicesPerBatch / 4, .etag = etag(1)};
    copy.body.slices.assign(kSlicesPerBatch / 4, slice);
    ASSERT_TRUE(machine.apply(copy));
    command.versions.push_back(seen(key));
  }
  command.versions.push_back(seen("last"));
  EXPECT_EQ(execute(command).value(), (ExpireVersions::Response{{}, {}, {}, {}, Errc::slow_down}));
  EXPECT_EQ(expire(seen("last")), std::nullopt);
}

TEST_F(Expiry, AbortsAnUploadOnlyWhenItIsDue) {
  ASSERT_TRUE(machine.apply(CreateUpload{bucket, {.id = id(9), .key = "a"}}));
  const ExpireVersions command{.bucket = bucket, .rules = rules, .uploads = {{"a", id(9), machine.now_ms + 1}}};
  EXPECT_EQ(execute(command).value().at(0), Errc::precondition_failed);
  ++machine.now_ms;
  EXPECT_EQ(execute(command).value().at(0), std::nullopt);
  EXPECT_EQ(execute(command).value().at(0), Errc::no_such_upload);
}

class DueIndex : public Expiry {
 protected:
  void hint(const std::string& key, UnixMs in_ms = 0) {
    ASSERT_TRUE(execute(AddDueKeys{bucket, {{DueQueue::expiry, key, machine.now_ms + in_ms}}}));
  }
  std::vector<DueKey> due(UnixMs in_ms = 0) {
    return read(ReadDueKeys{bucket, DueQueue::expiry, machine.now_ms + in_ms}).value().rows;
  }
  void update(std::vector<DueUpdate> updates) {
    ASSERT_TRUE(execute(UpdateDueKeys{bucket, DueQueue::expiry, rules, std::move(updates), machine.now_ms + 1000}));
  }
  std::size_t index_rows() const {
    const auto in_index = [](const auto& row) { return row.first[0] == 'D' || row.first[0] == 'E'; };
    return static_cast<std::size_t>(std::ranges::count_if(machine.state.rows(Family::extents), in_index) +
                                    std::ranges::count_if(machine.state.rows(Family::buckets), in_index));
  }
  /// One batch, as the engine runs it. Returns its keys.
  Keys run_batch(const lifecycle::Rules& applied) {
    ++machine.now_ms;
    Keys keys;
    for (const DueKey& key : due()) {
      const lifecycle::KeyPlan plan(key, DueQueue::expiry, {applied, kDay}, lifecycle::Pace(kDay), machine.now_ms);
      EXPECT_TRUE(lifecycle::check_steps(key, plan.steps(), kDayMs, machine.now_ms));
      for (const lifecycle::Step& step : plan.steps()) EXPECT_EQ(expire(step.version), std::nullopt);
      update({plan.update(machine.now_ms)});
      keys.push_back(key.key);
    }
    return keys;
  }
};

TEST_F(DueIndex, KeepsOneItemPerKeyAtItsEarliestHint) {
  for (const UnixMs in_ms : {500, 300, 900, 300, 700}) hint("a", in_ms);
  EXPECT_EQ(index_rows(), 3U);
  EXPECT_TRUE(due(299).empty());
  EXPECT_EQ(due(300).size(), 1U);
}

TEST_F(DueIndex, KeepsAHintThatArrivesDuringAnEvaluation) {
  hint("a");
  const DueKey first = due().at(0);
  hint("a", 5000);
  update({{"a", first.revision, kNeverDue}});
  ASSERT_EQ(due(5000).size(), 1U);

  update({{"a", due(5000).at(0).revision, 0, DueProgress{}}});
  hint("a", 5000);
  update({{"a", due().at(0).revision, kNeverDue}});
  EXPECT_TRUE(due(4999).empty());
  update({{"a", due(5000).at(0).revision, kNeverDue}});
  EXPECT_EQ(index_rows(), 1U);
}

TEST_F(DueIndex, ListsAQueueOnlyWhenItNeedsAWorker) {
  const auto listed = [&](UnixMs in_ms) { return read(ListDueQueues{.now_ms = machine.now_ms + in_ms})->due.size(); };
  hint("late", kDayMs);
  update({});
  EXPECT_EQ(listed(999), 0U);
  EXPECT_EQ(listed(1000), 1U);
  hint("soon", 10);
  EXPECT_EQ(listed(10), 1U);
  EXPECT_EQ(due(10).size(), 1U);
}

TEST_F(DueIndex, TakesAKeyWithManyVersionsInTurnsWithTheOthers) {
  enable_versioning();
  write(Keys(600, "long"));
  write(Keys(5, "short"));
  machine.now_ms += 3 * kDayMs;
  hint("long");
  hint("short");
  const lifecycle::Rules keep_three{{{.noncurrent_expiration_days = 1, .newer_noncurrent_versions = 3}}};
  EXPECT_EQ(run_batch(keep_three), (Keys{"long", "short"}));
  EXPECT_EQ(versions("short").size(), 4U);
  EXPECT_EQ(run_batch(keep_three), Keys{"long"});
  EXPECT_EQ(run_batch(keep_three), Keys{"long"});
  EXPECT_EQ(versions("long").size(), 4U);
  EXPECT_EQ(index_rows(), 1U);
}

TEST_F(DueIndex, DropsAPinnedKeyUntilItsPinIsReleased) {
  write({"t/file"});
  ASSERT_TRUE(commit(creation(1, "t", {"t/file"})));
  const lifecycle::Rules all{{{.expiration_date_ms = 0}}};
  hint("t/file");
  EXPECT_EQ(run_batch(all).size(), 1U);
  EXPECT_TRUE(due(100 * kDayMs).empty());
  ASSERT_TRUE(execute(ReleaseFiles{
      .bucket = bucket, .id = id(1), .version = table(1).version, .keys = {"t/file"}, .fully_pinned = true}));
  EXPECT_EQ(run_batch(all).size(), 1U);
  EXPECT_TRUE(versions("t/file").empty());
}

TEST_F(DueIndex, MovesOnlyTheNoncurrentVersionsOfAnUnpinnedFileInATable) {
  enable_versioning();
  write({"t/orphan", "t/orphan"});
  const lifecycle::Transition at_once{.days = 0, .tier = "COLD"};
  const lifecycle::Rules both{{{.transitions = {at_once}, .noncurrent_transitions = {at_once}}}};
  const DueKey key{.key = "t/orphan", .claim = TableClaim::located, .versions = versions("t/orphan")};
  const lifecycle::KeyPlan plan(key, DueQueue::transition, {both, kDay}, lifecycle::Pace(kDay), machine.now_ms);
  ASSERT_EQ(plan.steps().size(), 1U);
  EXPECT_FALSE(plan.steps()[0].version.latest);
  EXPECT_LT(plan.update(machine.now_ms).next_ms, kNeverDue);
}

TEST_F(DueIndex, IsErasedWithTheRulesOrTheBucket) {
  for (int i = 0; i < 1200; ++i) hint(std::to_string(i), i);
  EXPECT_FALSE(execute(ClearDueKeys{bucket}).value());
  EXPECT_EQ(index_rows(), 2401U);
  change_rules(EntryChange::Action::remove);
  EXPECT_TRUE(execute(ClearDueKeys{bucket}).value());
  EXPECT_FALSE(execute(ClearDueKeys{bucket}).value());
  hint("a");
  EXPECT_EQ(index_rows(), 0U);

  bucket = machine.make_bucket("short-lived");
  change_rules();
  for (int i = 0; i < 300; ++i) hint(std::to_string(i), i);
  ASSERT_TRUE(machine.apply(DeleteBucket{"short-lived"}));
  EXPECT_EQ(machine.problem(), "");
  while (machine.apply_for<SweepState>(SweepBucket{bucket, 50}).value().more) continue;
  EXPECT_EQ(index_rows(), 0U);
}

TEST(LifecycleInvariants, AStepNeedsARuleThatSelectsItsVersionAndIsDue) {
  DueKey key{.key = "logs/a", .versions = {{.key = "logs/a", .latest = true}}};
  const auto accepts = [&](const lifecycle::Rule& rule) {
    const lifecycle::Step step{.action = {.rule = &rule}, .version = expect_unchanged(key.versions[0])};
    return lifecycle::check_steps(key, {step}, kDayMs, 2 * kDayMs).has_value();
  };
  EXPECT_TRUE(accepts({.filter = {.prefix = "logs/"}, .expiration_days = 1}));
  EXPECT_FALSE(accepts({.filter = {.prefix = "tmp/"}, .expiration_days = 1}));
  EXPECT_FALSE(accepts({.filter = {.tags = {{"class", "tmp"}}}, .expiration_days = 1}));
  EXPECT_FALSE(accepts({.enabled = false, .expiration_days = 1}));
  EXPECT_FALSE(accepts({.expiration_days = 3}));
  EXPECT_FALSE(accepts({.noncurrent_expiration_days = 1}));

  key.versions[0].latest = false;
  EXPECT_TRUE(accepts({.noncurrent_expiration_days = 1}));
  EXPECT_FALSE(accepts({.noncurrent_expiration_days = 3}));
  EXPECT_FALSE(accepts({.noncurrent_expiration_days = 1, .newer_noncurrent_versions = 1}));

  key.versions[0].latest = key.versions[0].object.delete_marker = true;
  EXPECT_TRUE(accepts({.expired_delete_marker = true}));
  key.versions.emplace_back();
  EXPECT_FALSE(accepts({.expired_delete_marker = true}));
}

}  // namespace
}  // namespace firn::metadata
