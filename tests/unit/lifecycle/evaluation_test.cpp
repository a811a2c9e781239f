#include "firn/lifecycle/evaluation.h"

#include <gtest/gtest.h>

namespace firn::lifecycle {
namespace {

constexpr std::chrono::milliseconds kDay = std::chrono::hours(24);
constexpr UnixMs kDayMs = kDay.count();
constexpr UnixMs kMidnight = 20'000 * kDayMs;
constexpr UnixMs midnight(UnixMs days) { return kMidnight + days * kDayMs; }

/// An object that was written in the morning of day 0, and replaced on day 10 if it is noncurrent.
class Evaluation : public testing::Test {
 protected:
  Version current() const { return {"logs/a", object}; }
  Version noncurrent(std::uint32_t newer = 0) const { return {"logs/a", object, false, false, newer}; }
  UnixMs expires(const Version& version) const {
    return evaluator.expiry(version).value_or(Action{.due_ms = kNever}).due_ms;
  }
  std::string moves(UnixMs now_ms) const {
    const auto action = evaluator.transition(current(), now_ms);
    return action ? std::string(action->tier) + "@" + std::to_string((action->due_ms - kMidnight) / kDayMs) : "";
  }

  Rules rules;
  Evaluator evaluator{rules, kDay};
  metadata::Object object{.size_bytes = 100, .modified_ms = kMidnight + 5000, .noncurrent_since_ms = midnight(10) + 5};
};

TEST_F(Evaluation, RoundsUpToTheNextMidnight) {
  EXPECT_EQ(due_after(kMidnight, 3, kDay), midnight(4));
  EXPECT_EQ(due_after(midnight(1) - 1, 3, kDay), midnight(4));
  EXPECT_EQ(due_after(10'500, 3, std::chrono::seconds(1)), 14'000);
  EXPECT_EQ(due_after(kMidnight + 7, 0, kDay), kMidnight + 7);
  EXPECT_GT(due_after(kMidnight, INT32_MAX, kDay), kMidnight);
}

TEST_F(Evaluation, TakesTheEarliestExpiryOfTheEnabledRulesThatMatch) {
  rules.rules = {{.id = "late", .expiration_days = 30},
                 {.id = "early", .filter = {.prefix = "logs/"}, .expiration_days = 7},
                 {.id = "off", .enabled = false, .expiration_days = 1},
                 {.id = "other", .filter = {.prefix = "logs/ab"}, .expiration_days = 1}};
  EXPECT_EQ(expires(current()), midnight(8));
  EXPECT_EQ(evaluator.expiry(current())->rule->id, "early");
  EXPECT_EQ(expires(noncurrent()), kNever);
  rules.rules.push_back({.expiration_date_ms = midnight(-5)});
  EXPECT_EQ(expires(current()), midnight(-5));
}

TEST_F(Evaluation, NeedsAllTagsAndASizeStrictlyWithinTheBounds) {
  const Rule rule{.filter = {.tags = {{"a", "1"}, {"b", ""}}, .size_above = 10, .size_below = 12}};
  const metadata::NameValues tags{{"b", ""}, {"c", "3"}, {"a", "1"}};
  EXPECT_TRUE(selects(rule, "k", 11, tags));
  EXPECT_FALSE(selects(rule, "k", 10, tags));
  EXPECT_FALSE(selects(rule, "k", 12, tags));
  EXPECT_FALSE(selects(rule, "k", 11, {{"a", "1"}}));
  EXPECT_FALSE(selects(rule, "k", 11, {{"a", "2"}, {"b", ""}}));
}

TEST_F(Evaluation, CountsNoncurrentDaysFromTheReplacementAndKeepsNewerAndLockedVersions) {
  rules.rules = {{.noncurrent_expiration_days = 2, .newer_noncurrent_versions = 3}};
  EXPECT_EQ(expires(current()), kNever);
  EXPECT_EQ(expires(noncurrent(2)), kNever);
  EXPECT_EQ(expires(noncurrent(3)), midnight(13));
  object.attributes.retention = {metadata::RetentionMode::governance, midnight(50)};
  EXPECT_EQ(expires(noncurrent(3)), midnight(50));
  object.attributes.legal_hold = metadata::LegalHold::on;
  EXPECT_EQ(expires(noncurrent(3)), kNever);
}

TEST_F(Evaluation, RemovesOnlyADeleteMarkerThatIsAlone) {
  object.delete_marker = true;
  rules.rules = {{.expiration_days = 5}};
  EXPECT_EQ(expires(current()), midnight(6));
  rules.rules.push_back({.expired_delete_marker = true});
  EXPECT_EQ(expires(current()), object.modified_ms);
  EXPECT_EQ(expires({"logs/a", object, true, false}), kNever);
}

TEST_F(Evaluation, MovesToTheTierOfTheLatestDueTransitionUnlessExpiryComesFirst) {
  rules.rules = {{.transitions = {{.days = 9, .tier = "COLD"}, {.days = 1, .tier = "WARM"}}}, {.expiration_days = 20}};
  EXPECT_EQ(moves(midnight(0)), "WARM@2");
  EXPECT_EQ(moves(midnight(10)), "COLD@10");
  EXPECT_EQ(moves(midnight(21)), "");
  object.tiered = metadata::Tiered{.tier = "WARM"};
  EXPECT_EQ(moves(midnight(3)), "COLD@10");
  object.tiered->tier = "COLD";
  EXPECT_EQ(moves(midnight(11)), "");
  EXPECT_EQ(first_transition(rules, "k", object, midnight(100), kDay)->due_ms, midnight(102));
}

TEST_F(Evaluation, MovesSmallObjectsUnlessAskedNotToAndNeverEmptyOnes) {
  rules.rules = {{.transitions = {{.days = 1, .tier = "COLD"}}}};
  EXPECT_EQ(moves(0), "COLD@2");
  rules.transition_bytes_min = 101;
  EXPECT_EQ(moves(0), "");
  rules.rules[0].filter.size_below = 1000;
  EXPECT_EQ(moves(0), "COLD@2");
  object.size_bytes = 0;
  EXPECT_EQ(moves(0), "");
}

}  // namespace
}  // namespace firn::lifecycle
