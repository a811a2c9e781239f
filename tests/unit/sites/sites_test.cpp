#include "firn/metadata/sites.h"

#include <gmock/gmock.h>

#include <any>
#include <string>
#include <vector>

#include "firn/metadata/replay.h"
#include "firn/metadata/retired_buckets.h"
#include "firn/metadata/site_settings.h"
#include "machine.h"
#include "sites/bindings.h"
#include "sites/commands.h"
#include "typed/table.h"

namespace firn::metadata {
namespace {
namespace sites_test {

using Kind = Relation::Kind;
using testing::ElementsAre;
using testing::HasSubstr;

SiteRef site(char name) { return {gateway(static_cast<std::uint8_t>(name)), {name}, std::string("https://") + name}; }

/// A copy of one bucket, reduced to its terms and its head.
struct Copy : BoundBucket {
  Copy() {
    binding.terms = {{.number = 1, .writer = site('a')}};
    head = {1, 1};
  }

  Copy write(std::uint64_t changes) const {
    Copy next = *this;
    for (; changes > 0; --changes) next.head = {next.head.sequence + 1, next.head.hash * 31 + 1};
    return next;
  }
  Copy then(Term::Kind kind, char writer, std::uint64_t number) const {
    Copy next = *this;
    next.binding.terms.push_back({.number = number, .writer = site(writer), .kind = kind, .start = head});
    if (next.binding.terms.size() > kTermsMax) next.binding.terms.erase(next.binding.terms.begin());
    next.head = {head.sequence + 1, (head.hash * 31 + static_cast<std::uint64_t>(writer)) * 31 + std::uint64_t(kind)};
    return next;
  }
  Copy promote(char writer) const { return then(Term::Kind::promotion, writer, last().number + 1); }
  Copy switch_to(char writer) const { return then(Term::Kind::switchover, writer, last().number + 1); }
  Copy restore() const { return then(Term::Kind::restore, last().writer.name[0], last().number); }
  const Term& last() const { return binding.terms.back(); }
  DeletedBucket deletion() const { return {.terms = binding.terms, .last = head}; }
};

void expect_behind(const Copy& older, const Copy& newer) {
  EXPECT_EQ(relate(older, newer).kind, Kind::behind);
  EXPECT_EQ(relate(newer, older).kind, Kind::ahead);
}

void expect_fork(const Copy& loser, const Copy& winner, const Copy& common) {
  EXPECT_EQ(relate(loser, winner).kind, Kind::forked);
  EXPECT_EQ(relate(loser, winner).fork, common.head.sequence);
  EXPECT_EQ(relate(winner, loser).kind, Kind::ahead);
}

TEST(Relate, APrefixIsBehindAcrossAnyTerms) {
  const Copy base = Copy().write(5);
  EXPECT_EQ(relate(base, base).kind, Kind::equal);
  expect_behind(base, base.write(1));
  expect_behind(base, base.promote('b'));
  expect_behind(base, base.restore().write(9));
  expect_behind(base, base.write(2).switch_to('b').write(3).promote('c').restore());
}

TEST(Relate, AFormerWriterForksWhereThePromotedSiteStood) {
  const Copy base = Copy().write(5);
  expect_fork(base.write(3), base.promote('b'), base);
  expect_fork(base.write(3), base.promote('b').write(50).promote('c').switch_to('a'), base);
  const Copy second = base.promote('b').write(4);
  expect_fork(second.write(1), second.promote('a').write(9), second);
}

TEST(Relate, OfTwoPromotedSitesTheHigherIdWins) {
  const Copy base = Copy().write(5);
  expect_fork(base.write(2).promote('b').write(20), base.promote('c'), base);
  expect_fork(base.promote('b'), base.write(2).promote('c'), base);
}

TEST(Relate, APromotionSupersedesASwitchoverThatWasNeverApplied) {
  const Copy base = Copy().write(5);
  expect_fork(base.write(2).switch_to('b'), base.promote('b').write(1), base);
  expect_behind(base, base.write(2).switch_to('b').promote('a'));
}

TEST(Relate, AReplicaBeyondARestoreStaysDiverged) {
  const Copy backup = Copy().write(5), replica = backup.write(3);
  for (const Copy& writer : {backup.restore(), backup.restore().write(100), backup.restore().switch_to('c').write(9)}) {
    EXPECT_EQ(relate(replica, writer).kind, Kind::diverged);
    EXPECT_EQ(relate(replica, writer).fork, backup.head.sequence);
    EXPECT_FALSE(is_deleted_by(replica, writer.deletion()));
  }
  expect_fork(backup.restore().write(100), replica.promote('b'), backup);
  expect_fork(backup.restore(), replica.switch_to('b'), backup);
}

TEST(Relate, UnknownHistoriesAreDiverged) {
  const Copy base = Copy().write(5);
  Copy other = base;
  ++other.head.hash;
  EXPECT_EQ(relate(base, other).kind, Kind::diverged);
  other = base;
  other.binding.uuid = gateway(1);
  EXPECT_EQ(relate(base, other).kind, Kind::diverged);
  other = base;
  for (std::size_t i = 0; i < kTermsMax; ++i) other = other.promote('b');
  EXPECT_EQ(relate(base, other).kind, Kind::diverged);
  EXPECT_EQ(relate(other, base).kind, Kind::ahead);
}

TEST(Deletion, DoesNotReachAPromotedSite) {
  const Copy base = Copy().write(5);
  EXPECT_TRUE(is_deleted_by(base, base.write(2).deletion()));
  EXPECT_TRUE(is_deleted_by(base.write(2), base.promote('b').deletion()));
  EXPECT_FALSE(is_deleted_by(base.promote('b'), base.write(2).deletion()));
}

TEST(ReturnedName, IsValidForLongNames) {
  EXPECT_EQ(returned_name("lake", 2), "lake-returned-2");
  EXPECT_EQ(returned_name(std::string(51, 'a') + ".bcdefghijkl", 1), std::string(51, 'a') + "-returned-1");
  EXPECT_EQ(returned_name(std::string(63, 'a'), 10).size(), 63U);
}

/// Site a, which writes the bucket "lake" and keeps its log for a peer.
class Writer : public testing::Test {
 public:
  Writer() {
    EXPECT_TRUE(execute(BindWriter{.bucket = bucket, .uuid = gateway(9), .self = site('a')}));
    EXPECT_TRUE(execute(ChangeConsumers{.bucket = bucket, .consumers = {{.name = "site/b", .holds_bytes = true}}}));
  }
  void TearDown() override { EXPECT_EQ(machine.problem(), ""); }

