#include <algorithm>
#include <random>
#include <set>

#include "typed_machine.h"

namespace firn::metadata {
namespace {

/// Table 1, `db.t`, pins the file "live".
class Guard : public WarehouseTest {
 protected:
  Guard() {
    write({"live", "new"});
    EXPECT_TRUE(commit(creation(1, "t", {"live"})));
  }
  std::optional<Errc> remove(const std::string& key) {
    return machine.apply_for<std::vector<Deleted>>(DeleteObjects{bucket, {{.key = key}}}).value().at(0).failure;
  }
  /// A release for the table's current version.
  ReleaseFiles release(Keys keys, std::uint8_t number = 1) {
    const Table now = table(number);
    return {.bucket = bucket, .id = now.id, .version = now.version, .keys = std::move(keys), .settles = now.unsettled};
  }
  Result<CatalogChange> expire() {
    TableChange change = update(1);
    change.unsettle = true;
    return commit(change);
  }
};

TEST_F(Guard, RejectsOverwriteRenameAndCompletedUpload) {
  const Answer put = machine.apply(put_inline(bucket, "live", "other"));
  EXPECT_EQ(put.code(), Errc::object_pinned);
  EXPECT_NE(put.error().message.find("db.t"), std::string::npos);
  EXPECT_EQ(machine.apply(RenameObject{bucket, "live", "elsewhere"}).code(), Errc::object_pinned);
  EXPECT_EQ(machine.apply(RenameObject{bucket, "new", "live"}).code(), Errc::object_pinned);

  const Uuid upload = id(9);
  ASSERT_TRUE(machine.apply(CreateUpload{bucket, {.id = upload, .key = "live"}}));
  ASSERT_TRUE(machine.apply(PutPart{bucket, "live", upload, {.number = 1, .size_bytes = 1, .etag = etag(1)}, {"x"}}));
  EXPECT_EQ(machine.apply(CompleteUpload{bucket, "live", upload, {{1, etag(1)}}}).code(), Errc::object_pinned);
  EXPECT_EQ(query::find_object(machine.state, bucket, "live", false).value().object.size_bytes, 4U);
  EXPECT_EQ(query::usage(machine.state, bucket).value().objects, 2U);
  EXPECT_TRUE(machine.apply(PutTags{bucket, "live", {{"a", "b"}}}));
}

TEST_F(Guard, RejectsADeletionPerKey) {
  const auto all =
      machine.apply_for<std::vector<Deleted>>(DeleteObjects{bucket, {{.key = "live"}, {.key = "new"}}}).value();
  EXPECT_EQ(all.at(0).failure, Errc::object_pinned);
  EXPECT_NE(all.at(0).message.find("db.t"), std::string::npos);
  EXPECT_TRUE(all.at(1).existed);
  EXPECT_TRUE(query::find_object(machine.state, bucket, "live", false));
}

TEST_F(Guard, AsksToWaitUntilAnExpiryIsReleased) {
  ASSERT_TRUE(expire());
  EXPECT_EQ(remove("live"), Errc::table_unsettled);
  ASSERT_TRUE(execute(release({"live"})));
  EXPECT_EQ(remove("live"), std::nullopt);
  EXPECT_EQ(pending(), 0U);
}

TEST_F(Guard, HoldsASharedFileUntilEveryTableLetsGo) {
  ASSERT_TRUE(commit(creation(2, "u", {"live"})));
  EXPECT_EQ(read(GetPins{bucket, {"live", "new"}}).value(), (GetPins::Response{{id(1), id(2)}, {}}));
  ASSERT_TRUE(expire());
  EXPECT_EQ(remove("live"), Errc::object_pinned);
  ASSERT_TRUE(execute(DropTable{.bucket = bucket, .name = named("u")}));
  EXPECT_EQ(remove("live"), Errc::table_unsettled);
  ASSERT_TRUE(execute(DropTable{.bucket = bucket, .name = named("t")}));
  EXPECT_EQ(remove("live"), std::nullopt);
}

TEST_F(Guard, CanBeSwitchedOffWhilePinsAreKept) {
  ASSERT_TRUE(execute(ConfigureTable{.bucket = bucket, .id = id(1), .guard_off = true}));
  TableChange change = update(1, {"new"});
  ASSERT_TRUE(commit(change));
  EXPECT_EQ(remove("live"), std::nullopt);
  ASSERT_TRUE(execute(ConfigureTable{.bucket = bucket, .id = id(1), .guard_off = false}));
  EXPECT_EQ(remove("new"), Errc::object_pinned);
}

TEST_F(Guard, UnpinsThePreviousMetadataFileWithTheCommit) {
  TableChange change = update(1, {"new"});
  change.unpin = {"live"};
  ASSERT_TRUE(commit(change));
  EXPECT_EQ(pins(1), Keys{"new"});
  EXPECT_EQ(pending(), 0U);
}

TEST_F(Guard, PinsAFileOnlyIfItExistsInTheVersionThatWasRead) {
  TableChange change = update(1, {"new"});
  change.pins[0].order = query::find_object(machine.state, bucket, "new", false).value().object.order;
  write({"new"});
  EXPECT_EQ(commit(change).code(), Errc::missing_table_file);
  ASSERT_EQ(remove("new"), std::nullopt);
  EXPECT_EQ(commit(update(1, {"new"})).code(), Errc::missing_table_file);
  EXPECT_EQ(execute(PinFiles{bucket, id(1), files({"new"})}).code(), Errc::missing_table_file);
  EXPECT_EQ(table(1).pointer.metadata_location, "first");
}

TEST_F(Guard, RejectsAReleaseThatWasComputedAtAnEarlierVersion) {
  ASSERT_TRUE(expire());
  const ReleaseFiles stale = release({"live"});
  ASSERT_TRUE(commit(update(1, {"live"})));
  EXPECT_EQ(execute(stale).code(), Errc::revision_mismatch);
  EXPECT_EQ(pins(1), Keys{"live"});
}

TEST_F(Guard, RejectsACommitWhosePinsAheadMayHaveBeenReleased) {
  TableChange change = update(1);
  change.expected_releases = execute(PinFiles{bucket, id(1), files({"new"})}).value().releases;
  EXPECT_EQ(remove("new"), Errc::table_unsettled);
  ASSERT_TRUE(execute(release({"new"})));
  EXPECT_EQ(commit(change).code(), Errc::precondition_failed);
  change.expected_releases = execute(PinFiles{bucket, id(1), files({"new"})}).value().releases;
  EXPECT_TRUE(commit(change));
}

TEST_F(Guard, RejectsACreationWhoseStagedRowWasForgotten) {
  PinFiles ahead{.bucket = bucket, .id = id(2), .files = files({"new"})};
  EXPECT_EQ(execute(ahead).code(), Errc::no_such_table);
  ahead.stage = true;
  TableChange create = creation(2, "u");
  create.expected_releases = execute(ahead).value().releases;
  EXPECT_EQ(remove("new"), Errc::table_unsettled);
  ReleaseFiles abandon = release({"new"}, 2);
  abandon.forget = true;
  ASSERT_TRUE(execute(abandon));
  EXPECT_EQ(commit(create).code(), Errc::precondition_failed);
  const Revision restaged = execute(ahead).value().releases;
  EXPECT_EQ(commit(create).code(), Errc::precondition_failed);
  create.expected_releases = restaged;
  EXPECT_TRUE(commit(create));
}

TEST_F(Guard, StaysUnsettledWhenFilesArePinnedBehindARelease) {
  ASSERT_TRUE(expire());
  const ReleaseFiles scanned = release({"live"});
  ASSERT_TRUE(execute(PinFiles{bucket, id(1), files({"new"})}));
  EXPECT_NE(execute(scanned).value().unsettled, kAbsent);
}

/// Writers, an expiry, releasers and a remover each plan on one state and execute on a later one.
class GuardModel : public Guard {
 protected:
  struct Plan {
    TableChange change;
    std::set<std::string> reachable;
  };

