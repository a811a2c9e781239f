#include "firn/metadata/table_queue.h"
#include "rows/scoped.h"
#include "typed_machine.h"

namespace firn::metadata {
namespace {

class Catalog : public WarehouseTest {
 protected:
  Keys children(NamespaceName parent) { return read(ListNamespaces{bucket, std::move(parent)}).value().rows; }
  /// Empties the maintenance queue, as the scheduler does, and returns its tables.
  Keys take_queue() {
    Keys tables;
    const auto page = read(ListEntries{.kind = std::string(kTableQueueKind)}).value();
    for (const Entry& entry : page.rows) {
      tables.push_back(entry.key.substr(kTimeKeyBytes));
      constexpr auto kRemove = EntryChange::Action::remove;
      EXPECT_TRUE(execute(ChangeEntries{.changes = {{kRemove, std::string(kTableQueueKind), entry.key},
                                                    {kRemove, std::string(kTableQueuedKind), tables.back()}}}));
    }
    return tables;
  }
  Result<CatalogChange> create_at(std::uint8_t number, std::optional<std::string> location) {
    TableChange change = creation(number, "t" + std::to_string(number));
    change.pointer.location = std::move(location);
    return commit(change);
  }
};

TEST_F(Catalog, CreatesMissingAncestorsAndListsDirectChildren) {
  ASSERT_TRUE(execute(PutNamespace{.bucket = bucket, .levels = {"a", "b", "c"}}));
  ASSERT_TRUE(execute(PutNamespace{.bucket = bucket, .levels = {"a.b"}}));
  EXPECT_EQ(children({}), (Keys{"a", "a.b", "db"}));
  EXPECT_EQ(children({"a"}), Keys{"b"});
  const auto page = read(ListNamespaces{.bucket = bucket, .start_after = "a", .limit = 1}).value();
  EXPECT_EQ(page.rows, Keys{"a.b"});
  EXPECT_TRUE(page.truncated);
  EXPECT_EQ(read(ListNamespaces{bucket, {"b"}}).code(), Errc::no_such_namespace);
  EXPECT_EQ(read(GetNamespace{bucket,
                              {"a\x1F"
                               "b",
                               "c"}})
                .code(),
            Errc::no_such_namespace);
  EXPECT_EQ(execute(PutNamespace{.bucket = bucket, .levels = {"a\x1F"}}).code(), Errc::invalid_argument);
  EXPECT_EQ(execute(PutNamespace{.bucket = bucket}).code(), Errc::invalid_argument);
}

TEST_F(Catalog, ReplacesANamespacesPropertiesAtItsVersion) {
  EXPECT_EQ(execute(PutNamespace{.bucket = bucket, .levels = {"db"}}).code(), Errc::already_exists);
  PutNamespace put{bucket, {"db"}, {{"owner", "me"}}, read(GetNamespace{bucket, {"db"}}).value().version};
  ASSERT_TRUE(execute(put));
  EXPECT_EQ(read(GetNamespace{bucket, {"db"}}).value().properties, put.properties);
  EXPECT_EQ(execute(put).code(), Errc::revision_mismatch);
  put.levels = {"other"};
  EXPECT_EQ(execute(put).code(), Errc::no_such_namespace);
}

TEST_F(Catalog, KeepsNamespacesAndWarehousesThatAreNotEmpty) {
  ASSERT_TRUE(commit(creation(1, "t")));
  EXPECT_EQ(execute(DropNamespace{bucket, {"db"}}).code(), Errc::namespace_not_empty);
  ASSERT_TRUE(execute(DropTable{.bucket = bucket, .name = named("t"), .purge = true}));
  ASSERT_TRUE(execute(PutNamespace{.bucket = bucket, .levels = {"db", "sub"}}));
  EXPECT_EQ(execute(DropNamespace{bucket, {"db"}}).code(), Errc::namespace_not_empty);
  ASSERT_TRUE(execute(DropNamespace{bucket, {"db", "sub"}}));
  EXPECT_EQ(machine.apply(DeleteBucket{"lake"}).code(), Errc::bucket_not_empty);
  ASSERT_TRUE(execute(DropNamespace{bucket, {"db"}}));
  EXPECT_EQ(pending(), 1U);
  ASSERT_TRUE(machine.apply(DeleteBucket{"lake"}));
  EXPECT_EQ(take_queue().size(), 1U);
  EXPECT_TRUE(machine.state.rows(Family::buckets).empty());
}

TEST_F(Catalog, QueuesATableOnceWhenItChangesBecomesPinnedOrIsDropped) {
  const Keys only{table_key(bucket, id(1))};
  TableChange registration = creation(1, "t");
  registration.needs_pinning = true;
  TableChange view = creation(2, "v");
  view.kind = TableKind::view;
  ASSERT_TRUE(commit(registration) && commit(view) && commit(update(1)));
  ASSERT_TRUE(execute(QueueTables{.tables = only}));
  EXPECT_EQ(take_queue(), only);
  EXPECT_EQ(read(ListAllTables{}).value().rows.size(), 1U);

  const ReleaseFiles pinned{.bucket = bucket, .id = id(1), .version = table(1).version, .fully_pinned = true};
  ASSERT_TRUE(execute(pinned));
  EXPECT_EQ(take_queue(), only);
  ASSERT_TRUE(execute(pinned));
  EXPECT_FALSE(commit(creation(3, "t")));
  EXPECT_EQ(take_queue(), Keys{});

  ASSERT_TRUE(execute(DropTable{.bucket = bucket, .name = named("t"), .purge = true}));
  EXPECT_EQ(take_queue(), only);
  EXPECT_TRUE(read(ListAllTables{}).value().rows.empty());
}

TEST_F(Catalog, DropsOnlyTheTableAndVersionThatTheCallerChecked) {
  const Revision version = execute(CommitTables{bucket, {creation(1, "t"), creation(2, "u")}}).value().revision;
  DropTable drop{
      .bucket = bucket, .name = named("t"), .purge = true, .expected_id = id(1), .expected_version = version};
  ASSERT_TRUE(execute(RenameTable{.bucket = bucket, .source = named("t"), .target = named("old")}));
  ASSERT_TRUE(execute(RenameTable{.bucket = bucket, .source = named("u"), .target = named("t")}));
  EXPECT_EQ(execute(drop).code(), Errc::revision_mismatch);

  drop.expected_id = id(2);
  const Revision later = commit(update(2)).value().revision;
  EXPECT_EQ(execute(drop).code(), Errc::revision_mismatch);
  drop.expected_version = later;
  EXPECT_TRUE(execute(drop));
}

TEST_F(Catalog, RejectsARegistrationWhereAPurgeIsPending) {
  ASSERT_TRUE(create_at(1, "a/b/"));
  const Revision dropped = execute(DropTable{.bucket = bucket, .name = named("t1"), .purge = true}).value().revision;
  const auto register_at = [this](std::uint8_t number, const char* location) {
    TableChange change = creation(number, "t" + std::to_string(number));
    change.pointer.location = location;
    change.needs_pinning = true;
    return commit(change);
  };
  for (const char* location : {"a/", "a/b/", "a/b/c/"}) {
    EXPECT_EQ(register_at(2, location).code(), Errc::location_conflict) << location;
  }
  EXPECT_TRUE(register_at(2, "a/bc/"));
  ASSERT_TRUE(execute(ReleaseFiles{.bucket = bucket, .id = id(1), .version = dropped, .forget = true}));
  EXPECT_TRUE(register_at(3, "a/b/"));
}

TEST_F(Catalog, SharesNamesBetweenTablesAndViews) {
  TableChange view = creation(1, "v");
  view.kind = TableKind::view;
  ASSERT_TRUE(commit(view));
  ASSERT_TRUE(commit(creation(2, "t")));
  EXPECT_EQ(commit(creation(3, "v")).code(), Errc::already_exists);
  EXPECT_EQ(commit(creation(2, "other")).code(), Errc::already_exists);
  EXPECT_EQ(read(GetTable{bucket, named("v")}).value().id, id(1));
  EXPECT_EQ(read(GetTable{bucket, named("v"), TableKind::table}).code(), Errc::no_such_table);
  EXPECT_EQ(execute(DropTable{bucket, TableKind::view, named("t")}).code(), Errc::no_such_view);
  const auto tables = read(ListTables{bucket, {"db"}}).value().rows;
  ASSERT_EQ(tables.size(), 1U);
  EXPECT_EQ(tables[0].name, named("t"));
}

TEST_F(Catalog, CommitsAllTablesOrNone) {
  ASSERT_TRUE(commit(creation(1, "a")));
  ASSERT_TRUE(commit(creation(2, "b")));
  write({"a/f"});
  CommitTables both{.bucket = bucket, .changes = {update(1, {"a/f"}), update(2)}};
  both.changes[1].action = TableChange::Action::check;
  ASSERT_TRUE(commit(update(2)));
  EXPECT_EQ(execute(both).code(), Errc::revision_mismatch);
  EXPECT_EQ(table(1).pointer.metadata_location, "first");
  EXPECT_EQ(pins(1), Keys{});
  const Revision checked = both.changes[1].expected_version = table(2).version;
  const Revision committed = execute(both).value().revision;
  EXPECT_EQ(table(1).version, committed);
  EXPECT_EQ(table(1).pointer.metadata_location, "next");
  EXPECT_EQ(table(2).version, checked);
}

TEST_F(Catalog, RejectsLocationsThatOverlap) {
  ASSERT_TRUE(create_at(1, "a/b/"));
  for (const char* location : {"", "a/", "a/b/", "a/b/c/d/"}) {
    EXPECT_EQ(create_at(2, location).code(), Errc::location_conflict) << location;
  }
  EXPECT_EQ(create_at(2, "a/b").code(), Errc::invalid_argument);
  EXPECT_TRUE(create_at(2, "a/bc/"));
  EXPECT_TRUE(create_at(3, std::nullopt));
  TableChange move = update(1);
  move.pointer.location = "a/";
  EXPECT_EQ(commit(move).code(), Errc::location_conflict);
  move.pointer.location = "a/b/c/";
  EXPECT_TRUE(commit(move));
  EXPECT_TRUE(create_at(4, "a/b/d/"));
}

TEST_F(Catalog, RenamesWithoutFailingACommitUnderWay) {
  ASSERT_TRUE(commit(creation(1, "a")));
  ASSERT_TRUE(commit(creation(2, "b")));
  const TableChange under_way = update(1);
  RenameTable rename{.bucket = bucket, .source = named("a"), .target = named("b")};
  EXPECT_EQ(execute(rename).code(), Errc::already_exists);
  rename.target = {{"none"}, "c"};
  EXPECT_EQ(execute(rename).code(), Errc::no_such_namespace);
  rename.target = named("c");
  ASSERT_TRUE(execute(rename));
  EXPECT_EQ(execute(rename).code(), Errc::no_such_table);
  ASSERT_TRUE(commit(under_way));
  EXPECT_EQ(read(GetTable{bucket, named("c")}).value().pointer.metadata_location, "next");
}

TEST_F(Catalog, RegistersADroppedTableAgainAtOnceAndCleansUpLater) {
  write({"t/1", "t/2"});
  ASSERT_TRUE(commit(creation(1, "t", {"t/2", "t/1"})));
  const TableChange late = update(1);
  ASSERT_TRUE(execute(DropTable{.bucket = bucket, .name = named("t")}));
  EXPECT_EQ(commit(late).code(), Errc::no_such_table);
  TableChange again = creation(2, "t", {"t/1"});
  again.needs_pinning = true;
  ASSERT_TRUE(commit(again));
  EXPECT_EQ(pending(), 2U);
  const ListPendingTables second{.scope = bucket, .after_bucket = bucket, .after_id = id(1)};
  EXPECT_EQ(read(second).value().rows.at(0).id, id(2));

  ReleaseFiles release{.bucket = bucket, .id = id(1), .version = table(1).version, .keys = {"t/1"}, .forget = true};
  ASSERT_TRUE(execute(release));
  EXPECT_EQ(pins(1), Keys{"t/2"});
  release.keys = {"t/2"};
  ASSERT_TRUE(execute(release));
  EXPECT_EQ(read(GetTableById{bucket, id(1)}).code(), Errc::no_such_table);

  const Table pinned = execute(PinFiles{bucket, id(2), files({"t/0", "t/1", "t/2"}), true}).value();
  ASSERT_TRUE(execute(ReleaseFiles{bucket, id(2), pinned.version, {}, pinned.unsettled, true}));
  EXPECT_EQ(pins(2), (Keys{"t/1", "t/2"}));
  EXPECT_EQ(pending(), 0U);
}

TEST_F(Catalog, StoresAnOutcomeOnlyWithTheChangeAndReplaysIt) {
  CommitTables create{.bucket = bucket, .changes = {creation(1, "t", {"t/f"})}, .idempotency = {"key", "200"}};
  EXPECT_EQ(execute(create).code(), Errc::missing_table_file);
  EXPECT_FALSE(read(GetOutcome{bucket, "key"}).value());
  write({"t/f"});
  EXPECT_FALSE(execute(create).value().replayed);
  EXPECT_EQ(read(GetOutcome{bucket, "key"}).value(), "200");
  EXPECT_EQ(execute(DropTable{.bucket = bucket, .name = named("t"), .idempotency = {"key", "204"}}).value().replayed,
            "200");
  EXPECT_EQ(table(1).state, TableState::live);
}

TEST_F(Catalog, HasEveryMissingIndexRowFoundByTheCheck) {
  write({"t/f"});
  TableChange change = creation(1, "t", {"t/f"});
  change.unsettle = true;
  ASSERT_TRUE(execute(CommitTables{.bucket = bucket, .changes = {change}, .idempotency = {"key", ""}}));
  for (const ScopedRows& kind :
       {kNamespaceRows, kNameRows, kTableRows, kLocationRows, kPendingRows, kReceiptRows, kPinRows, kTablePinRows}) {
    auto& rows = machine.state.rows(kind.family);
    auto row = rows.extract(rows.lower_bound(kind.prefix()));
    EXPECT_NE(machine.problem(), "") << kind.letter;
    rows.insert(std::move(row));
  }
}

}  // namespace
}  // namespace firn::metadata
