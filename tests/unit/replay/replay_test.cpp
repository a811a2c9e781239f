#include <functional>

#include "changes/change_hash.h"
#include "firn/metadata/catalog.h"
#include "test_site.h"

namespace firn::metadata {
namespace {

/// A writer and its replica, which has finished its scan.
class Replay : public testing::Test {
 protected:
  Replay() {
    writer.bind_writer();
    sync_empty(replica, writer);
  }
  void TearDown() override {
    for (const TestSite* site : {&writer, &replica}) EXPECT_EQ(site->machine.problem(), "");
  }

  static void sync_empty(TestSite& site, TestSite& source) {
    site.bind_replica(source);
    EXPECT_TRUE(site.execute(SyncSettings{site.bucket, site.head()}));
    EXPECT_TRUE(site.execute(FinishSync{site.bucket, site.head()}));
    site.acknowledge(source);
  }

  /// The writer's next command, with its bytes.
  ReplayChanges next() {
    ReplayChanges command{.bucket = replica.bucket, .after = replica.head()};
    command.changes = writer.read(ReadCommands{.bucket = writer.bucket, .after = command.after, .limit = 1})->changes;
    const Change& first = command.changes.at(0);
    if (first.kind == Change::Kind::put) command.body.bytes = replica.write_extent(*writer.read_bytes(*first.record));
    return command;
  }
  void catch_up() {
    while (replica.head() != writer.head()) ASSERT_EQ(replica.execute(next()).code(), std::nullopt);
  }
  void put(const std::string& key) { ASSERT_TRUE(writer.machine.apply(writer.put_of(key, "bytes of " + key))); }

