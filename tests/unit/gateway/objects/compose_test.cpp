#include "firn/objects/compose.h"

#include "store_fixture.h"

namespace firn::test {
namespace {

class StoreCompose : public StoreFixture {
 protected:
  metadata::FoundObject stored(const std::string& key, const std::string& body) {
    EXPECT_TRUE(put(key, body));
    return run(store.find_with_bodies(bucket, key)).value();
  }
  Result<metadata::Committed> compose(std::vector<objects::ComposeSource> sources, std::string tail) {
    return run(store.compose({.bucket = bucket, .key = "out", .sources = std::move(sources), .tail = std::move(tail)}));
  }

  const std::string text = text_of(100'000);
};

TEST_F(StoreCompose, RefersToExtentsAndCopiesInlineBodies) {
  const auto large = stored("large", text);
  const auto small = stored("small", "inline");
  const auto composed = compose({{&large, {10, 50'000}}, {&small, {2, 3}}, {&large, {0, 5}}}, "tail");
  ASSERT_TRUE(composed);
  EXPECT_TRUE(composed->etag.ends_with("-1"));
  EXPECT_EQ(volumes.bytes_read, 0U);
  EXPECT_EQ(volumes.extents.size(), 2U);
  const metadata::Object out = object("out");
  EXPECT_TRUE(std::ranges::none_of(out.slices, &metadata::Slice::is_inline));
  EXPECT_EQ(out.checksum, metadata::Checksum{});
  ASSERT_TRUE(run(store.remove(bucket, {{.key = "large"}, {.key = "small"}})));
  EXPECT_TRUE(*read("out") == text.substr(10, 50'000) + "lin" + text.substr(0, 5) + "tail");
}

TEST_F(StoreCompose, NeverOverwrites) {
  const auto source = stored("source", text);
  ASSERT_TRUE(put("out", "first"));
  EXPECT_EQ(compose({{&source, {0, 5}}}, "tail").code(), Errc::precondition_failed);
  EXPECT_EQ(*read("out"), "first");
}

TEST_F(StoreCompose, FailsIfTheSourceWasReplaced) {
  const auto source = stored("source", text);
  ASSERT_TRUE(put("source", text_of(100'000, 2)));
  EXPECT_EQ(compose({{&source, {0, 5}}}, "tail").code(), Errc::source_changed);
  EXPECT_EQ(read("out").code(), Errc::no_such_key);
}

TEST_F(StoreCompose, RejectsASourceThatIsOnlyInATier) {
  auto source = stored("source", text);
  source.object.slices.clear();
  source.object.tiered = metadata::Tiered{.tier = "COLD"};
  EXPECT_EQ(compose({{&source, {0, 5}}}, "tail").code(), Errc::invalid_object_state);
  EXPECT_EQ(read("out").code(), Errc::no_such_key);
}

TEST_F(StoreCompose, LimitsRangesAndSlices) {
  const auto source = stored("source", text);
  EXPECT_EQ(compose({{&source, {99'999, 2}}}, "").code(), Errc::invalid_range);
  const std::vector<objects::ComposeSource> most(objects::kComposeSlicesMax, {&source, {0, 1}});
  EXPECT_EQ(compose(most, "tail").code(), Errc::entity_too_large);
  ASSERT_TRUE(compose(most, ""));
  EXPECT_EQ(*read("out"), std::string(most.size(), text[0]));
}

}  // namespace
}  // namespace firn::test
