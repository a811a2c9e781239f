#include "firn/cluster/membership/forming.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "firn/base/json_reader.h"
#include "firn/cluster/membership/release_gate.h"

namespace firn::server {
namespace {

using ::testing::HasSubstr;
using Kind = FormingStep::Kind;
using Answers = std::map<NodeId, Result<Hello>>;

Uuid uuid(std::uint8_t byte) {
  Uuid uuid;
  uuid.bytes.fill(byte);
  return uuid;
}

Newcomer newcomer(std::uint32_t node) { return {.node = NodeId{node}, .nodes = 4, .list_hash = 7, .drive_count = 4}; }

Hello fresh(std::uint32_t node, std::uint16_t drives = 4) {
  return {.node = NodeId{node}, .list_hash = 7, .drive_count = drives};
}

/// The answers of all nodes but `self`, all of them fresh.
Answers all_fresh(std::uint32_t self) {
  Answers answers;
  for (std::uint32_t node = 1; node <= 4; ++node) {
    if (node != self) answers.emplace(NodeId{node}, fresh(node));
  }
  return answers;
}

Hello member(std::uint32_t node) {
  Hello hello = fresh(node);
  hello.cluster = uuid(9);
  hello.begun = true;
  hello.drives_total = 16;
  hello.shape = erasure::Shape{4, 2};
  hello.yours = {DriveIndex{8}, DriveIndex{9}, DriveIndex{10}, DriveIndex{11}};
  return hello;
}

std::string refusal(const Result<FormingStep>& step) { return step ? "accepted" : step.error().message; }

TEST(Forming, BeginsOnNodeOneWhenAllOthersAreFresh) {
  const auto step = next_step(newcomer(1), all_fresh(1));
  ASSERT_TRUE(step) << refusal(step);
  EXPECT_EQ(step->kind, Kind::begin);
  EXPECT_EQ(step->shape, (erasure::Shape{4, 2}));
  EXPECT_EQ(step->drives_total, 16);
  EXPECT_EQ(step->own, (std::vector{DriveIndex{0}, DriveIndex{1}, DriveIndex{2}, DriveIndex{3}}));
}

/// Node 3 with these formatted drives asks node 1, whose map was restored and has drives 8 to 11 for it.
Result<FormingStep> rejoin(std::vector<DriveIndex> formatted, std::vector<DriveIndex> conflicts = {}) {
  Newcomer self = newcomer(3);
  self.drive_count = static_cast<std::uint16_t>(formatted.size());
  self.formatted = std::move(formatted);
  Hello peer = member(1);
  peer.recovered = true;
  peer.conflicts = std::move(conflicts);
  Answers answers;
  answers.emplace(NodeId{1}, std::move(peer));
  return next_step(self, answers);
}

TEST(Forming, JoinsARestoredClusterWithoutDrivesThatWereRetiredAfterTheBackup) {
  const auto step = rejoin({DriveIndex{8}, DriveIndex{11}});
  ASSERT_TRUE(step) << refusal(step);
  EXPECT_EQ(step->kind, Kind::join);
  EXPECT_EQ(step->own, (std::vector{DriveIndex{8}, DriveIndex{11}}));
}

TEST(Forming, WaitsUntilARestoredMapHasTheDrivesThatWereAddedAfterTheBackup) {
  const auto step = rejoin({DriveIndex{8}, DriveIndex{9}, DriveIndex{10}, DriveIndex{11}, DriveIndex{20}});
  ASSERT_TRUE(step) << refusal(step);
  EXPECT_EQ(step->kind, Kind::wait);
  EXPECT_THAT(step->why, HasSubstr("drive 21"));
}

TEST(Forming, RejectsADriveWhoseNumberBelongsToAnotherNode) {
  EXPECT_THAT(refusal(rejoin({DriveIndex{8}, DriveIndex{20}}, {DriveIndex{20}})), HasSubstr("drive 21"));
}

TEST(Forming, BeginsOnNoOtherNode) {
  for (std::uint32_t node = 2; node <= 4; ++node) {
    EXPECT_EQ(next_step(newcomer(node), all_fresh(node))->kind, Kind::wait);
  }
}

TEST(Forming, WaitsForEveryNodeAndSaysForWhich) {
  for (std::uint32_t node = 2; node <= 4; ++node) {
    auto answers = all_fresh(1);
    answers.erase(NodeId{node});
    EXPECT_EQ(next_step(newcomer(1), answers)->kind, Kind::wait);
    answers.emplace(NodeId{node}, Errc::drive_unreachable);
    const auto step = next_step(newcomer(1), answers);
    EXPECT_EQ(step->kind, Kind::wait);
    EXPECT_THAT(step->why, HasSubstr("node " + std::to_string(node)));
  }
}

TEST(Forming, SaysThatAKeyOrVersionIsAnother) {
  auto answers = all_fresh(1);
  answers.insert_or_assign(NodeId{3}, Errc::access_denied);
  answers.insert_or_assign(NodeId{4}, Errc::unsupported_version);
  EXPECT_THAT(next_step(newcomer(1), answers)->why, HasSubstr("node 3 has a different cluster key"));
  EXPECT_THAT(next_step(newcomer(1), answers)->why, HasSubstr("node 4 runs an incompatible version"));
  answers = all_fresh(2);
  answers.insert_or_assign(NodeId{1}, Errc::access_denied);
  EXPECT_THAT(next_step(newcomer(2), answers)->why, HasSubstr("node 1 has a different cluster key"));
}

TEST(Forming, DoesNotBeginWithANodeThatHasAnotherList) {
  auto answers = all_fresh(1);
  answers.at(NodeId{2})->list_hash = 8;
  EXPECT_THAT(next_step(newcomer(1), answers)->why, HasSubstr("different --nodes list"));
}

TEST(Forming, NeverBeginsAgainWhenAnyNodeHasBegun) {
  auto answers = all_fresh(1);
  answers.at(NodeId{4})->begun = true;  // Its map does not name this node's drives.
  answers.at(NodeId{4})->cluster = uuid(9);
  EXPECT_EQ(next_step(newcomer(1), answers)->kind, Kind::wait);
  answers.insert_or_assign(NodeId{4}, member(4));
  EXPECT_EQ(next_step(newcomer(1), answers)->kind, Kind::join) << "node 1 was wiped";
}

TEST(Forming, JoinsWhoeverNamesTheClusterAndItsDrives) {
  Answers answers;
  answers.emplace(NodeId{2}, member(2));
  const auto step = next_step(newcomer(3), answers);
  ASSERT_TRUE(step) << refusal(step);
  EXPECT_EQ(step->kind, Kind::join);
  EXPECT_EQ(step->cluster, uuid(9));
  EXPECT_EQ(step->drives_total, 16);
  EXPECT_EQ(step->own.front(), DriveIndex{8});
}

TEST(Forming, RefusesAForeignCluster) {
  auto self = newcomer(3);
  self.cluster = uuid(1);
  Answers answers;
  answers.emplace(NodeId{2}, member(2));
  EXPECT_THAT(refusal(next_step(self, answers)), HasSubstr("different clusters"));
  auto other = member(4);
  other.cluster = uuid(8);
  answers.emplace(NodeId{4}, other);
  EXPECT_THAT(refusal(next_step(newcomer(3), answers)), HasSubstr("node 2 and node 4"));
}

TEST(Forming, GoesOnWithAStartThatWasCutShort) {
  auto self = newcomer(1);
  self.cluster = uuid(9);
  self.drives_total = 16;
  auto answers = all_fresh(1);
  answers.at(NodeId{2})->cluster = uuid(9);
  const auto step = next_step(self, answers);
  ASSERT_TRUE(step) << refusal(step);
  EXPECT_EQ(step->kind, Kind::begin);
  EXPECT_EQ(step->cluster, uuid(9));
  self.drives_total = 15;
  EXPECT_THAT(refusal(next_step(self, answers)), HasSubstr("counted 15"));
}

TEST(Forming, WaitsForARecoveryIfAnyNodeHasDrivesWithoutMetadata) {
  auto self = newcomer(1);
  self.has_records = true;
  EXPECT_THAT(next_step(self, all_fresh(1)).value().why, HasSubstr("run `firn recover`"));
  Answers answers = all_fresh(1);
  answers.at(NodeId{3})->formatted.push_back({DriveIndex{8}, uuid(8)});
  answers.at(NodeId{3})->formatted_for = uuid(9);
  EXPECT_THAT(next_step(newcomer(1), answers).value().why, HasSubstr("run `firn recover`"));
}

TEST(Forming, WaitsUntilAnyNodeHasReceivedInit) {
  auto self = newcomer(1);
  self.waits_for_init = true;
  Answers answers = all_fresh(1);
  EXPECT_THAT(next_step(self, answers).value().why, HasSubstr("run `firn init`"));
  answers.at(NodeId{4})->founds = true;
  EXPECT_EQ(next_step(self, answers).value().kind, Kind::begin);
}

TEST(Forming, KeepsAProvisionalNumberOnlyAmongPeersWithItsList) {
  Answers answers = all_fresh(3);
  answers.insert_or_assign(NodeId{1}, member(1));
  EXPECT_FALSE(numbering_differs(7, answers));
  EXPECT_TRUE(numbering_differs(8, answers));
  answers.insert_or_assign(NodeId{2}, error(Errc::invalid_argument, "this is node 5, not node 2"));
  EXPECT_TRUE(numbering_differs(7, answers));
}

TEST(Forming, RefusesACodingThatANodesLossWouldBreak) {
  auto self = newcomer(1);
  self.shape = erasure::Shape{8, 2};
  EXPECT_THAT(refusal(next_step(self, all_fresh(1))), HasSubstr("3 shards on one"));
  self.shape = erasure::Shape{2, 2};
  EXPECT_EQ(next_step(self, all_fresh(1))->shape, (erasure::Shape{2, 2}));
}

TEST(Forming, RefusesAnotherNumberOfDrivesThanTheClusterKnows) {
  auto self = newcomer(3);
  self.drive_count = 5;
  Answers answers;
  answers.emplace(NodeId{2}, member(2));
  EXPECT_THAT(refusal(next_step(self, answers)), HasSubstr("with 4 drives, and 5 are configured"));
}

TEST(Forming, WaitsForNodesThatWereGivenAnotherNumberOfMetadataGroups) {
  Answers answers = all_fresh(1);
  answers.at(NodeId{3})->metadata_groups = 2;
  const auto step = next_step(newcomer(1), answers);
  ASSERT_TRUE(step) << refusal(step);
  EXPECT_EQ(step->kind, Kind::wait);
  EXPECT_THAT(step->why, HasSubstr("node 3 has a different number of metadata groups: 2"));
}

TEST(Forming, JoinsWithAsManyMetadataGroupsAsTheClusterHas) {
  Answers answers = all_fresh(3);
  answers.at(NodeId{1}) = member(1);
  Newcomer self = newcomer(3);
  self.metadata_groups = 2;
  EXPECT_THAT(refusal(next_step(self, answers)), HasSubstr("--metadata-groups 2: the cluster has 1"));
}

TEST(Forming, NumbersDrivesNodeByNode) {
  const std::vector<std::uint16_t> counts{2, 3, 1};
  EXPECT_EQ(drives_of(NodeId{1}, counts), (std::vector{DriveIndex{0}, DriveIndex{1}}));
  EXPECT_EQ(drives_of(NodeId{2}, counts), (std::vector{DriveIndex{2}, DriveIndex{3}, DriveIndex{4}}));
  EXPECT_EQ(drives_of(NodeId{3}, counts), (std::vector{DriveIndex{5}}));
}

TEST(Hello, ReadsBackWhatItSays) {
  Hello hello = member(2);
  hello.drives = {{DriveIndex{4}, uuid(4), true, 4'000'787'030'016}, {DriveIndex{5}, uuid(5), false}};
  hello.first_open_lease = LeaseId{77};
  hello.reads_since = {5, UINT64_MAX};
  hello.history = 1'800'000'000;
  hello.unix_ms = 1'800'000'000'123;
  hello.state = NodeState::leaving;
  const auto read = decode_hello(encode(hello));
  ASSERT_TRUE(read) << read.error().detail;
  EXPECT_EQ(encode(*read), encode(hello));
  EXPECT_EQ(read->drives, hello.drives);
  EXPECT_EQ(read->yours, hello.yours);
  EXPECT_EQ(read->first_open_lease, LeaseId{77});
  EXPECT_EQ(read->reads_since, hello.reads_since);
  EXPECT_EQ(read->history, hello.history);
  EXPECT_EQ(read->unix_ms, hello.unix_ms);
}

TEST(Hello, CarriesABoundedReportWhateverBytesItsTextsHave) {
  Hello hello = member(2);
  EXPECT_EQ(encode(hello).find("problems"), std::string::npos);
  const HealthProblem problem{"drive_out", "warning", "8", "caf\xC3\xA9", "remedy", 5, true};
  hello.report = NodeReport{{{DriveIndex{7}, "/mnt/\xFF", "gone"}}, std::vector(NodeReport::kProblemsMax + 1, problem)};
  const auto read = decode_hello(encode(hello));
  ASSERT_TRUE(read) << read.error().detail;
  const NodeReport report = read->report.value_or(NodeReport());
  ASSERT_EQ(report.problems.size(), NodeReport::kProblemsMax);
  EXPECT_EQ(report.problems.back().message, problem.message);
  ASSERT_EQ(report.drives.size(), 1U);
  EXPECT_EQ(report.drives.front().path, "/mnt/?");
}

TEST(Hello, SaysOfMetadataGroupsOnlyWhereThereAreSeveral) {
  Hello hello = member(2);
  EXPECT_EQ(encode(hello).find("metadata_groups"), std::string::npos);
  hello.metadata_groups = 3;
  hello.other_open_leases = {LeaseId{1ULL << 63 | 5}, LeaseId{1ULL << 63 | 6}};
  const auto read = decode_hello(encode(hello));
  ASSERT_TRUE(read) << read.error().detail;
  EXPECT_EQ(read->metadata_groups, 3);
  EXPECT_EQ(read->other_open_leases, hello.other_open_leases);
}

TEST(Hello, OfAnOlderReleaseSaysNothingOfLeaving) {
  std::string text = encode(member(2));
  const std::string_view field = ",\"leaving\":false";
  ASSERT_NE(text.find(field), std::string::npos);
  const auto read = decode_hello(text.erase(text.find(field), field.size()));
  ASSERT_TRUE(read) << read.error().detail;
  EXPECT_FALSE(is_stopping(read->state));
}

TEST(Hello, SendsEachStateAsTheFlagsOfEarlierReleases) {
  const std::pair<NodeState, std::string> states[]{
      {NodeState::inactive, R"("serving":false,"leaving":false,"closing":false})"},
      {NodeState::serving, R"("serving":true,"leaving":false,"closing":false})"},
      {NodeState::awaiting_turn, R"("serving":true,"leaving":false,"closing":false,"waiting":true})"},
      {NodeState::closing, R"("serving":true,"leaving":false,"closing":true})"},
      {NodeState::leaving, R"("serving":true,"leaving":true,"closing":true})"},
      {NodeState::exiting, R"("serving":false,"leaving":true,"closing":true})"}};
  for (const auto& [state, flags] : states) {
    const std::string text = encode(Hello{.state = state});
    EXPECT_TRUE(text.ends_with(flags)) << text;
    EXPECT_EQ(decode_hello(text).value().state, state) << text;
  }
}

TEST(Hello, KeepsEveryFieldOfRelease040) {
  const std::string drive = R"({"index":1,"uuid":")" + to_string(uuid(4)) + R"(","well":true,"capacity_bytes":2,
      "keeps_metadata":false,"full":true,"stalled":true,"slow":true})";
  const std::string text = R"({"release":2,"node":3,"list_hash":4,"cluster":")" + to_string(uuid(5)) + R"(",
      "begun":true,"drive_count":6,"drives_total":7,"shape":"4+2","yours":[8],"drives":[)" +
                           drive + R"(],
      "first_open_lease":9,"reads_since":[10],"serving":true,"leaving":true,"closing":true,"writes_since":11,
      "unreached":[12],"host":"h","port":13,"zone":"z","retired":true,"moving_bytes_per_second":14,"root_digest":15,
      "history":16,"unix_ms":17,"version":"0.4.0","uptime_seconds":18,"feature_level":4,"repairing_bytes_per_second":0,
      "busy":true,"founds":true,"key_id":19,"unsettled":true,"closed_drives":[],"repairs_failing":20,
      "metadata_groups":2,"other_open_leases":[21],"formatted":[)" +
                           drive + R"(],"recovered":true,"conflicts":[22],
      "wants_report":true,"directories":[],"problems":[],"formatted_for":")" +
                           to_string(uuid(6)) + R"("})";
  const auto read = decode_hello(text);
  ASSERT_TRUE(read) << read.error().detail;
  EXPECT_EQ(parse_json(encode(*read)), parse_json(text));
}