  template <class Command>
  Result<typename Command::Response> execute(const Command& command) {
    const auto response = machine.apply_for<TypedResponse>(encode_typed(command));
    if (!response) return response.error();
    return std::any_cast<typename Command::Response>(response->value);
  }
  template <class Query>
  typename Query::Response read(const Query& query) {
    return std::any_cast<typename Query::Response>(run_typed(machine.state, query).value().value);
  }

  BoundBucket bound() { return read(GetBinding{bucket}).value(); }
  Answer put(const std::string& key) { return machine.apply(put_inline(bucket, key, "body")); }
  std::vector<std::string> keys() {
    std::vector<std::string> found;
    for (const KeyedVersion& version : read(ScanVersions{.bucket = bucket}).rows) found.push_back(version.key);
    return found;
  }

  /// The state of site b after its promotion at `fork`.
  static SyncStart promoted_at(const BoundBucket& fork) {
    SyncStart start{.uuid = fork.binding.uuid, .terms = fork.binding.terms, .position = {fork.head.sequence + 1, 7}};
    start.terms.push_back({.number = 2, .writer = site('b'), .kind = Term::Kind::promotion, .start = fork.head});
    return start;
  }

  /// Resyncs from a source that has these versions.
  Result<BoundBucket> resync(const SyncStart& start, const std::vector<SyncVersion>& versions = {}) {
    EXPECT_TRUE(execute(ChangeBinding{.bucket = bucket, .fence = start.terms.back()}));
    const BucketId shadow = execute(ReserveBucketId{}).value();
    EXPECT_TRUE(execute(CreateShadow{.bucket = bucket, .shadow = shadow, .start = start}));
    EXPECT_EQ(execute(SwapShadow{shadow}).code(), Errc::site_conflict);
    EXPECT_TRUE(
        execute(SyncSettings{.bucket = shadow, .position = start.position, .rows = read(ScanSettings{bucket}).rows}));
    std::optional<ScanPoint> after;
    for (const SyncVersion& each : versions) {
      EXPECT_TRUE(execute(SyncVersion{shadow, start.position, after, each.version, each.body}));
      after = point_after(each.version);
    }
    EXPECT_TRUE(execute(FinishSync{shadow, start.position, after}));
    EXPECT_EQ(machine.problem(), "");
    return execute(SwapShadow{shadow});
  }