  void plan_commit(const std::string& key, unsigned how) {
    Plan plan{update(1), reachable};
    if (plan.reachable.erase(key) != 0) {
      plan.change.unsettle = true;
    } else if (plan.reachable.insert(key); how == 0) {
      plan.change.pins = files({key});
    } else {
      const Result<Table> ahead = execute(PinFiles{bucket, id(1), files({key})});
      if (!ahead) return;
      plan.change.expected_releases = ahead->releases;
    }
    commits.push_back(std::move(plan));
  }
  void plan_release() {
    Keys unreachable = pins(1);
    std::erase_if(unreachable, [this](const std::string& key) { return reachable.contains(key); });
    releases.push_back(release(std::move(unreachable)));
  }
  void step(unsigned what, const std::string& key) {
    if (what < 2) plan_commit(key, what);
    if (what == 2) plan_release();
    if (what == 3) (void)remove(key);
    if (what == 4) (void)machine.apply(put_inline(bucket, key, "rows"));
    if (what == 5 && !releases.empty()) {
      (void)execute(releases.back());
      releases.pop_back();
    }
    if (what >= 6 && !commits.empty()) {
      if (commit(commits.back().change)) ++committed, reachable = commits.back().reachable;
      commits.pop_back();
    }
  }

  std::set<std::string> reachable{"live"};
  std::vector<Plan> commits;
  std::vector<ReleaseFiles> releases;
  int committed = 0;
};

TEST_F(GuardModel, NeverLosesALiveFileOrLeavesASettledTableWithStalePins) {
  std::mt19937 random(1);  // NOLINT(cert-msc32-c,cert-msc51-cpp): a fixed seed makes failures reproducible.
  for (int i = 0; i < 30'000; ++i) {
    const auto what = static_cast<unsigned>(random() % 8);
    step(what, random() % 2 == 0 ? "live" : "new");
    const Keys pinned = pins(1), expected(reachable.begin(), reachable.end());
    for (const std::string& key : reachable) ASSERT_TRUE(query::find_object(machine.state, bucket, key, false)) << i;
    ASSERT_TRUE(std::ranges::includes(pinned, expected)) << i;
    ASSERT_TRUE(table(1).unsettled != kAbsent || pinned == expected) << i;
  }
  EXPECT_GT(committed, 1'000);
}

}  // namespace
}  // namespace firn::metadata
