#include <map>
#include <random>

#include "apply/entries.h"
#include "firn/base/digest.h"
#include "firn/metadata/entry_value.h"
#include "typed_machine.h"

namespace firn::metadata {
namespace {

using Action = EntryChange::Action;

EntryChange put(std::string key, std::string value, std::optional<Revision> expected = {}) {
  return {Action::put, "kind", std::move(key), std::move(value), expected};
}

class Entries : public TypedTest {
 protected:
  Result<Revision> change(std::vector<EntryChange> changes, std::string token = {}) {
    return execute(ChangeEntries{.scope = bucket, .changes = std::move(changes), .token = std::move(token)});
  }
  std::optional<Entry> get(std::string key) { return read(GetEntry{bucket, "kind", std::move(key)}).value(); }
  std::size_t rows(char letter) {
    const auto& all = machine.state.rows(Family::buckets);
    return static_cast<std::size_t>(std::ranges::count(all, letter, [](const auto& row) { return row.first[0]; }));
  }
};

TEST_F(Entries, AreAllChangedOrNone) {
  const Revision first = change({put("a", "1", kAbsent), put("b", "", kAbsent)}).value();
  EXPECT_EQ(change({put("a", "2", first), put("b", "2", kAbsent)}).code(), Errc::revision_mismatch);
  EXPECT_EQ(get("a")->value, "1");
  EXPECT_EQ(get("b")->revision, first);
  const Revision second =
      change({{Action::remove, "kind", "a", "", first}, {Action::check, "kind", "b", "", first}}).value();
  EXPECT_GT(second, first);
  EXPECT_FALSE(get("a"));
  EXPECT_EQ(get("b")->revision, first);
}

TEST_F(Entries, AreSeparatedByScopeAndKind) {
  ASSERT_TRUE(execute(ChangeEntries{.scope = kClusterScope, .changes = {put("a", "cluster")}}));
  ASSERT_TRUE(change({put("a", "bucket"), {Action::put, "kin", "da", "other", {}}}));
  EXPECT_EQ(read(GetEntry{kClusterScope, "kind", "a"}).value()->value, "cluster");
  EXPECT_EQ(get("a")->value, "bucket");
  EXPECT_EQ(read(ListEntries{.scope = bucket, .kind = "kin"}).value().rows.size(), 1U);
}

TEST_F(Entries, RejectWhatIsAboveALimit) {
  EXPECT_TRUE(change({put(std::string(kEntryKeyBytesMax, 'k'), std::string(kEntryValueBytesMax, 'v'))}));
  EXPECT_EQ(change({put(std::string(kEntryKeyBytesMax + 1, 'k'), "")}).code(), Errc::invalid_argument);
  EXPECT_EQ(change({put("k", std::string(kEntryValueBytesMax + 1, 'v'))}).code(), Errc::invalid_argument);
  EXPECT_EQ(change({put("k", "1"), put("k", "2")}).code(), Errc::invalid_argument);
  EXPECT_EQ(change({{Action::put, "", "k", "", {}}}).code(), Errc::invalid_argument);
  std::vector<EntryChange> many;
  for (std::size_t i = 0; i <= kEntryChangesMax; ++i) many.push_back(put(std::to_string(i), ""));
  EXPECT_EQ(change(many).code(), Errc::invalid_argument);
}

TEST_F(Entries, EndAPageAtItsByteLimit) {
  for (int i = 0; i < 20; ++i) ASSERT_TRUE(change({put(std::to_string(i), std::string(kEntryValueBytesMax, 'v'))}));
  const Page<Entry> page = read(ListEntries{.scope = bucket, .kind = "kind"}).value();
  EXPECT_EQ(page.rows.size(), kPageBytesMax / kEntryValueBytesMax);
  EXPECT_TRUE(page.truncated);
}

TEST_F(Entries, FenceAnEarlierAttemptOfAJob) {
  const ChangeEntries begin_attempt{.scope = kClusterScope, .changes = {put("job", "")}};
  const EntryFence fence{kClusterScope, "kind", "job", execute(begin_attempt).value()};
  const ChangeEntries work{.scope = bucket, .changes = {put("a", "")}, .fence = fence};
  EXPECT_TRUE(execute(work));
  ASSERT_TRUE(execute(begin_attempt));
  EXPECT_EQ(execute(work).code(), Errc::stale_attempt);
  EXPECT_EQ(execute(ChangeEntries{.fence = EntryFence{.kind = "kind", .key = "none"}}).code(), Errc::stale_attempt);
}

TEST_F(Entries, ApplyARepeatedCommandOnce) {
  const Revision first = change({put("a", "1")}, "token").value();
  ASSERT_TRUE(change({put("a", "2")}));
  EXPECT_EQ(change({put("a", "1")}, "token").value(), first);
  EXPECT_EQ(get("a")->value, "2");
}

TEST_F(Entries, ForgetTokensOnlyAfterAnHour) {
  for (int i = 0; i < 8; ++i) ASSERT_TRUE(change({}, "old" + std::to_string(i)));
  machine.now_ms += 3'600'000;
  ASSERT_TRUE(change({}, "a"));
  EXPECT_EQ(rows('k'), 9U);
  ++machine.now_ms;
  for (const char* token : {"b", "c"}) ASSERT_TRUE(change({}, token));
  EXPECT_EQ(rows('k'), 3U);
}

TEST_F(Entries, GetHigherRevisionsAfterAForcedRecoveryThanAnyThatWereLost) {
  const Revision before = change({put("a", "1")}).value();
  ASSERT_TRUE(machine.leap(machine.now_ms));
  ++machine.shard_epoch;
  EXPECT_GT(change({put("a", "2")}).value(), before + (1ULL << 40));
}

TEST_F(Entries, AreCreatedWithTheirBucketOrNeitherIs) {
  EXPECT_EQ(execute(CreateBucketWithEntries{.name = "b", .entries = {{"", "", ""}}}).code(), Errc::invalid_argument);
  const Bucket made = execute(CreateBucketWithEntries{.name = "b", .entries = {{"tags", "", "x"}}}).value();
  EXPECT_EQ(read(GetEntry{made.id, "tags", ""}).value()->value, "x");
}

TEST_F(Entries, AreSweptAfterTheirBucketIsDeleted) {
  for (int i = 0; i < 250; ++i) ASSERT_TRUE(change({put(std::to_string(i), "")}));
  EXPECT_TRUE(machine.apply_for<SweepState>(DeleteBucket{"lake"}).value().more);
  EXPECT_EQ(machine.problem(), "");
  EXPECT_EQ(read(GetEntry{bucket, "kind", "99"}).code(), Errc::no_such_bucket);
  EXPECT_EQ(change({put("a", "")}).code(), Errc::no_such_bucket);
  EXPECT_TRUE(machine.apply_for<SweepState>(SweepBucket{bucket, 100}).value().more);
  EXPECT_FALSE(machine.apply_for<SweepState>(SweepBucket{bucket, 100}).value().more);
  EXPECT_TRUE(machine.state.rows(Family::buckets).empty());
}

TEST_F(Entries, AgreeWithAnOrderedMapUnderRandomCommands) {
  std::mt19937 random(1);  // NOLINT(cert-msc32-c,cert-msc51-cpp): a fixed seed makes failures reproducible.
  const std::vector<std::string> keys{"", "a", std::string("a\0", 2), "a/1", "a/2", "a\xFF", "b", "\xFF"};
  std::map<std::string, Revision> model;
  for (int step = 0; step < 2'000; ++step) {
    std::vector<EntryChange> changes;
    bool holds = true;
    for (const std::string& key : keys) {
      if (random() % 4 != 0) continue;
      const Revision stored = model.contains(key) ? model[key] : kAbsent;
      const std::optional<Revision> choices[] = {std::nullopt, stored, stored, kAbsent, stored + 1};
      changes.push_back({static_cast<Action>(random() % 3), "kind", key, "v", choices[random() % 5]});
      holds = holds && changes.back().expected.value_or(stored) == stored;
    }
    const Result<Revision> revision = change(changes);
    ASSERT_EQ(revision.has_value(), holds) << step;
    for (const EntryChange& each : changes) {
      if (holds && each.action == Action::put) model[each.key] = *revision;
      if (holds && each.action == Action::remove) model.erase(each.key);
    }
    ListEntries list{.scope = bucket, .kind = "kind", .prefix = keys[random() % keys.size()], .limit = 2};
    std::vector<std::pair<std::string, Revision>> listed, expected(model.begin(), model.end());
    std::erase_if(expected, [&](const auto& entry) { return !entry.first.starts_with(list.prefix); });
    for (Page<Entry> page{.truncated = true}; page.truncated;) {
      page = read(list).value();
      for (const Entry& entry : page.rows) listed.emplace_back(*(list.start_after = entry.key), entry.revision);
    }
    ASSERT_EQ(listed, expected) << step;
  }
}

TEST(TypedCommands, AreRejectedByAStateOfLevelOneAndDoNotRaiseIt) {
  Machine machine;  // Its commands say level 2.
  EXPECT_EQ(machine.apply(encode_typed(ChangeEntries{.changes = {put("a", "")}})).code(), Errc::feature_level_required);
  EXPECT_EQ(machine.progress().feature_level, 1U);
  EXPECT_TRUE(machine.state.rows(Family::buckets).empty());
  const auto listed = run_typed(machine.state, ListNamespaces{});
  EXPECT_NE(listed.error().message.find("firn raise-level"), std::string::npos);
  EXPECT_TRUE(run_typed(machine.state, GetEntry{.kind = "kind"}));
}

TEST_F(Entries, StopApplyAtACommandThatIsUnknownOrDamaged) {
  const std::uint64_t applied = machine.progress().applied_index;
  EXPECT_EQ(machine.apply(TypedCommand{.number = 9'999}).code(), Errc::unsupported_version);
  EXPECT_EQ(machine.apply(TypedCommand{.number = 1, .payload = "\x12\x05"}).code(), Errc::corrupt);
  EXPECT_EQ(machine.progress().applied_index, applied);
}

struct Inner {
  std::string text;
};
struct Outer {
  std::int32_t number = 0;
  bool flag = true;
  std::vector<Inner> inner;
  std::optional<BucketId> bucket;
};

TEST(EntryValues, AreAVersionAndProtobuf) {
  const std::string value = encode_value(Outer{150, false, {{"ab"}, {""}}, BucketId{0}}, 2);
  EXPECT_EQ(to_hex(value),
            "02"
            "089601"
            "1000"
            "1a040a026162"
            "1a020a00"
            "2000");
  EXPECT_EQ(decode_value<Outer>(value).code(), Errc::unsupported_version);
  const Outer back = decode_value<Outer>(value + "\x28\x01", 2).value();  // With a field of a later build.
  EXPECT_EQ(encode_value(back, 2), value);
  EXPECT_EQ(decode_value<Outer>(encode_value(Outer{.number = -1})).value().number, -1);
}

TEST(EntryValues, AreRejectedWhenMalformed) {
  const std::string too_long = "\x01\x08" + std::string(10, '\xFF') + "\x01";
  for (const std::string value : {"", "\x01\x08", "\x01\x10\x02",
                                  "\x01\x1a\x05"
                                  "ab",
                                  "\x01\x18\x01", "\x01\x0d", "\x01\x08\x80\x80\x80\x80\x10", too_long.c_str()}) {
    EXPECT_EQ(decode_value<Outer>(value).code(), Errc::corrupt) << to_hex(value);
  }
}

}  // namespace
}  // namespace firn::metadata