  /// Runs the retirement up to its report. Each step must leave a consistent state, as a crash may follow it.
  std::optional<Retirement> retire() {
    std::optional<Retirement> state;
    do {
      state = execute(AdvanceRetirement{.bucket = bucket}).value();
      EXPECT_EQ(machine.problem(), "");
    } while (state && state->phase != Retirement::Phase::reporting);
    return state;
  }

  Machine machine;
  const BucketId bucket = machine.make_bucket("lake");
};

TEST_F(Writer, AFenceRejectsWritesAndDeletionAndNamesTheNewWriter) {
  ASSERT_TRUE(execute(ChangeBinding{.bucket = bucket, .fence = promoted_at(bound()).terms.back()}));
  EXPECT_THAT(put("a").error().message, HasSubstr("site b (https://b)"));
  EXPECT_EQ(machine.apply(DeleteBucket{"lake"}).code(), Errc::read_only_replica);
  const BeginTerm promotion{.bucket = bucket, .kind = Term::Kind::promotion, .writer = site('a'), .expected_term = 1};
  EXPECT_EQ(execute(promotion).value().binding.terms.back().number, 3U);
  EXPECT_TRUE(put("a"));
}

TEST_F(Writer, ASwitchoverPassesThePauseOfMaintenanceOn) {
  for (const bool paused : {true, false}) {
    const BoundBucket before = execute(ChangeBinding{.bucket = bucket, .maintenance_paused = paused}).value();
    const std::uint64_t term = before.binding.terms.back().number;
    ASSERT_TRUE(execute(BeginTerm{.bucket = bucket, .writer = site('b'), .expected_term = term}));
    Binding target = before.binding;
    target.maintenance_paused = !paused;
    ASSERT_TRUE(adopt_terms(target, read(ReadChanges{bucket, before.head.sequence}).changes.at(0)));
    EXPECT_EQ(target.maintenance_paused, paused);
    const BeginTerm back{
        .bucket = bucket, .kind = Term::Kind::promotion, .writer = site('a'), .expected_term = term + 1};
    EXPECT_TRUE(execute(back).value().binding.maintenance_paused);
  }
}

TEST_F(Writer, ARestoreBeginsATerm) {
  const BoundBucket backup = bound();
  BoundBucket replica = backup;
  replica.head = {backup.head.sequence + 2, 7};
  ASSERT_TRUE(machine.leap(machine.now_ms));
  ++machine.shard_epoch;
  for (const char* key : {"a", "b", "c"}) ASSERT_TRUE(put(key));
  EXPECT_EQ(relate(replica, bound()).kind, Kind::diverged);
  EXPECT_EQ(relate(backup, bound()).kind, Kind::behind);
}

TEST_F(Writer, ARestoredReplicaBeginsATermWhenItReplaysASwitchoverToItself) {
  const BeginTerm away{.bucket = bucket, .writer = site('b'), .expected_term = 1};
  const BoundBucket backup = execute(away).value();
  ASSERT_TRUE(machine.leap(machine.now_ms));
  ++machine.shard_epoch;
  EXPECT_EQ(bound().head, backup.head);
  SyncStart back{.uuid = gateway(9), .terms = backup.binding.terms, .position = {backup.head.sequence + 1, 7}};
  back.terms.push_back({.number = 3, .writer = site('a'), .kind = Term::Kind::switchover, .start = backup.head});
  const BoundBucket writer = resync(back).value();
  EXPECT_EQ(writer.binding.role, Binding::Role::writer);
  const BoundBucket peer{.binding = {.uuid = back.uuid, .terms = back.terms}, .head = {back.position.sequence + 9, 8}};
  EXPECT_EQ(relate(peer, writer).kind, Kind::diverged);
}

TEST_F(Writer, RetirementKeepsOnlyTheChangesAfterTheFork) {
  for (int i = 0; i < 300; ++i) ASSERT_TRUE(put("old" + std::to_string(i)));
  const SyncStart start = promoted_at(bound());
  for (int i = 0; i < 300; ++i) ASSERT_TRUE(put("new" + std::to_string(i)));
  ASSERT_TRUE(machine.apply(PutTags{bucket, "old7", {{"team", "x"}}}));
  ASSERT_TRUE(resync(start));
  EXPECT_FALSE(put("late"));
  EXPECT_EQ(retire().value().kept_versions, 301U);
  EXPECT_EQ(keys().size(), 301U);
  EXPECT_EQ(keys().back(), "old7");
}

TEST_F(Writer, RetirementKeepsEverythingMissingIfTheLogWasTrimmed) {
  ASSERT_TRUE(put("old"));
  const SyncStart start = promoted_at(bound());
  ASSERT_TRUE(put("firn-report/1.json"));
  ASSERT_TRUE(execute(TrimChanges{.bucket = bucket, .lose_below = UINT64_MAX}));
  ASSERT_TRUE(resync(start));
  const Retirement state = retire().value();
  EXPECT_TRUE(state.log_trimmed);
  EXPECT_EQ(state.report_prefix, "firn-report-2/");
  EXPECT_THAT(keys(), ElementsAre("firn-report/1.json", "old"));
}

TEST_F(Writer, RetirementKeepsVersionsThatTheResyncSkippedOrUnlocked) {
  const DefaultRetention rule{.mode = RetentionMode::compliance, .days = 1};
  ASSERT_TRUE(execute(ConfigureVersioning{bucket, Versioning::State::enabled, DefaultRetention{}}));
  ASSERT_TRUE(put("a skipped"));
  ASSERT_TRUE(execute(ConfigureVersioning{.bucket = bucket, .object_lock = rule}));
  for (const char* key : {"b unlocked", "c equal"}) ASSERT_TRUE(put(key));
  std::vector<SyncVersion> versions;
  for (KeyedVersion& version : read(ScanVersions{.bucket = bucket}).rows) {
    version.object.slices.clear();
    versions.push_back({.version = version, .body = {.bytes = {.inline_bytes = "body"}}});
  }
  versions.at(0).body = {.hole = true};
  versions.at(1).version.object.attributes.retention = {};
  ASSERT_TRUE(resync(promoted_at(bound()), versions));
  ASSERT_TRUE(retire());
  EXPECT_THAT(keys(), ElementsAre("a skipped", "b unlocked"));
}

TEST_F(Writer, RetirementLeavesNoBucketIfNothingIsKept) {
  ASSERT_TRUE(put("deleted at the new writer"));
  ASSERT_TRUE(resync(promoted_at(bound())));
  EXPECT_FALSE(retire());
  EXPECT_FALSE(read(GetBinding{bucket}));
}

TEST_F(Writer, AResyncCannotUndoChangesUnlessItNamesAFork) {
  const BoundBucket backup = bound();
  ASSERT_TRUE(put("a"));
  ASSERT_TRUE(execute(BeginTerm{.bucket = bucket, .writer = site('b'), .expected_term = 1}));
  const SyncStart older{.uuid = gateway(9), .terms = backup.binding.terms, .position = backup.head};
  EXPECT_EQ(resync(older).code(), Errc::site_conflict);
  EXPECT_THAT(keys(), ElementsAre("a"));
}

}  // namespace sites_test
}  // namespace
}  // namespace firn::metadata