  TestSite writer{1}, replica{2};
};

TEST_F(Replay, AReplicaRejectsWritesButAbortsUploads) {
  put("key");
  const Upload upload{.id = gateway(1), .key = "key"};
  const Part part{.number = 1, .size_bytes = 1, .etag = etag(1)};
  const BucketId bucket = writer.bucket;
  ASSERT_TRUE(writer.machine.apply(CreateUpload{bucket, upload}));
  ASSERT_TRUE(writer.machine.apply(PutPart{bucket, "key", upload.id, part, {.inline_bytes = "x"}}));
  const BeginTerm switchover{
      .bucket = bucket, .writer = replica.self, .expected_term = writer.bound().binding.terms.back().number};
  ASSERT_TRUE(writer.execute(switchover));
  const Position head = writer.head();

  PutObject conditional = put_inline(bucket, "key", "new");
  conditional.conditions.if_none_match = "*";
  const std::vector<Operation> writes{put_inline(bucket, "other", "new"),
                                      conditional,
                                      DeleteObjects{bucket, {{.key = "key"}}},
                                      DeleteObjects{bucket, {{.key = "missing"}}},
                                      RenameObject{bucket, "key", "other"},
                                      PutTags{bucket, "key", {{"a", "b"}}},
                                      CreateUpload{bucket, {.id = gateway(2), .key = "key"}},
                                      PutPart{bucket, "key", upload.id, part, {.inline_bytes = "y"}},
                                      CompleteUpload{bucket, "key", upload.id, {{1, part.etag}}},
                                      encode_typed(ChangeVersion{.bucket = bucket, .key = "key", .sets_tags = true}),
                                      encode_typed(ConfigureVersioning{bucket, Versioning::State::enabled}),
                                      encode_typed(PutNamespace{.bucket = bucket, .levels = {"db"}})};
  for (std::size_t i = 0; i < writes.size(); ++i) {
    const Answer answer = writer.machine.apply(writes[i]);
    ASSERT_EQ(answer.code(), Errc::read_only_replica) << i;
    EXPECT_NE(answer.error().message.find(replica.self.name), std::string::npos);
  }
  EXPECT_TRUE(writer.machine.apply(AbortUpload{bucket, "key", upload.id}));
  EXPECT_TRUE(writer.execute(ChangeEntries{bucket, {{.action = EntryChange::Action::put, .kind = "local-kind"}}}));
  EXPECT_EQ(writer.head(), head);

  catch_up();
  EXPECT_TRUE(replica.machine.apply(put_inline(replica.bucket, "other", "new")));
  EXPECT_EQ(replica.execute(ReplayChanges{replica.bucket, replica.head()}).code(), Errc::site_conflict);
}

TEST_F(Replay, RejectsDamagedChanges) {
  put("key");
  const auto rejects = [&](Errc code, bool rehash, const std::function<void(Change&)>& damage) {
    ReplayChanges command = next();
    Change& change = command.changes[0];
    damage(change);
    if (rehash && change.record) change.record_hash = hash_record(*change.record);
    if (rehash) change.position.hash = hash_change(command.after.hash, change);
    return replica.execute(command).code() == code;
  };
  EXPECT_TRUE(rejects(Errc::site_diverged, false, [](Change& change) { change.key = "other"; }));
  EXPECT_TRUE(rejects(Errc::site_diverged, true, [](Change& change) { ++change.position.sequence; }));
  EXPECT_TRUE(rejects(Errc::bad_digest, false, [](Change& change) { change.record->etag = etag(1); }));
  EXPECT_TRUE(rejects(Errc::not_implemented, true, [](Change& change) { change.kind = Change::Kind{99}; }));
  EXPECT_TRUE(
      rejects(Errc::not_implemented, true, [](Change& change) { change.record->attributes.storage_class = "X"; }));
  EXPECT_TRUE(rejects(Errc::invalid_argument, true, [](Change& change) { change.record->etag = "no digits"; }));
  EXPECT_TRUE(rejects(Errc::invalid_argument, true, [](Change& change) { change.record->parts = {{1, 1}}; }));
  EXPECT_TRUE(rejects(Errc::invalid_argument, true, [](Change& change) { ++change.record->size_bytes; }));
  EXPECT_TRUE(rejects(Errc::invalid_argument, true, [](Change& change) { change.record.reset(); }));
  EXPECT_TRUE(rejects(Errc::invalid_argument, true, [](Change& change) { change.version = {77, 1}; }));
  EXPECT_TRUE(rejects(Errc::invalid_argument, true, [](Change& change) { --change.command; }));
  EXPECT_TRUE(replica.versions().empty());
  catch_up();
}

TEST_F(Replay, ComplianceRetentionEndsByTheReplicasOwnClock) {
  ASSERT_TRUE(writer.execute(ConfigureVersioning{writer.bucket, Versioning::State::enabled, DefaultRetention{}}));
  for (const bool removes : {false, true}) {
    PutObject locked = writer.put_of("key", "bytes");
    locked.attributes.retention = {RetentionMode::compliance, writer.machine.now_ms + 1'000};
    const VersionId version = writer.machine.apply_for<Committed>(locked)->version;
    catch_up();
    writer.machine.now_ms += 1'000;
    const ChangeVersion unlock{.bucket = writer.bucket, .key = "key", .retention = Retention{}};
    const DeleteObjects remove{writer.bucket, {{.key = "key", .version = version}}};
    ASSERT_TRUE(writer.machine.apply(removes ? Operation(remove) : Operation(encode_typed(unlock))));
    EXPECT_EQ(replica.execute(next()).code(), Errc::object_locked);
    replica.machine.now_ms += 1'000;
    catch_up();
  }
}

TEST_F(Replay, BytesOfAnUnloggedMoveStayUntilThePeerHasCaughtUp) {
  TestSite peer(3);
  sync_empty(peer, replica);
  put("first");
  put("second");
  catch_up();
  replica.move_to_tier(replica.versions().at(0));
  EXPECT_EQ(replica.head(), writer.head());
  EXPECT_GT(replica.held_bytes(), 0U);

  const ChangePage page = replica.read(ReadCommands{replica.bucket, peer.head()}).value();
  const FindReplacedBytes replaced{replica.bucket, "first", {}, replica.head().sequence};
  EXPECT_EQ(replica.read(replaced)->value().slices, page.changes.at(0).record->slices);
  for (const Change& change : page.changes) {
    EXPECT_TRUE(change.replayed);
    const ReplicaBody body{.bytes = {.inline_bytes = replica.read_bytes(*change.record).value()}};
    ASSERT_TRUE(peer.execute(ReplayChanges{peer.bucket, peer.head(), {change}, body}));
  }
  peer.acknowledge(replica);
  EXPECT_EQ(replica.held_bytes(), 0U);
  const KeyedVersion second = replica.versions().at(1);
  replica.move_to_tier(second);
  EXPECT_EQ(replica.read_bytes(second.object).code(), Errc::source_changed);
}

TEST_F(Replay, LocatesPositionsAtTheHeadAndAtTheTrimmedEdge) {
  using Kind = LocatedPosition::Kind;
  const auto locate = [&](Position position) { return writer.read(LocatePosition{writer.bucket, position}).value(); };
  const Position start = writer.head();
  put("first");
  catch_up();
  replica.acknowledge(writer);
  const Position edge = writer.head();
  writer.machine.now_ms += 5;
  ASSERT_TRUE(writer.machine.apply(RenameObject{writer.bucket, "first", "second"}));
  const Position head = writer.head();

  EXPECT_EQ(locate(start).kind, Kind::trimmed);
  EXPECT_EQ(locate(edge).next_ms, writer.machine.now_ms);
  EXPECT_EQ(locate({head.sequence + 1, 0}).kind, Kind::ahead);
  EXPECT_EQ(writer.read(ReadCommands{writer.bucket, start}).code(), Errc::consumer_lost);
  for (const Position& position : {edge, head}) {
    const Position forked{position.sequence, position.hash + 1};
    EXPECT_EQ(locate(position).kind, Kind::in_log);
    EXPECT_EQ(locate(forked).kind, Kind::diverged);
    EXPECT_EQ(writer.read(ReadCommands{writer.bucket, forked}).code(), Errc::site_diverged);
  }
  EXPECT_EQ(next().changes.size(), 2U);
}

TEST(BoundLog, IsHashedWithoutAConsumerAndKeepsItsHashForANewOne) {
  TestSite one(1), other(1);
  for (TestSite* site : {&one, &other}) site->bind_writer();
  ASSERT_TRUE(one.machine.apply(put_inline(one.bucket, "key", "one")));
  ASSERT_TRUE(other.machine.apply(put_inline(other.bucket, "key", "other")));
  const Position head = one.head();
  EXPECT_EQ(head.sequence, other.head().sequence);
  EXPECT_NE(head, other.head());
  ASSERT_TRUE(one.execute(ChangeConsumers{.bucket = one.bucket, .consumers = {{.name = "new"}}}));
  EXPECT_EQ(one.head(), head);
}

TEST_F(Replay, ATransferNeedsAllItsPieces) {
  put("key");
  const auto stage = [&](std::uint8_t transfer, std::uint32_t number, const std::string& bytes) {
    return replica.execute(
        StagePiece{replica.bucket, gateway(transfer), number, bytes.size(), replica.write_extent(bytes)});
  };
  const auto staged = [&](std::uint8_t transfer) {
    return *replica.read(ListPieces{replica.bucket, gateway(transfer)});
  };
  ReplayChanges command = next();
  command.body = {.transfer = gateway(1)};
  ASSERT_TRUE(stage(1, 2, "of key") && stage(1, 1, "byte") && stage(2, 1, "other") && stage(3, 1, "kept"));
  EXPECT_EQ(replica.execute(command).code(), Errc::invalid_part);
  ASSERT_TRUE(stage(1, 1, "bytes "));
  EXPECT_EQ(staged(1), (std::vector<std::uint32_t>{1, 2}));
  EXPECT_EQ(replica.machine.problem(), "");
  ASSERT_TRUE(replica.execute(command));
  EXPECT_EQ(*replica.read_bytes(replica.versions().at(0).object), "bytes of key");

  EXPECT_FALSE(replica.execute(DropTransfers{replica.bucket, {gateway(3)}}).value());
  EXPECT_TRUE(staged(1).empty() && staged(2).empty() && !staged(3).empty());
  ASSERT_TRUE(replica.execute(ChangeBinding{.bucket = replica.bucket, .unbind = true}));
  EXPECT_TRUE(staged(3).empty());
}

TEST_F(Replay, AScanSharesTieredBytesOfAnotherBucketAndRestartsLocalConsumers) {
  put("key");
  catch_up();
  replica.move_to_tier(replica.versions().at(0));
  const KeyedVersion version = writer.versions().at(0);
  SharedVersion shared{replica.bucket, "key", {}, version.object.modified_ms + 1};
  replica.bucket = replica.machine.make_bucket("second");
  replica.bind_replica(writer, "second");
  ASSERT_TRUE(replica.execute(SyncSettings{replica.bucket, replica.head()}));
  ASSERT_TRUE(replica.execute(ChangeConsumers{.bucket = replica.bucket, .consumers = {{.name = "lifecycle"}}}));
  const auto sync = [&] {
    return replica.execute(SyncVersion{replica.bucket, replica.head(), {}, version, {.shared = shared}}).code();
  };
  EXPECT_EQ(sync(), Errc::source_changed);
  --shared.modified_ms;
  EXPECT_EQ(sync(), std::nullopt);
  EXPECT_EQ(sync(), Errc::revision_mismatch);
  EXPECT_TRUE(replica.versions().at(0).object.is_remote());
  ASSERT_TRUE(replica.execute(FinishSync{replica.bucket, replica.head(), point_after(version)}));
  EXPECT_TRUE(replica.read(ListConsumers{replica.bucket})->rows.at(0).consumer.lost);
}

TEST_F(Replay, OnlyNewObjectsNeedFreeSpace) {
  const auto grows = [](const std::any& command) { return command_type_of(command).grows(command); };
  put("key");
  EXPECT_TRUE(grows(next()));
  catch_up();
  ASSERT_TRUE(writer.machine.apply(DeleteObjects{writer.bucket, {{.key = "key"}}}));
  EXPECT_FALSE(grows(next()));
}

}  // namespace
}  // namespace firn::metadata
