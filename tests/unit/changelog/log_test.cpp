#include <gmock/gmock.h>

#include <algorithm>

#include "batch_replay.h"
#include "changes/change_hash.h"
#include "changes/change_rows.h"
#include "firn/metadata/catalog.h"
#include "firn/metadata/entry_value.h"
#include "firn/metadata/tiers.h"
#include "history.h"
#include "typed/table.h"

namespace firn::metadata {
namespace {

using State = Versioning::State;
using testing::ElementsAre;
using testing::HasSubstr;
using ChangeLog = History;
using HeldBytesOfLog = History;

std::vector<Change::Kind> kinds_of(const std::vector<Change>& changes) {
  std::vector<Change::Kind> kinds;
  kinds.reserve(changes.size());
  for (const Change& change : changes) kinds.push_back(change.kind);
  return kinds;
}

TEST_F(ChangeLog, ABucketWithoutVersioningAndConsumersWritesNothing) {
  for (int i = 0; i < 200; ++i) change_at_random(5);
  change_consumer({.action = Action::remove, .name = "nobody"});
  trim();
  EXPECT_EQ(log_rows(), 0U);

  add("events");
  put("a");
  change_consumer({.action = Action::remove, .name = "events"});
  const LogHead before = load_head(machine.state, bucket).value();
  put("b");
  EXPECT_EQ(log_rows(), 1U);
  EXPECT_EQ(encode(load_head(machine.state, bucket).value()), encode(before));
  EXPECT_NE(add("events").cursor, before.position) << "the history differs, so the position must";
}

TEST_F(ChangeLog, IsTheSameInBatchesOfAnySize) {
  add("events", true);
  for (const auto state : {Versioning::State::enabled, Versioning::State::suspended, Versioning::State::enabled}) {
    for (int i = 0; i < 500; ++i) change_at_random(5);
    set_versioning(state);
    catch_up("events");
    trim();
  }
  expect_same_in_batches(machine);
}

TEST_F(ChangeLog, EachEffectHasOneRow) {
  add("events");
  put("a", "12345");
  ASSERT_TRUE(machine.apply(RenameObject{.bucket = bucket, .source_key = "a", .key = "b"}));
  ASSERT_TRUE(machine.apply(PutTags{bucket, "b", {{"team", "x"}}}));
  remove("missing");
  set_versioning(State::enabled);
  remove("b");
  const auto changes = changes_after(0);
  ASSERT_THAT(kinds_of(changes), ElementsAre(Kind::put, Kind::put, Kind::version_removed, Kind::tags_changed,
                                             Kind::entry_put, Kind::marker_added));
  EXPECT_EQ(changes[1].command, 2U);
  EXPECT_EQ(changes[2].command, 2U);
  EXPECT_EQ(changes[3].command, 4U);
  EXPECT_EQ(changes[5].total_bytes, 10U);
  EXPECT_EQ(changes[5].version.sequence, changes[5].position.sequence);
  EXPECT_EQ(changes[5].time_ms, machine.now_ms);
  EXPECT_FALSE(changes[0].record);
}

TEST_F(ChangeLog, ReplayingItReproducesTheBucketAndARejectedCommandHasNoRow) {
  add("mirror");
  Mirror mirror(*this);
  std::uint64_t seen = 0, rejected = 0;
  for (int i = 0; i < 1500; ++i) {
    if (i >= 300 && i % 150 == 0) set_versioning(i % 300 == 0 ? State::enabled : State::suspended);
    seen = status("mirror").head.sequence;
    const bool accepted = change_at_random(12);
    const auto changes = changes_after(seen);
    ASSERT_TRUE(accepted || changes.empty()) << "command " << i;
    rejected += accepted ? 0 : 1;
    for (const Change& change : changes) mirror.apply(change);
    ASSERT_EQ(mirror.contents, contents()) << "command " << i;
  }
  EXPECT_GT(rejected, 50U);
}

TEST_F(ChangeLog, EntriesOfTheBucketAreLoggedOnlyIfTheyChange) {
  using enum EntryChange::Action;
  const EntryChange rules{.action = put, .kind = "rules", .key = "k", .value = "v"};
  ASSERT_TRUE(execute(ChangeConsumers{.bucket = bucket, .consumers = {{.name = "c"}}, .entries = {rules}}));
  const EntryChange stale{.action = put, .kind = "other", .expected = 1};
  EXPECT_EQ(execute(ChangeEntries{.scope = bucket, .changes = {rules, stale}}).code(), Errc::revision_mismatch);
  ASSERT_TRUE(execute(ChangeEntries{.scope = group_scope({}), .changes = {rules}}));
  const ChangeEntries removal{.scope = bucket,
                              .changes = {{remove, "rules", "k"}, {remove, "absent", ""}, {check, "other", ""}}};
  ASSERT_TRUE(execute(removal));
  const auto changes = changes_after(0);
  ASSERT_THAT(kinds_of(changes), ElementsAre(Kind::entry_put, Kind::entry_removed));
  EXPECT_EQ(changes[0].entry_kind + changes[0].key + changes[0].value, "ruleskv");
}

TEST_F(ChangeLog, NamespacesNamesAndPointersOfTablesAreLogged) {
  add("site");
  const TableName name{{"a", "b"}, "t"}, renamed{{"a"}, "u"};
  TableChange change{.action = TableChange::Action::create, .id = gateway(7), .name = name};
  change.pointer.metadata_location = "first";
  ASSERT_TRUE(execute(PutNamespace{.bucket = bucket, .levels = name.levels, .properties = {{"owner", "x"}}}));
  change.expected_version = execute(CommitTables{.bucket = bucket, .changes = {change}}).value().revision;
  change.action = TableChange::Action::update;
  change.pointer.metadata_location = "second";
  const CommitTables commit{.bucket = bucket, .changes = {change}, .idempotency = {.key = "once"}};
  ASSERT_TRUE(execute(commit));
  ASSERT_TRUE(execute(commit).value().replayed);
  ASSERT_FALSE(execute(CommitTables{.bucket = bucket, .changes = {change}}));
  ASSERT_TRUE(execute(RenameTable{.bucket = bucket, .source = name, .target = renamed}));
  ASSERT_TRUE(execute(ConfigureTable{.bucket = bucket, .id = change.id, .policy = "+policy"}));
  ASSERT_TRUE(execute(DropTable{.bucket = bucket, .name = renamed}));
  ASSERT_TRUE(execute(DropNamespace{.bucket = bucket, .levels = name.levels}));

  std::vector<std::string> log;
  for (const Change& each : changes_after(0)) {
    if (each.entry_kind != kTableChange) {
      log.push_back(each.entry_kind + " " + each.key);
      continue;
    }
    const Table table = decode_value<Table>(each.value).value();
    EXPECT_EQ(each.key, to_string(change.id));
    log.push_back(table.state == TableState::dropped
                      ? "dropped"
                      : table.name.name + " " + table.pointer.metadata_location + table.policy);
  }
  EXPECT_THAT(log, ElementsAre("namespace a", "namespace a\037b", "t first", "t second", "u second", "u second+policy",
                               "dropped", "namespace-dropped a\037b"));
  EXPECT_EQ(decode_value<Namespace>(changes_after(1)[0].value).value().properties, (NameValues{{"owner", "x"}}));
}

TEST(ChangeHash, IsAFormatAndLeavesOutWhereBytesLie) {
  const Object record{.size_bytes = 4, .modified_ms = 5, .etag = "e", .attributes = {.tags = {{"a", "b"}}}};
  Object moved = record, tagged = record;
  moved.order = {1, 2};
  moved.changed = 3;
  moved.slices = {{.extent = {LeaseId{1}, 1}, .length = 4}};
  moved.tiered = Tiered{.tier = "COLD"};
  tagged.attributes.tags = {{"ab", ""}};
  EXPECT_EQ(hash_record(moved), hash_record(record));
  EXPECT_NE(hash_record(tagged), hash_record(record));

  Change change{.key = "k", .position = {.sequence = 1}, .record_hash = hash_record(record)};
  const std::uint64_t hash = hash_change(7, change);
  EXPECT_EQ(hash, 16743337670303254177U);  // Computed from docs/internals/formats/change-log.md with libxxhash.
  EXPECT_NE(hash_change(8, change), hash);
  change.record = moved;
  EXPECT_EQ(hash_change(7, change), hash);
}

TEST_F(ChangeLog, TheMetadataCheckFindsAnAlteredOrMissingRow) {
  add("site", true);
  const ExtentId extent = put_large("a");
  put("a");
  put("b");
  const MapState intact = machine.state;
  auto& rows = machine.state.rows(Family::extents);
  const std::string key = sequence_key(kChangeRows, bucket, 2);
  Change altered = changes_after(1)[0];
  altered.key = "z";
  rows[key] = seal(Family::extents, key, encode(altered));
  EXPECT_THAT(machine.problem(), HasSubstr("hash chain"));
  rows.erase(key);
  EXPECT_THAT(machine.problem(), HasSubstr("hash chain"));
  machine.state = intact;
  std::erase_if(rows, [](const auto& row) { return row.first.starts_with(kHeldRows.prefix()); });
  EXPECT_THAT(machine.problem(), HasSubstr("held bytes"));
  machine.state = intact;
  EXPECT_FALSE(is_freed(extent));
}

TEST_F(ChangeLog, ACursorMovesOnlyForwardToAPositionOfTheLog) {
  const Consumer first = add("c");
  put("a");
  put("b");
  const auto changes = changes_after(0);
  EXPECT_EQ(advance("c", {2, changes[0].position.hash}).code(), Errc::invalid_argument);
  EXPECT_EQ(advance("c", {3, 0}).code(), Errc::invalid_argument);
  ASSERT_TRUE(advance("c", changes[1].position));
  EXPECT_EQ(advance("c", changes[0].position).code(), Errc::invalid_argument);
  EXPECT_EQ(execute(AdvanceConsumer{bucket, first}).code(), Errc::revision_mismatch);
  EXPECT_EQ(add("c").cursor, changes[1].position);
}

TEST_F(ChangeLog, TrimmingStopsAtTheSlowestCursor) {
  add("fast");
  add("slow");
  for (int i = 0; i < 5000; ++i) put("a");
  catch_up("fast");
  ASSERT_TRUE(advance("slow", changes_after(4499)[0].position));
  EXPECT_EQ(trim().rows, 500U);
  EXPECT_EQ(changes_after(4500).size(), 500U);
  EXPECT_EQ(read(ReadChanges{.bucket = bucket, .after = 4499}).code(), Errc::consumer_lost);
  catch_up("slow");
  EXPECT_EQ(trim().row_bytes, 0U);
}

TEST_F(ChangeLog, AConsumerSeesEverySequenceNumberOrIsMarkedLost) {
  int losses = 0, reads = 0;
  for (const char* name : {"a", "b", "c"}) add(name, name[0] == 'a');
  for (int i = 0; i < 3000; ++i) {
    change_at_random(5);
    const std::string name(1, static_cast<char>('a' + random() % 3));
    const auto [consumer, head, oldest_ms] = status(name);
    if (i % 20 == 0) trim(head.sequence - std::min(head.sequence, random() % 60));
    if (status(name).consumer.lost) {
      EXPECT_EQ(advance(name, head).code(), Errc::consumer_lost);
      if (random() % 10 != 0) continue;
      ++losses;
      change_consumer({.action = Action::restart, .name = name, .holds_bytes = consumer.holds_bytes});
      continue;
    }
    const auto limit = static_cast<std::uint32_t>(1 + random() % 4);
    const auto page = read(ReadChanges{.bucket = bucket, .after = consumer.cursor.sequence, .limit = limit});
    ASSERT_TRUE(page) << name << " has a gap, but is not lost";
    Position cursor = consumer.cursor;
    for (const Change& change : page->changes) {
      ASSERT_EQ(change.position, (Position{cursor.sequence + 1, hash_change(cursor.hash, change)}));
      cursor = change.position;
      ++reads;
    }
    ASSERT_TRUE(advance(name, cursor));
    if (i % 100 == 0) {
      ASSERT_EQ(machine.problem(), "");
    }
  }
  EXPECT_GT(losses, 10);
  EXPECT_GT(reads, 1000);
}

TEST_F(ChangeLog, WhileAllConsumersAreLostChangesAreCountedButNotStored) {
  add("c");
  put("a");
  trim(1);
  put("b");
  EXPECT_EQ(trim().rows, 0U);
  EXPECT_EQ(status("c").head.sequence, 2U);
  EXPECT_EQ(read(ReadChanges{.bucket = bucket, .after = 1}).code(), Errc::consumer_lost);
}

TEST_F(ChangeLog, ConsumersAreListedInPagesAndIdleOnesCanBeLeftOut) {
  add("events/a");
  add("events/b");
  add("lifecycle");
  put("a");
  catch_up("events/a");
  new_bucket();
  add("events/idle");
  new_bucket();
  add("events/scanning", false, true);
  const auto list = [&](bool only_with_work) {
    std::vector<std::string> names;
    ListConsumers query{.name_prefix = "events/", .only_with_work = only_with_work, .limit = 1};
    for (bool more = true; more;) {
      const auto page = read(query).value();
      more = page.truncated;
      query.after_bucket = page.rows.at(0).consumer.bucket;
      query.after_name = names.emplace_back(page.rows.at(0).consumer.name);
    }
    return names;
  };
  EXPECT_THAT(list(false), ElementsAre("events/a", "events/b", "events/idle", "events/scanning"));
  EXPECT_THAT(list(true), ElementsAre("events/b", "events/scanning"));
  EXPECT_EQ(read(ListChangeLogs{}).value().rows.size(), 2U) << "polling visits only these logs";
}

TEST_F(ChangeLog, OnlyAddingIsRejectedOnFullDrives) {
  const auto grows = [](const std::any& command) { return command_type_of(command).grows(command); };
  EXPECT_TRUE(grows(ChangeConsumers{.consumers = {{.action = Action::add}}}));
  EXPECT_FALSE(grows(ChangeConsumers{.consumers = {{.action = Action::restart}, {.action = Action::remove}},
                                     .entries = {{.action = EntryChange::Action::remove}}}));
  EXPECT_FALSE(grows(AdvanceConsumer{}));
  EXPECT_FALSE(grows(TrimChanges{}));
}

TEST_F(HeldBytesOfLog, StayReadableUntilTheCursorHasPassedTheirLoss) {
  add("events");
  add("site", true);
  const ExtentId extent = put_large("a");
  put("a", "inline");
  remove("a");
  const auto changes = changes_after(0);
  const auto find = [&](std::size_t index) { return read(FindHeldBytes{bucket, changes[index].record.value()}); };
  ASSERT_TRUE(advance("site", changes[0].position));
  EXPECT_EQ(trim().held_bytes, (1U << 20) + 6);
  EXPECT_FALSE(is_freed(extent));
  EXPECT_TRUE(find(0));

  ASSERT_TRUE(advance("site", changes[1].position));
  trim();
  EXPECT_TRUE(is_freed(extent)) << "a consumer that needs no bytes holds none";
  EXPECT_EQ(find(0).code(), Errc::source_changed);
  ASSERT_TRUE(find(1));
  EXPECT_EQ(as_text(find(1)->inline_bodies.at(0).bytes), "inline");

  catch_up("site");
  EXPECT_EQ(trim().held_bytes, 0U);
  EXPECT_TRUE(machine.state.rows(Family::inline_bodies).empty());
}

TEST_F(HeldBytesOfLog, IncludeTheLocalAndTheTieredCopyOfAVersionThatMoved) {
  constexpr std::uint64_t kBytes = 1 << 20;
  const Uuid object{{0, 1}};
  add("site", true);
  const ExtentId extent = put_large("a", kBytes);
  ASSERT_TRUE(execute(ChangeTier{.tier = "COLD"}));
  ASSERT_TRUE(execute(BeginTierUpload{.tier = "COLD", .object = object, .payload_bytes = kBytes}));
  const VersionMove move{expect_unchanged(versions().at(0)), {{object, kBytes, 0, kBytes}}};
  ASSERT_FALSE(execute(MoveVersions{.bucket = bucket, .tier = "COLD", .moves = {move}}).value().at(0));
  remove("a");
  const auto changes = changes_after(0);
  ASSERT_THAT(kinds_of(changes), ElementsAre(Kind::put, Kind::transitioned, Kind::version_removed));
  EXPECT_EQ(changes[0].record_hash, changes[1].record_hash);
  EXPECT_EQ(machine.problem(), "");
  const auto deletions = [&] { return read(ListTiers{}).value().at(0).queue(TierQueue::deletions).length; };
  EXPECT_FALSE(is_freed(extent));

  ASSERT_TRUE(advance("site", changes[1].position));
  trim();
  EXPECT_TRUE(is_freed(extent));
  EXPECT_EQ(deletions(), 0U);
  catch_up("site");
  trim();
  EXPECT_EQ(deletions(), 1U);
}

TEST_F(HeldBytesOfLog, AreReleasedWhenTheConsumerIsLostOrRemoved) {
  for (const bool lose : {true, false}) {
    change_consumer({.action = Action::restart, .name = "site", .holds_bytes = true});
    const ExtentId extent = put_large("a");
    remove("a");
    EXPECT_FALSE(is_freed(extent));
    if (lose) trim(UINT64_MAX);
    if (!lose) change_consumer({.action = Action::remove, .name = "site"});
    EXPECT_TRUE(is_freed(extent));
  }
}

TEST_F(HeldBytesOfLog, AreReleasedWithAllRowsWhenTheBucketIsDeleted) {
  add("site", true);
  std::vector<ExtentId> extents;
  for (int i = 0; i < 300; ++i) extents.push_back(put_large("a"));
  remove("a");
  int sweeps = 0;
  for (auto state = machine.apply_for<SweepState>(DeleteBucket{"lake"}); state.value().more; ++sweeps) {
    ASSERT_EQ(machine.problem(), "");
    ASSERT_TRUE(read(ListConsumers{}).value().rows.empty());
    state = machine.apply_for<SweepState>(SweepBucket{bucket, 100});
  }
  EXPECT_GT(sweeps, 3);
  EXPECT_EQ(log_rows(), 0U);
  EXPECT_TRUE(std::ranges::all_of(extents, [&](const ExtentId& extent) { return is_freed(extent); }));
}

}  // namespace
}  // namespace firn::metadata
