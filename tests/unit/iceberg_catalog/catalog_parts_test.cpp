#include <gmock/gmock.h>

#include <boost/json/parse.hpp>
#include <boost/json/serialize.hpp>
#include <future>
#include <vector>

#include "firn/base/wait_on.h"
#include "locations.h"
#include "publisher.h"
#include "rest/errors.h"
#include "turns.h"

namespace firn::iceberg {
namespace {

using testing::ElementsAre;

unsigned status_of(Errc code, unsigned s3_status) {
  return rest::error_response({.code = code, .status = s3_status, .message = "text"}).status;
}

TEST(CatalogErrors, OnlyADefiniteRejectionIsAConflict) {
  std::vector<Errc> conflicts;
  for (std::uint16_t number = 0; number < static_cast<std::uint16_t>(Errc::kCount); ++number) {
    if (status_of(static_cast<Errc>(number), 409) == 409) conflicts.push_back(static_cast<Errc>(number));
  }
  EXPECT_THAT(conflicts, ElementsAre(Errc::already_exists, Errc::namespace_not_empty, Errc::commit_conflict));
}

TEST(CatalogErrors, AnUnknownOutcomeIs500AndIsNotStored) {
  EXPECT_EQ(status_of(Errc::ambiguous, 503), 500);
  EXPECT_FALSE(rest::is_final(Errc::ambiguous));
  EXPECT_FALSE(rest::is_final(Errc::slow_down));
}

TEST(CatalogLocations, TheLongestNameHasAValidDefaultLocation) {
  const std::string part = "../" + std::string(metadata::kCatalogNameBytesMax - 3, 'x');
  const metadata::TableName name{metadata::NamespaceName(metadata::kNamespaceLevelsMax, part), part};
  const auto prefix = key_prefix("lake", default_location_stem("lake", name, {}) + new_uuid());
  ASSERT_TRUE(prefix) << prefix.error().message;
  EXPECT_THAT(*prefix, testing::StartsWith("___x"));
}

TEST(CatalogLocations, ANamespaceLocationCountsOnlyInTheWarehouse) {
  const metadata::TableName name{{"a", "b"}, "t"};
  EXPECT_EQ(default_location_stem("lake", name, {{"location", "s3a://lake/base/"}}), "s3a://lake/base/t-");
  EXPECT_EQ(default_location_stem("lake", name, {{"location", "s3://lake2/base"}}), "s3://lake/a/b/t-");
}

TEST(Turns, PassAKeyOnInOrderAndRejectAnOverlongQueue) {
  using Taken = Result<std::unique_ptr<Turns::Turn>>;
  Runtime runtime(2);
  runtime.start();
  Turns turns;
  Taken held = wait_on(runtime.io(0), turns.take("a"));
  std::vector<std::future<Taken>> waiting;
  for (int i = 1; i < 1000; ++i) waiting.push_back(begin_on(runtime.io(1), turns.take("a")));
  EXPECT_EQ(wait_on(runtime.io(1), turns.take("a")).code(), Errc::slow_down);
  EXPECT_TRUE(wait_on(runtime.io(1), turns.take("b")));
  for (std::future<Taken>& next : waiting) {
    EXPECT_EQ(next.wait_for(std::chrono::seconds(0)), std::future_status::timeout);
    held->reset();
    held = next.get();
    ASSERT_TRUE(held);
  }
  held->reset();
  runtime.stop();
}

TEST(CommitInvariants, TheUuidStaysAndNoCounterFalls) {
  const auto table_with = [](std::string_view member, const boost::json::value& value) {
    const boost::json::value request = boost::json::parse(R"({"schema":{"type":"struct","fields":[]}})");
    const Creation creation{"11111111-2222-3333-4444-555555555555", "s3://b/t", 1};
    boost::json::object document = TableMetadata::create(request.as_object(), creation)->complete_json();
    document["format-version"] = 3;
    document["last-sequence-number"] = 5;
    document["next-row-id"] = 5;
    document[member] = value;
    return TableMetadata::parse(boost::json::serialize(document)).value();
  };
  const TableMetadata before = table_with("next-row-id", 5);
  for (const std::string_view counter : {"last-sequence-number", "next-row-id"}) {
    EXPECT_TRUE(check_successor(before, table_with(counter, 6)));
    EXPECT_FALSE(check_successor(before, table_with(counter, 4)));
  }
  EXPECT_FALSE(check_successor(before, table_with("table-uuid", "99999999-2222-3333-4444-555555555555")));
}

}  // namespace
}  // namespace firn::iceberg
