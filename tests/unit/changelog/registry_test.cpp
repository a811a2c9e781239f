#include "firn/metadata/registry.h"

#include <gmock/gmock.h>

#include "firn/metadata/sealed.h"
#include "history.h"
#include "run.h"

namespace firn::metadata::registry_test {

constexpr Registry kHooks{"hook", "test hook", "add {} again", 2};

struct Hook {
  std::string url;
};

struct PrefixSealer final : Sealer {
  Task<std::string> seal(std::string value) override { co_return key + value; }
  Task<std::string> open(std::string sealed) override {
    if (!reachable) co_return Errc::kms_unavailable;
    if (!sealed.starts_with(key)) co_return Errc::kms_not_configured;
    co_return sealed.substr(key.size());
  }
  std::string key = "first";
  bool reachable = true;
};

class TargetRegistry : public History {
 protected:
  TargetRegistry() { client.set_sealer(&sealer); }
  Result<Entry> prepare(const std::string& name, bool replace) {
    return test::run(kHooks.prepare_write(client, name, replace));
  }
  Result<> write(const Result<Entry>& prepared, const std::string& url = "old") {
    return test::run(kHooks.write(client, prepared.value(), encode_value(Hook{url})));
  }
  Result<std::map<std::string, Hook>> all() { return test::run(kHooks.read_all<Hook>(client)); }

  PrefixSealer sealer;
};

TEST_F(TargetRegistry, ReplacesOnlyOnRequestAndOnlyTheEntryThatWasRead) {
  const auto absent = prepare("a", false);
  ASSERT_TRUE(write(absent));
  EXPECT_EQ(write(absent).code(), Errc::revision_mismatch);
  EXPECT_EQ(prepare("a", false).code(), Errc::already_exists);
  const auto stale = prepare("a", true);
  ASSERT_TRUE(write(stale, "new"));
  EXPECT_EQ(all()->at("a").url, "new");
  ASSERT_TRUE(test::run(kHooks.remove(client, "a")));
  EXPECT_EQ(write(stale).code(), Errc::revision_mismatch);
  EXPECT_EQ(test::run(kHooks.read(client, "a")).error().message, "There is no test hook a.");
}

TEST_F(TargetRegistry, TheLimitAppliesOnlyToNewNames) {
  ASSERT_TRUE(write(prepare("a", false)));
  ASSERT_TRUE(write(prepare("b", true)));
  EXPECT_EQ(prepare("c", true).code(), Errc::invalid_request);
  EXPECT_TRUE(prepare("b", true));
}

TEST_F(TargetRegistry, AnEntryCanBeReplacedAfterTheLossOfItsKeyButNotDuringAnOutage) {
  ASSERT_TRUE(write(prepare("a", false)));
  sealer.reachable = false;
  EXPECT_EQ(prepare("a", true).code(), Errc::kms_unavailable);
  sealer.reachable = true;
  sealer.key = "second";
  EXPECT_THAT(all().error().message, testing::EndsWith("run: add a again"));
  ASSERT_TRUE(write(prepare("a", true), "new"));
  EXPECT_EQ(all()->at("a").url, "new");
}

}  // namespace firn::metadata::registry_test
