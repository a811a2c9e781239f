#include "firn/metadata/versions.h"

#include "rows/keys.h"
#include "rows/record.h"
#include "typed_machine.h"
#include "versions/key_versions.h"
#include "versions/object_lock.h"
#include "versions/version_rows.h"

namespace firn::metadata {
namespace {
namespace versions_test {

using State = Versioning::State;
constexpr UnixMs kDayMs = 86'400'000;

class Versions : public WarehouseTest {
 protected:
  void set_state(State state) { ASSERT_TRUE(execute(ConfigureVersioning{bucket, state})); }
  VersionId put(const std::string& key, Attributes attributes = {}) {
    PutObject put = put_inline(bucket, key, "rows");
    put.attributes = std::move(attributes);
    return machine.apply_for<Committed>(std::move(put)).value().version;
  }
  Deleted remove(DeleteObject wanted) {
    return machine.apply_for<std::vector<Deleted>>(DeleteObjects{bucket, {std::move(wanted)}}).value().at(0);
  }
  KeyedVersion version(const std::string& key, std::optional<VersionId> id = {}) {
    return load_version(machine.state, bucket, key, id).value().value();
  }
  /// Runs a function of apply as the next command would.
  template <class Work>
  auto in_apply(Work work) {
    Transaction changes(machine.state);
    Progress progress = machine.progress();
    Sets sets = Sets::load(machine.state).value();
    Outcome outcome;
    Context context{changes, progress, sets, outcome, {1, progress.applied_index + 1}, machine.now_ms, machine.now_ms};
    auto result = work(context);
    store_progress(changes, progress);
    if (result) machine.state.commit(changes);
    return result;
  }
};

TEST(VersionIdText, AcceptsOnlyIdsThatFirnIssues) {
  EXPECT_EQ(to_string(VersionId{0x1f, 0xab}), "000000000000001f00000000000000ab");
  EXPECT_EQ(parse_version_id("000000000000001f00000000000000ab"), (VersionId{0x1f, 0xab}));
  EXPECT_EQ(parse_version_id("null"), VersionId{});
  for (const char* text : {"", "NULL", "000000000000001f0000000000000000", "000000000000001F00000000000000AB",
                           "-00000000000001f00000000000000ab", "000000000000001f00000000000000ab0"}) {
    EXPECT_FALSE(parse_version_id(text)) << text;
  }
}

TEST_F(Versions, OfAPlainBucketKeepTheReleasedRows) {
  put("key");
  put("key");
  ASSERT_TRUE(machine.apply(RenameObject{bucket, "key", "other"}));
  EXPECT_EQ(read_record_header(machine.state.rows(Family::current).begin()->second).value().version, 1);
  EXPECT_EQ(get_row(machine.state, Family::buckets, keys::bucket_usage(bucket)).value().value().size(), 24U);
  EXPECT_TRUE(machine.state.rows(Family::uploads).empty());
}

TEST_F(Versions, AreNotWrittenToABucketThatIsGone) {
  const BucketId gone{bucket.value + 1};
  EXPECT_EQ(machine.apply(put_inline(gone, "empty", "")).code(), Errc::no_such_bucket);
  PutObject conditional = put_inline(gone, "key", "rows");
  conditional.conditions.if_match = "*";
  EXPECT_EQ(machine.apply(conditional).code(), Errc::no_such_bucket);
  EXPECT_EQ(machine.apply(DeleteObjects{gone, {{.key = "key"}}}).code(), Errc::no_such_bucket);
}

TEST_F(Versions, AreDeletedOnlyIfTheConditionsHold) {
  EXPECT_EQ(remove({.key = "key", .conditions = {"*"}, .version = VersionId{}}).failure, Errc::no_such_key);
  set_state(State::enabled);
  const VersionId old = put("key");
  const UnixMs modified = machine.now_ms;
  machine.now_ms += 5'000;
  put("key");
  EXPECT_EQ(remove({.key = "key", .if_match_size = 5}).failure, Errc::precondition_failed);
  EXPECT_EQ(remove({.key = "key", .if_match_modified_ms = modified}).failure, Errc::precondition_failed);
  EXPECT_TRUE(remove({.key = "key", .version = old, .if_match_modified_ms = modified + 999}).existed);
  EXPECT_FALSE(remove({.key = "key", .conditions = {"other"}, .version = old}).failure);
  EXPECT_TRUE(remove({.key = "key", .if_match_size = 4}).marker);
  EXPECT_EQ(remove({.key = "key", .conditions = {"*"}}).failure, Errc::precondition_failed);
  EXPECT_EQ(remove({.key = "missing", .conditions = {"*"}}).failure, Errc::no_such_key);
  EXPECT_FALSE(remove({.key = "missing", .if_match_size = 4}).failure);
  EXPECT_EQ(query::usage(machine.state, bucket).value().delete_markers, 1U);
}

TEST_F(Versions, AreListedAfterAMarkerThatWasDeleted) {
  set_state(State::enabled);
  const VersionId oldest = put("key"), middle = put("key");
  set_state(State::suspended);
  put("key");
  for (const VersionId& marker : {middle, VersionId{}}) {
    ASSERT_TRUE(remove({.key = "key", .version = marker}).existed);
    const auto page = read(ListVersions{.bucket = bucket, .key_marker = "key", .version_marker = marker}).value();
    ASSERT_EQ(page.entries.size(), 1U);
    EXPECT_EQ(page.entries[0].version, oldest);
  }
}

TEST_F(Versions, OfAPinnedKeyKeepWhatItReturns) {
  set_state(State::enabled);
  const VersionId old = put("live"), marker = remove({.key = "live"}).marker.value(), pinned = put("live");
  ASSERT_TRUE(commit(creation(1, "t", {"live"})));
  for (const State state : {State::enabled, State::suspended}) {
    set_state(state);
    EXPECT_EQ(machine.apply(put_inline(bucket, "live", "other")).code(), Errc::object_pinned);
    EXPECT_EQ(machine.apply(RenameObject{bucket, "live", "other"}).code(), Errc::object_pinned);
    EXPECT_EQ(remove({.key = "live"}).failure, Errc::object_pinned);
    EXPECT_EQ(remove({.key = "live", .version = pinned}).failure, Errc::object_pinned);
  }
  EXPECT_TRUE(remove({.key = "live", .version = marker}).existed);
  EXPECT_TRUE(remove({.key = "live", .version = old}).existed);
  EXPECT_EQ(version("live").object.version, pinned);
}

TEST_F(Versions, AreAsExpectedOnlyWhileUnchangedAndDue) {
  set_state(State::enabled);
  const VersionId first = put("key");
  const auto holds = [this](const ExpectedVersion& expected) {
    return in_apply([&](Context& context) { return load_expected(context, bucket, expected); }).has_value();
  };
  ExpectedVersion expected = expect_unchanged(version("key"));
  expected.due_ms = machine.now_ms + 1;
  EXPECT_FALSE(holds(expected));
  ++machine.now_ms;
  EXPECT_TRUE(holds(expected));
  ASSERT_TRUE(machine.apply(PutTags{bucket, "key", {{"a", "b"}}}));
  EXPECT_FALSE(holds(expected));

  expected = expect_unchanged(version("key"));
  put("key");
  EXPECT_FALSE(holds(expected));
  remove({.key = "key"});
  expected = expect_unchanged(version("key", first));
  expected.newer_noncurrent_min = 2;
  EXPECT_FALSE(holds(expected));
  expected.newer_noncurrent_min = 1;
  EXPECT_TRUE(holds(expected));
  machine.now_ms = 0;
  expected.due_ms = 0;
  EXPECT_FALSE(holds(expected));
}

TEST_F(Versions, KeepTheExtentsThatARewriteKeeps) {
  ASSERT_TRUE(machine.apply(PutClusterMap{six_drives(1, 1)}));
  const LeaseId lease = machine.apply_for<LeaseId>(RegisterGateway{Uuid{}}).value();
  ASSERT_TRUE(machine.apply(put_extent(bucket, "key", {lease, 1}, 1'000)));
  const KeyedVersion before = version("key");
  Object after = before.object;
  after.slices.push_back(after.slices[0]);
  after.slices[0].length = after.slices[1].offset = after.slices[1].length = 500;
  ASSERT_TRUE(in_apply([&](Context& context) { return rewrite_version(context, bucket, before, after, {}); }));
  EXPECT_EQ(version("key").object.slices, after.slices);
  EXPECT_TRUE(query::list_freed(machine.state, 0, 10).value().empty());
}

TEST_F(Versions, AreFoundDamagedByTheCheck) {
  put("key");
  set_state(State::enabled);
  put("key");
  remove({.key = "key"});
  const MapState intact = machine.state;
  ASSERT_EQ(intact.rows(Family::uploads).size(), 5U);  // Three versions and two pointers.
  for (const auto& [row, value] : intact.rows(Family::uploads)) {
    machine.state.rows(Family::uploads).erase(row);
    EXPECT_NE(machine.problem(), "") << row[0];
    machine.state = intact;
  }
}

TEST(VersionRecord, KeepsEveryMemberAndRejectsAnyFlippedByte) {
  Object object{.size_bytes = 9, .etag = etag(1), .version = {3, 4}, .noncurrent_since_ms = 5, .changed = 6};
  object.checksum = {.algorithm = ChecksumAlgorithm::xxhash64, .value = "12345678"};
  object.tiered = Tiered{"COLD", {{gateway(7), 100, 10, 9}}, true, 8};
  const std::string value = encode_record(Family::current, "key", object);
  const Object again = decode_record(Family::current, "key", value).value();
  EXPECT_EQ(encode_record(Family::current, "key", again), value);
  EXPECT_EQ(again.tiered.value().slices, object.tiered->slices);
  EXPECT_EQ(record_tier_name(value), "COLD");
  EXPECT_EQ(checksum_algorithm(read_record_header(value).value(), value), ChecksumAlgorithm::xxhash64);
  for (std::size_t i = 0; i < value.size(); ++i) {
    std::string damaged = value;
    damaged[i] ^= 3;
    EXPECT_FALSE(decode_record(Family::current, "key", damaged)) << i;
  }
}

/// No path removes a locked version or shortens compliance retention.
class ObjectLock : public Versions {
 protected:
  ObjectLock() { EXPECT_TRUE(execute(ConfigureVersioning{bucket, State::enabled, DefaultRetention{}})); }
  std::optional<Errc> retain(const VersionId& id, Retention retention, bool bypass) {
    return execute(ChangeVersion{bucket, "key", id, false, {}, retention, {}, bypass}).code();
  }
  const UnixMs until_ms = machine.now_ms + kDayMs;
};

TEST_F(ObjectLock, KeepsAVersionOnEveryPath) {
  put("key");
  const VersionId held = put("key", {.legal_hold = LegalHold::on});
  const VersionId retained = put("key", {.retention = {RetentionMode::compliance, until_ms}});
  const auto expect_kept = [&] {
    for (const VersionId& id : {held, retained}) {
      const DeleteObject wanted{.key = "key", .version = id, .bypass_governance = true};
      EXPECT_EQ(remove(wanted).failure, Errc::object_locked);
      EXPECT_EQ(in_apply([&](Context& context) { return delete_key(context, bucket, wanted, {}); })->failure,
                Errc::object_locked);
      EXPECT_TRUE(read(FindVersion{bucket, "key", id, true}));
    }
    EXPECT_EQ(machine.apply(DeleteBucket{"lake"}).code(), Errc::bucket_not_empty);
  };
  expect_kept();
  ASSERT_TRUE(machine.apply(RenameObject{bucket, "key", "moved"}));
  EXPECT_FALSE(has_lock(version("moved").object.attributes));
  expect_kept();
  put("key");
  ASSERT_TRUE(machine.apply(RenameObject{bucket, "moved", "key"}));
  EXPECT_EQ(execute(ConfigureVersioning{bucket, State::suspended}).code(), Errc::invalid_bucket_state);
  EXPECT_EQ(execute(ConfigureVersioning{bucket, State::off}).code(), Errc::invalid_argument);
  expect_kept();
}

TEST_F(ObjectLock, KeepsANullVersionEvenIfTheSettingsAreLost) {
  bucket = machine.make_bucket("other");
  put("key");
  ASSERT_TRUE(execute(ConfigureVersioning{bucket, State::enabled, DefaultRetention{}}));
  ASSERT_FALSE(retain({}, {RetentionMode::compliance, until_ms}, false));
  ASSERT_TRUE(execute(ChangeEntries{bucket, {{EntryChange::Action::remove, std::string(kVersioningKind)}}}));
  EXPECT_EQ(machine.apply(put_inline(bucket, "key", "other")).code(), Errc::object_locked);
  EXPECT_EQ(machine.apply(RenameObject{bucket, "key", "other"}).code(), Errc::object_locked);
  EXPECT_EQ(remove({.key = "key"}).failure, Errc::object_locked);
}

TEST_F(ObjectLock, OnlyExtendsComplianceRetention) {
  const VersionId id = put("key", {.retention = {RetentionMode::compliance, until_ms}});
  EXPECT_EQ(retain(id, {RetentionMode::compliance, until_ms - 1}, true), Errc::object_locked);
  EXPECT_EQ(retain(id, {RetentionMode::governance, until_ms + 1}, true), Errc::object_locked);
  EXPECT_EQ(retain(id, {}, true), Errc::object_locked);
  EXPECT_FALSE(retain(id, {RetentionMode::compliance, until_ms + 1}, false));
  machine.now_ms = until_ms;
  EXPECT_EQ(remove({.key = "key", .version = id}).failure, Errc::object_locked);
  ++machine.now_ms;
  EXPECT_TRUE(remove({.key = "key", .version = id}).existed);
}

TEST_F(ObjectLock, GoesByTheTimeOfTheCommand) {
  const VersionId id = put("key", {.retention = {RetentionMode::compliance, until_ms}});
  const UnixMs now = std::exchange(machine.now_ms, until_ms + 365 * kDayMs);
  put("written with a wrong clock");
  for (const UnixMs time : {now, UnixMs{0}}) {
    machine.now_ms = time;
    EXPECT_EQ(remove({.key = "key", .version = id}).failure, Errc::object_locked);
    EXPECT_EQ(retain(id, {}, true), Errc::object_locked);
  }
  ASSERT_TRUE(execute(ConfigureVersioning{bucket, {}, DefaultRetention{RetentionMode::compliance, 1}}));
  EXPECT_EQ(machine.apply(put_inline(bucket, "key", "rows")).code(), Errc::slow_down);
  machine.now_ms = now;
  EXPECT_EQ(version("key", put("key")).object.attributes.retention.until_ms, until_ms);
}

TEST_F(ObjectLock, RejectsInvalidPeriods) {
  constexpr auto kMode = RetentionMode::governance;
  EXPECT_EQ(retain(put("key"), {kMode, machine.now_ms}, false), Errc::invalid_argument);
  EXPECT_EQ(check_default_retention({kMode, 1, 1}).code(), Errc::invalid_argument);
  EXPECT_EQ(check_default_retention({kMode, 0, 0}).code(), Errc::invalid_retention_period);
  EXPECT_EQ(check_default_retention({kMode, 0, 101}).code(), Errc::invalid_retention_period);
  // From November 2023, so the first year has a leap day.
  EXPECT_EQ(default_retention({kMode, 0, 2}, machine.now_ms).value().until_ms, machine.now_ms + 731 * kDayMs);
}

/// Counts lookups, seeks and steps.
class CountingReader final : public Reader {
 public:
  explicit CountingReader(const Reader& state) : state_(state) {}
  Result<bool> get(Family family, std::string_view key, std::string& value) const override {
    ++rows;
    return state_.get(family, key, value);
  }
  std::unique_ptr<Cursor> scan(Family family, std::string_view from, std::string_view to) const override {
    ++rows;
    return std::make_unique<CountingCursor>(state_.scan(family, from, to), rows);
  }
  mutable std::size_t rows = 0;

 private:
  struct CountingCursor final : Cursor {
    CountingCursor(std::unique_ptr<Cursor> cursor, std::size_t& counter) : base(std::move(cursor)), count(counter) {}
    bool valid() const override { return base->valid(); }
    std::string_view key() const override { return base->key(); }
    std::string_view value() const override { return base->value(); }
    void next() override { ++count, base->next(); }
    void seek(std::string_view key) override { ++count, base->seek(key); }
    Result<> status() const override { return base->status(); }
    std::unique_ptr<Cursor> base;
    std::size_t& count;
  };
  const Reader& state_;
};

TEST_F(Versions, AreNotReadByAListingOfObjects) {
  set_state(State::enabled);
  const auto put_all = [this](const std::string& suffix) {
    for (int i = 0; i < 100; ++i) put(std::to_string(i % 10) + "/" + std::to_string(i) + suffix);
  };
  const auto rows_read = [this] {
    const CountingReader reader(machine.state);
    EXPECT_EQ(query::list_objects(reader, {.bucket = bucket}).value().entries.size(), 100U);
    EXPECT_EQ(query::list_objects(reader, {.bucket = bucket, .delimiter = "/"}).value().common_prefixes.size(), 10U);
    return reader.rows;
  };
  put_all("");
  const std::size_t without = rows_read();
  for (int round = 0; round < 100; ++round) put_all("");
  put_all("-deleted");
  for (int i = 0; i < 100; ++i) remove({.key = std::to_string(i % 10) + "/" + std::to_string(i) + "-deleted"});
  ASSERT_EQ(query::usage(machine.state, bucket).value().noncurrent_versions, 10'100U);
  EXPECT_EQ(rows_read(), without);

  const CountingReader reader(machine.state);
  ASSERT_TRUE(run_typed(reader, ListVersions{.bucket = bucket, .delimiter = "/"}));
  EXPECT_LT(reader.rows, 200U) << "a listing of versions seeks over common prefixes";
}

}  // namespace versions_test
}  // namespace
}  // namespace firn::metadata
