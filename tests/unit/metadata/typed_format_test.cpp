#include <gtest/gtest.h>

#include "apply/entries.h"
#include "fake_metadata.h"
#include "firn/base/digest.h"
#include "run.h"
#include "typed/table.h"

namespace firn::metadata {
namespace {

/// Members are stored by position. These tests set every member by name, so moving or inserting one fails here.
class TypedFormat : public testing::Test {
 protected:
  static std::string logged(const std::any& command) {
    const TypedCommand encoded = encode_typed(command);
    return std::to_string(encoded.number) + ":" + to_hex(encoded.payload);
  }

  const BucketId bucket{7};
  const TableId id{{1}};
  const TableName name{.levels = {"a"}, .name = "t"};
  const TablePointer pointer{.uuid = "u", .metadata_location = "m", .location = "l"};
  const Idempotency once{.key = "k", .outcome = "o"};
  const EntryFence fence{.scope = bucket, .kind = "j", .key = "k", .revision = 9};
  const EntryChange entry{.action = EntryChange::Action::put, .kind = "c", .key = "k", .value = "v", .expected = 0};
  const PinnedFile file{.key = "f", .order = VersionOrder{.shard_epoch = 1, .log_index = 2}};
};

TEST_F(TypedFormat, OfEntryCommandsIsStable) {
  EXPECT_EQ(logged(ChangeEntries{.scope = bucket, .changes = {entry}, .fence = fence, .token = "t"}),
            "1:0807"
            "120d08011201631a016b2201762800"
            "1a0a080712016a1a016b2009"
            "220174");
  const InitialEntry initial{.kind = "c", .key = "k", .value = "v"};
  EXPECT_EQ(logged(CreateBucketWithEntries{.name = "n", .location = "l", .id = bucket, .entries = {initial}}),
            "2:0a016e12016c1807"
            "22090a016312016b1a0176");
}

TEST_F(TypedFormat, OfNamespaceCommandsIsStable) {
  EXPECT_EQ(
      logged(PutNamespace{
          .bucket = bucket, .levels = {"a"}, .properties = {{"p", "q"}}, .expected_version = 3, .idempotency = once}),
      "3:0807120161"
      "1a060a0170120171"
      "2003"
      "2a060a016b12016f");
  EXPECT_EQ(logged(DropNamespace{.bucket = bucket, .levels = {"a"}, .idempotency = once}),
            "4:0807120161"
            "1a060a016b12016f");
}

TEST_F(TypedFormat, OfTableCommandsIsStable) {
  const TableChange change{.action = TableChange::Action::update,
                           .id = id,
                           .kind = TableKind::view,
                           .name = name,
                           .expected_version = 3,
                           .pointer = pointer,
                           .pins = {file},
                           .unpin = {"g"},
                           .unsettle = true,
                           .expected_releases = 4,
                           .settles = 5,
                           .needs_pinning = false,
                           .guard_off = true};
  const std::string id_hex = "10" + to_string(id);
  EXPECT_EQ(logged(CommitTables{
                .bucket = bucket, .changes = {change}, .idempotency = once, .entries = {entry}, .fence = fence}),
            "5:0807"
            "1243"
            "080212" +
                id_hex +
                "1801"
                "22060a0161120174"
                "2803"
                "32090a017512016d1a016c"
                "3a090a0166120408011002"
                "420167"
                "4801500458056000"
                "6801"
                "1a060a016b12016f"
                "220d08011201631a016b2201762800"
                "2a0a080712016a1a016b2009");
  EXPECT_EQ(
      logged(RenameTable{.bucket = bucket, .kind = TableKind::view, .source = name, .target = {}, .idempotency = once}),
      "6:08071001"
      "1a060a0161120174"
      "22021200"
      "2a060a016b12016f");
  EXPECT_EQ(logged(DropTable{.bucket = bucket,
                             .kind = TableKind::view,
                             .name = name,
                             .purge = true,
                             .idempotency = once,
                             .expected_id = id,
                             .expected_version = 3}),
            "7:08071001"
            "1a060a0161120174"
            "2001"
            "2a060a016b12016f"
            "32" +
                id_hex + "3803");
  EXPECT_EQ(logged(ConfigureTable{.bucket = bucket, .id = id, .guard_off = true, .policy = "p"}),
            "8:080712" + id_hex + "1801220170");
  EXPECT_EQ(logged(PinFiles{
                .bucket = bucket, .id = id, .files = {file}, .skip_missing = true, .stage = false, .fence = fence}),
            "9:080712" + id_hex +
                "1a090a0166120408011002"
                "20012800"
                "320a080712016a1a016b2009");
  EXPECT_EQ(logged(ReleaseFiles{.bucket = bucket,
                                .id = id,
                                .version = 3,
                                .keys = {"g"},
                                .settles = 5,
                                .fully_pinned = true,
                                .forget = false,
                                .fence = fence}),
            "10:080712" + id_hex +
                "1803220167280530013800"
                "420a080712016a1a016b2009");
}

TEST_F(TypedFormat, OfRowsIsStable) {
  const Table table{.bucket = bucket,
                    .id = id,
                    .kind = TableKind::view,
                    .state = TableState::dropped,
                    .name = name,
                    .pointer = pointer,
                    .version = 3,
                    .releases = 4,
                    .unsettled = 5,
                    .unsettled_ms = 6,
                    .modified_ms = 7,
                    .fully_pinned = false,
                    .guard_off = true,
                    .purge = false,
                    .policy = "p"};
  EXPECT_EQ(to_hex(encode(table)), "08071210" + to_string(id) +
                                       "18012002"
                                       "2a060a0161120174"
                                       "32090a017512016d1a016c"
                                       "38034004480550065807"
                                       "600068017000"
                                       "7a0170");
  EXPECT_EQ(to_hex(encode(Namespace{.properties = {{"p", "q"}}, .version = 3})), "0a060a01701201711003");
  EXPECT_EQ(to_hex(encode(Pin{.tables = {id}})), "0a10" + to_string(id));
  EXPECT_EQ(to_hex(encode(Receipt{.expires_ms = 3, .outcome = "o"})), "080312016f");
}

/// Applies the first command but loses its response. `later` fails all further ones without applying them.
class LosesAResponse final : public test::FakeMetadata {
 public:
  Task<TypedResponse> execute_typed(TypedRequest request) override {
    if (calls++ > 0 && later) co_return *later;
    Result<TypedResponse> response = co_await FakeMetadata::execute_typed(std::move(request));
    if (calls == 1) co_return Errc::ambiguous;
    co_return response;
  }

  int calls = 0;
  std::optional<Errc> later;
};

TEST(ChangingEntries, SucceedsAfterALostResponseOrStaysAmbiguous) {
  const ChangeEntries create{.changes = {{EntryChange::Action::put, "kind", "key", "value", kAbsent}}};
  LosesAResponse client;
  const Revision revision = test::run(change_entries(client, create)).value();
  EXPECT_EQ(test::run(client.read(GetEntry{kClusterScope, "kind", "key"})).value()->revision, revision);

  LosesAResponse leaderless;
  leaderless.later = Errc::durability_unavailable;
  EXPECT_EQ(test::run(change_entries(leaderless, create)).code(), Errc::ambiguous);
}

}  // namespace
}  // namespace firn::metadata
