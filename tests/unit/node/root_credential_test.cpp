#include "firn/node/root_credential.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <sys/stat.h>

#include <fstream>
#include <map>
#include <set>
#include <sstream>
#include <vector>

#include "fake_metadata.h"
#include "firn/base/random_bytes.h"
#include "firn/cluster/membership/hello.h"
#include "run.h"
#include "temp_directory.h"

namespace firn::server {
namespace {

using metadata::kRootEntry;
using ::testing::ElementsAre;
using ::testing::IsEmpty;

/// The configuration alone, and what was proposed of it.
class Entries final : public test::FakeMetadata {
 public:
  Task<std::string> find_config(std::string_view name) override {
    const auto found = stored.find(std::string(name));
    if (found == stored.end()) co_return Errc::not_found;
    co_return found->second;
  }
  Task<> put_config(std::string name, std::string value) override {
    proposed.push_back(value);
    stored.erase(name);
    if (!value.empty()) stored.emplace(std::move(name), std::move(value));
    co_return Unit{};
  }
  std::map<std::string, std::string> stored;
  std::vector<std::string> proposed;
};

TEST(RootCredential, OfAClusterIsNeverProposed) {
  Entries metadata;
  const auto root = test::run(settle_node_root(metadata, {"user", "password"}));
  ASSERT_TRUE(root);
  EXPECT_EQ(root->user, "user");
  EXPECT_EQ(root->password, "password");
  EXPECT_THAT(metadata.proposed, IsEmpty());
}

TEST(RootCredential, OfAClusterIsRemovedWhereAnEarlierVersionStoredIt) {
  for (const std::string password : {"password", "another"}) {
    Entries metadata;
    metadata.stored.emplace(kRootEntry, encode_root({"user", password}));
    for (int starts = 0; starts < 2; ++starts) {
      const auto root = test::run(settle_node_root(metadata, {"user", "password"}));
      ASSERT_TRUE(root);
      EXPECT_EQ(root->password, "password");
    }
    EXPECT_THAT(metadata.stored, IsEmpty());
    EXPECT_THAT(metadata.proposed, ElementsAre(""));
  }
}

TEST(RootCredential, OfAMachineByItselfIsThereAtTheNextStartWithoutOne) {
  Entries metadata;
  const auto announce = [](const auto&) { return Result<>(Errc::io_error); };
  ASSERT_TRUE(test::run(settle_root(metadata, config::Config::Credential{"user", "password"}, announce)));
  const auto root = test::run(settle_root(metadata, std::nullopt, announce));
  ASSERT_TRUE(root);
  EXPECT_EQ(root->password, "password");
}

TEST(RootDigest, DiffersWithUserPasswordAndClusterKey) {
  const auto digest = root_digest({"user", "password"}, "cluster-key");
  EXPECT_EQ(root_digest({"user", "password"}, "cluster-key"), digest);
  EXPECT_NE(root_digest({"user", "passwore"}, "cluster-key"), digest);
  EXPECT_NE(root_digest({"userp", "assword"}, "cluster-key"), digest);
  EXPECT_NE(root_digest({"user", "password"}, "cluster-kez"), digest);
}

TEST(RootDigest, IsToldToOtherNodes) {
  const auto heard = decode_hello(encode(Hello{.root_digest = 65'535}));
  ASSERT_TRUE(heard);
  EXPECT_EQ(heard->root_digest, 65'535);
}

TEST(RootComparison, TellsOnceThatANodeDiffers) {
  RootComparison roots(7);
  EXPECT_FALSE(roots.heard(NodeId{2}, 7));
  EXPECT_TRUE(roots.heard(NodeId{3}, 8));
  EXPECT_FALSE(roots.heard(NodeId{3}, 8));
  EXPECT_TRUE(roots.heard(NodeId{4}, 8));
  EXPECT_FALSE(roots.heard(NodeId{3}, 7));
  EXPECT_TRUE(roots.heard(NodeId{3}, 9)) << "again, after it was given the same";
}

TEST(RootComparison, TakesNodesOfEarlierVersionsAsTheyAre) { EXPECT_FALSE(RootComparison(7).heard(NodeId{2}, 0)); }

TEST(RootCredential, ReadsBackWhatItStores) {
  const auto pair = decode_root(encode_root({"user", "pass:word=/+"}));
  ASSERT_TRUE(pair);
  EXPECT_EQ(pair->user, "user");
  EXPECT_EQ(pair->password, "pass:word=/+");
}

TEST(RootCredential, RefusesWhatIsNotWhole) {
  const auto whole = encode_root({"user", "password"});
  for (std::size_t length = 0; length < whole.size(); ++length) EXPECT_FALSE(decode_root(whole.substr(0, length)));
  EXPECT_FALSE(decode_root(whole + "x"));
  EXPECT_EQ(decode_root("firn root 2\nuser\npassword\n").code(), Errc::unsupported_version);
}

TEST(RootCredential, IsReadableByItsOwnerAlone) {
  const test::TempDirectory folder;
  const auto path = folder.path() / "root-credentials";
  std::ofstream(path) << "left by an interrupted start";
  ASSERT_TRUE(write_root_file(path, {"user", "secret"}));
  struct stat status{};
  ASSERT_EQ(stat(path.c_str(), &status), 0);
  EXPECT_EQ(status.st_mode & 07777, 0600u);
  std::stringstream content;
  content << std::ifstream(path).rdbuf();
  EXPECT_EQ(content.str(), "AWS_ACCESS_KEY_ID=user\nAWS_SECRET_ACCESS_KEY=secret\n");
}

TEST(RandomText, UsesTheWholeAlphabetAndNothingElse) {
  const std::string alphabet = "abcdefg";
  const auto text = random_text(alphabet, 10'000);
  EXPECT_EQ(text.size(), 10'000u);
  const std::set<char> seen(text.begin(), text.end());
  EXPECT_EQ(seen, std::set<char>(alphabet.begin(), alphabet.end()));
  EXPECT_NE(random_text(alphabet, 40), random_text(alphabet, 40));
}

}  // namespace
}  // namespace firn::server
