#include "tiers/tier_rows.h"

#include "typed_machine.h"

namespace firn::metadata {
namespace {

using Objects = ChangeTierObjects::Action;
using Results = std::vector<std::optional<Errc>>;
constexpr UnixMs kDay = 86'400'000;
const Results kMoved(1);

/// Each key has the four bytes "rows".
class Tiers : public WarehouseTest {
 protected:
  Tiers() { EXPECT_TRUE(change(ChangeTier::Action::admit)); }

  static Uuid object(std::uint8_t number) { return {{0, number}}; }
  Result<> change(ChangeTier::Action action) { return execute(ChangeTier{{}, "COLD", action}); }
  Result<std::uint64_t> change(Objects action, std::uint8_t number) {
    return execute(ChangeTierObjects{{}, "COLD", action, {object(number)}});
  }
  Result<> begin(std::uint8_t number, std::uint64_t bytes) {
    return execute(BeginTierUpload{{}, "COLD", object(number), bytes});
  }
  Object record(const std::string& key) { return query::find_object(machine.state, bucket, key, false).value().object; }
  VersionRef ref(const std::string& key) { return {bucket, key, {}, record(key).order}; }
  MoveVersions moving(std::uint8_t number, const Keys& keys) {
    MoveVersions command{.bucket = bucket, .tier = "COLD"};
    for (const std::string& key : keys) {
      const TierSlice slice{object(number), 4 * keys.size(), 4 * command.moves.size(), 4};
      command.moves.push_back({expect_unchanged({key, record(key), true}), {slice}});
    }
    return command;
  }
  void write_to_tier(std::uint8_t number, const Keys& keys) {
    write(keys);
    ASSERT_TRUE(begin(number, 4 * keys.size()));
    ASSERT_EQ(execute(moving(number, keys)).value(), Results(keys.size()));
  }
  void restore(const std::string& key, std::uint32_t days) {
    ASSERT_TRUE(execute(RequestRestore{.bucket = bucket, .key = key, .days = days}).value());
    ASSERT_TRUE(execute(FinishRestore{{}, ref(key), BodyRef{.inline_bytes = "rows"}, kDay}));
  }
  void remove(const std::string& key) { ASSERT_TRUE(machine.apply(DeleteObjects{bucket, {{key}}})); }
  std::vector<TierWork> queue(TierQueue which) {
    return read(ListTierWork{{}, "COLD", which, machine.now_ms + 100 * kDay}).value().rows;
  }
  TierState tier() { return read(ListTiers{}).value().at(0); }
  void restore_metadata() {
    ASSERT_TRUE(machine.leap(machine.now_ms));
    ++machine.shard_epoch;
  }
};

TEST_F(Tiers, AMoveDropsTheLocalBytesAndKeepsTheIdentity) {
  write({"a"});
  const Object before = record("a");
  ASSERT_TRUE(begin(1, 4));
  ASSERT_EQ(execute(moving(1, {"a"})).value(), kMoved);
  const Object after = record("a");
  EXPECT_TRUE(after.is_remote());
  EXPECT_TRUE(after.order == before.order && after.etag == before.etag && after.modified_ms == before.modified_ms);
  EXPECT_EQ(tier().referenced_bytes, 4U);
  EXPECT_TRUE(queue(TierQueue::uploads).empty());
  EXPECT_EQ(change(Objects::abandon_upload, 1).value(), 0U);
  EXPECT_EQ(change(Objects::queue_orphan, 1).value(), 0U);
  EXPECT_EQ(change(Objects::forget, 1).value(), 0U);
}

TEST_F(Tiers, AnAbandonedUploadGetsNoReference) {
  write({"a"});
  ASSERT_TRUE(begin(1, 4));
  EXPECT_EQ(change(Objects::queue_orphan, 1).value(), 0U) << "the sweep leaves an upload alone";
  ASSERT_EQ(change(Objects::abandon_upload, 1).value(), 1U);
  EXPECT_EQ(change(Objects::renew_upload, 1).value(), 0U);
  EXPECT_EQ(execute(moving(1, {"a"})).code(), Errc::tier_unavailable);
  EXPECT_EQ(begin(1, 4).code(), Errc::already_exists);
  ASSERT_EQ(change(Objects::forget, 1).value(), 1U);
  EXPECT_EQ(execute(moving(1, {"a"})).code(), Errc::tier_unavailable);
  EXPECT_FALSE(record("a").tiered);
}

TEST_F(Tiers, AVersionThatChangedDuringItsUploadStays) {
  write({"a"});
  ASSERT_TRUE(begin(1, 4));
  const MoveVersions command = moving(1, {"a"});
  write({"a"});
  EXPECT_EQ(execute(command).value(), Results{Errc::precondition_failed});
  EXPECT_FALSE(record("a").tiered);
  EXPECT_EQ(queue(TierQueue::deletions).size(), 1U);
}

TEST_F(Tiers, AMoveChecksItsFenceAndTheClaimsOfTables) {
  write({"t/data"});
  ASSERT_TRUE(begin(1, 4));
  MoveVersions command = moving(1, {"t/data"});
  command.fence = EntryFence{bucket, "rules", "", 1};
  EXPECT_EQ(execute(command).code(), Errc::stale_attempt);
  ASSERT_TRUE(commit(creation(1, "t", {"t/data"})));
  EXPECT_NE(execute(moving(1, {"t/data"})).value(), kMoved);
  ASSERT_TRUE(begin(2, 4));
  command = moving(2, {"t/data"});
  command.for_table = true;
  EXPECT_EQ(execute(command).value(), kMoved);
}

TEST_F(Tiers, APackIsRepackedAtHalfAndDeletedAfterItsLastReference) {
  write_to_tier(1, {"a", "b", "c", "d"});
  remove("a");
  ASSERT_TRUE(machine.apply(RenameObject{bucket, "d", "e"}));
  EXPECT_TRUE(queue(TierQueue::repacks).empty());
  write({"b"});
  EXPECT_EQ(queue(TierQueue::repacks).size(), 1U);
  EXPECT_EQ(read(ListTierReferences{{}, object(1)}).value().back().key, "e");
  remove("c");
  EXPECT_TRUE(queue(TierQueue::deletions).empty());
  EXPECT_EQ(machine.problem(), "");
  const std::uint64_t reader = machine.progress().next_freed;
  remove("e");
  EXPECT_TRUE(queue(TierQueue::repacks).empty());
  ASSERT_EQ(queue(TierQueue::deletions).size(), 1U);
  EXPECT_GE(queue(TierQueue::deletions)[0].freed_sequence, reader);
  EXPECT_LT(queue(TierQueue::deletions)[0].freed_sequence, machine.progress().next_freed);
}

TEST_F(Tiers, ATierIsRetiredOnlyWithoutObjectsAndThenTakesNone) {
  ASSERT_TRUE(begin(1, 4));
  EXPECT_EQ(change(ChangeTier::Action::retire).code(), Errc::invalid_request);
  ASSERT_TRUE(change(Objects::abandon_upload, 1));
  EXPECT_EQ(change(ChangeTier::Action::retire).code(), Errc::invalid_request);
  ASSERT_TRUE(change(Objects::forget, 1));
  ASSERT_TRUE(change(ChangeTier::Action::retire));
  EXPECT_EQ(begin(2, 4).code(), Errc::not_found);
  ASSERT_TRUE(change(ChangeTier::Action::admit));
  write_to_tier(2, {"a"});
  EXPECT_EQ(change(ChangeTier::Action::retire).code(), Errc::invalid_request);
}

TEST_F(Tiers, ARestoredCopyEndsAtItsTimeAndTheTierObjectStays) {
  write_to_tier(1, {"a"});
  restore("a", 1);
  const UnixMs midnight = machine.now_ms / kDay * kDay;
  EXPECT_EQ(record("a").tiered->restored_until_ms, midnight + 2 * kDay);
  EXPECT_FALSE(execute(RequestRestore{.bucket = bucket, .key = "a", .days = 5}).value());
  machine.now_ms = midnight + 6 * kDay - 1;
  EXPECT_EQ(execute(EndRestores{{}, {ref("a")}}).value(), 0U);
  EXPECT_EQ(machine.problem(), "");
  ++machine.now_ms;
  EXPECT_EQ(execute(EndRestores{{}, {ref("a")}}).value(), 1U);
  EXPECT_TRUE(record("a").is_remote());
  EXPECT_EQ(tier().objects, 1U);
  EXPECT_TRUE(queue(TierQueue::deletions).empty());
}

TEST_F(Tiers, APendingRestoreFollowsARenameAndEndsWithItsVersion) {
  write({"local"});
  EXPECT_EQ(execute(RequestRestore{.bucket = bucket, .key = "local", .days = 7}).code(), Errc::invalid_object_state);
  write_to_tier(1, {"a"});
  const RequestRestore request{.bucket = bucket, .key = "a", .days = 7};
  ASSERT_TRUE(execute(request).value());
  EXPECT_EQ(execute(request).code(), Errc::restore_in_progress);
  const FinishRestore stale{{}, ref("a"), BodyRef{.inline_bytes = "rows"}, kDay};
  ASSERT_TRUE(machine.apply(RenameObject{bucket, "a", "b"}));
  write({"a"});
  EXPECT_EQ(execute(stale).code(), Errc::precondition_failed);
  ASSERT_EQ(queue(TierQueue::restores).size(), 1U);
  EXPECT_EQ(queue(TierQueue::restores)[0].version.key, "b");
  EXPECT_EQ(queue(TierQueue::restores)[0].days, 7U);
  remove("b");
  EXPECT_TRUE(queue(TierQueue::restores).empty());
}

TEST_F(Tiers, ARecallReleasesTheTierObject) {
  write_to_tier(1, {"a", "b"});
  restore("b", 1);
  ASSERT_TRUE(execute(RecallVersion{bucket, expect_unchanged({"a", record("a"), true}), BodyRef{"rows"}}));
  ASSERT_TRUE(execute(RecallVersion{bucket, expect_unchanged({"b", record("b"), true})}));
  EXPECT_FALSE(record("a").tiered || record("b").tiered);
  EXPECT_EQ(queue(TierQueue::deletions).size(), 1U);
}

TEST_F(Tiers, NothingIsDeletedBetweenAMetadataRestoreAndTheEndOfItsRecovery) {
  write_to_tier(1, {"deleted"});
  remove("deleted");
  write_to_tier(2, {"restored"});
  restore("restored", 1);
  write({"moved"});
  restore_metadata();
  machine.now_ms += 3 * kDay;
  const auto expect_paused = [&] {
    EXPECT_TRUE(queue(TierQueue::deletions).empty());
    EXPECT_EQ(change(Objects::queue_orphan, 3).code(), Errc::tier_unavailable);
    EXPECT_EQ(begin(4, 4).code(), Errc::tier_unavailable);
    EXPECT_EQ(execute(EndRestores{{}, {ref("restored")}}).code(), Errc::tier_unavailable);
  };
  expect_paused();
  ASSERT_TRUE(change(ChangeTier::Action::begin_recovery));
  ASSERT_TRUE(execute(AdvanceRecovery{{}, "COLD", AdvanceRecovery::Action::fail}).value());
  expect_paused();

  ASSERT_TRUE(change(ChangeTier::Action::begin_recovery));
  // The pieces of an interrupted upload do not cover the version.
  const std::vector<FoundPiece> pieces{{id(1), 0, {object(5), 1, 0, 1}},
                                       {id(1), 0, {object(6), 3, 0, 3}},
                                       {id(1), 3, {object(7), 1, 0, 1}},
                                       {id(2), 0, {object(8), 3, 0, 3}}};
  ASSERT_TRUE(execute(AdvanceRecovery{.tier = "COLD", .pieces = pieces}));
  const auto copies = read(FindTierCopies{{}, "COLD", {{id(1), 4}, {id(2), 4}}}).value();
  ASSERT_EQ(copies, (std::vector<std::vector<TierSlice>>{{pieces[1].slice, pieces[2].slice}, {}}));
  EXPECT_EQ(execute(RepointVersions{{}, "COLD", {{.version = ref("moved"), .found = copies[0]}}}).value(), 1U);
  expect_paused();
  ASSERT_TRUE(execute(AdvanceRecovery{{}, "COLD", AdvanceRecovery::Action::finish}).value());
  EXPECT_EQ(queue(TierQueue::deletions).size(), 1U);
  EXPECT_EQ(change(Objects::queue_orphan, 5).value(), 1U);
  EXPECT_EQ(change(Objects::queue_orphan, 6).value(), 0U);
}

TEST_F(Tiers, ARecoveryCannotFinishBeforeItHasSeenAVersionThatWasRenamedMeanwhile) {
  write_to_tier(1, {"z"});
  restore_metadata();
  ASSERT_TRUE(change(ChangeTier::Action::begin_recovery));
  ASSERT_TRUE(machine.apply(RenameObject{bucket, "z", "a"}));
  write({"unrelated"});
  const AdvanceRecovery finish{{}, "COLD", AdvanceRecovery::Action::finish};
  EXPECT_FALSE(execute(finish).value());
  EXPECT_EQ(machine.problem(), "");
  const std::vector<TierWork> rechecks = queue(TierQueue::rechecks);
  ASSERT_EQ(rechecks.size(), 1U);
  EXPECT_EQ(rechecks[0].version.key, "a");
  ASSERT_TRUE(execute(RepointVersions{.tier = "COLD", .rechecked = {rechecks[0].position}}));
  EXPECT_TRUE(execute(finish).value());
  ASSERT_TRUE(machine.apply(RenameObject{bucket, "a", "b"}));
  EXPECT_TRUE(queue(TierQueue::rechecks).empty());
}

TEST_F(Tiers, TheMoveOfAVersionOf5TiBFitsInACommand) {
  constexpr std::uint64_t kPieceBytes = 256 << 20;
  MoveVersions command{.moves = {{}}};
  command.moves[0].slices.resize((5ULL << 40) / kPieceBytes, {object(1), kPieceBytes, 0, kPieceBytes});
  EXPECT_LT(encode_typed(command).payload.size(), kCommandBytesMax / 2);
}

TEST_F(Tiers, ATierThatIsAddedAfterAMetadataRestoreNeedsRecoveryToo) {
  ASSERT_TRUE(change(ChangeTier::Action::retire));
  restore_metadata();
  ASSERT_TRUE(change(ChangeTier::Action::admit));
  EXPECT_EQ(change(Objects::queue_orphan, 1).code(), Errc::tier_unavailable);
}

TEST_F(Tiers, TheCheckFindsEachMissingRow) {
  write_to_tier(1, {"a"});
  restore("a", 1);
  const Object version = record("a");
  const RestoreSlot slot = restore_slot(&version).value();
  for (const std::string& key :
       {keys::tier("COLD"), keys::tier_object(object(1)), keys::tier_work("COLD", slot.queue, slot.position),
        keys::tier_reference(object(1), keys::HolderKind::object, version.order)}) {
    Transaction damaged(machine.state);
    damaged.erase(kTierFamily, key);
    EXPECT_GT(query::check(damaged).value().problem_count, 0U) << key.front();
  }
}

}  // namespace
}  // namespace firn::metadata