TEST(Hello, OfAnOlderReleaseSaysNothingOfTheTime) {
  std::string text = encode(member(2));
  const std::string_view field = ",\"unix_ms\":0";
  ASSERT_NE(text.find(field), std::string::npos);
  EXPECT_TRUE(decode_hello(text.erase(text.find(field), field.size())));
}

TEST(Hello, OfAnOlderReleaseSaysNothingOfHowLargeDrivesAre) {
  Hello hello = member(2);
  hello.drives = {{DriveIndex{4}, uuid(4), true, 100}};
  std::string text = encode(hello);
  const std::string_view field = ",\"capacity_bytes\":100";
  ASSERT_NE(text.find(field), std::string::npos);
  const auto read = decode_hello(text.erase(text.find(field), field.size()));
  ASSERT_TRUE(read) << read.error().detail;
  EXPECT_EQ(read->drives.at(0).capacity_bytes, 0u);
}

TEST(Hello, RefusesWhatIsNone) {
  for (const auto* text : {"", "{", "[]", "{}", "{\"release\":\"1\"}", "{\"release\":1,\"node\":-1}"}) {
    EXPECT_EQ(decode_hello(text).code(), Errc::corrupt) << text;
  }
}

TEST(ReleaseGate, ExcludesTheFirstReleaseAtLevelTwoUntilTheNodeIsUpgraded) {
  ReleaseGate gate;
  const Hello old{.release = 1, .feature_level = 1, .node = NodeId{2}};
  gate.set_feature_level(1);
  EXPECT_TRUE(gate.admit(old));
  EXPECT_TRUE(gate.accepts(old.node));
  gate.set_feature_level(2);
  EXPECT_FALSE(gate.accepts(old.node));
  EXPECT_TRUE(gate.accepts(NodeId{3}));
  EXPECT_EQ(gate.admit(old).code(), Errc::unsupported_version);
  EXPECT_TRUE(gate.admit(Hello{.node = old.node}));
  EXPECT_TRUE(gate.accepts(old.node));
}

TEST(ReleaseGate, TakesANodeThatNamesNoLevelToKnowThatOfItsRelease) {
  Hello sent = fresh(2);
  sent.feature_level = sent.release;
  ASSERT_EQ(encode(sent).find("feature_level"), std::string::npos);
  ReleaseGate gate;
  gate.set_feature_level(2);
  EXPECT_TRUE(gate.admit(decode_hello(encode(sent)).value()));
  gate.set_feature_level(3);
  EXPECT_FALSE(gate.accepts(sent.node));
  EXPECT_TRUE(gate.admit(decode_hello(encode(fresh(2))).value()));
}

TEST(Hello, RefusesAReleaseMoreThanOneApart) {
  Hello hello = fresh(2);
  hello.release = kClusterRelease + 1;
  EXPECT_TRUE(decode_hello(encode(hello)));
  hello.release = kClusterRelease + 2;
  EXPECT_EQ(decode_hello(encode(hello)).code(), Errc::unsupported_version);
}

}  // namespace
}  // namespace firn::server
