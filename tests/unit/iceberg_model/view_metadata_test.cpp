#include "firn/iceberg/view_metadata.h"

#include "json_text.h"

namespace firn::iceberg {
namespace {
namespace view_metadata_test {

using testing::ElementsAre;

std::string version(std::string_view sql, std::string_view dialect = "spark") {
  return fmt::format(R"({{"version-id":1,"schema-id":0,"timestamp-ms":5,"summary":{{}},"default-namespace":["n"],
                          "representations":[{{"type":"sql","sql":"{}","dialect":"{}"}}]}})",
                     sql, dialect);
}

ViewMetadata view() {
  const auto request = fmt::format(R"({{"schema":{{"schema-id":3,"fields":[]}},"view-version":{}}})", version("one"));
  return *ViewMetadata::create(object_of(request), creation());
}

std::string replace(std::string_view sql, std::string_view dialect = "spark") {
  return fmt::format(R"({{"action":"add-view-version","view-version":{}}},
                        {{"action":"set-current-view-version","view-version-id":-1}})",
                     version(sql, dialect));
}

/// Passes the result through its file form.
ViewMetadata commit(const ViewMetadata& base, std::string_view updates) {
  return *ViewMetadata::parse(base.apply(list_of(updates), kNow)->value().serialize());
}

std::vector<std::int64_t> ids_in(const ViewMetadata& metadata, std::string_view list) {
  std::vector<std::int64_t> ids;
  for (const json::value& item : items(metadata.json(), list)) ids.push_back(number(item.as_object(), "version-id"));
  return ids;
}

TEST(ViewUpdates, ReuseTheIdOfAnEqualVersion) {
  const ViewMetadata next = commit(commit(view(), replace("two")), replace("one"));
  EXPECT_THAT(ids_in(next, "versions"), ElementsAre(1, 2));
  EXPECT_THAT(ids_in(next, "version-log"), ElementsAre(1, 2, 1));
  EXPECT_FALSE(next.apply(list_of(replace("one")), kNow)->has_value());
}

TEST(ViewUpdates, ExpireOldVersionsAndTheLogBeforeThem) {
  ViewMetadata next = commit(view(), R"({"action":"set-properties","updates":{"version.history.num-entries":"2"}})");
  next = commit(commit(next, replace("two")), replace("three"));
  EXPECT_THAT(ids_in(next, "versions"), ElementsAre(2, 3));
  EXPECT_THAT(ids_in(next, "version-log"), ElementsAre(2, 3));
}

TEST(ViewUpdates, DropADialectOnlyIfAllowed) {
  EXPECT_THAT(outcome(view().apply(list_of(replace("two", "trino")), kNow)), invalid_with("loss of view dialects"));
  const std::string allow = R"({"action":"set-properties","updates":{"replace.drop-dialect.allowed":"true"}},)";
  EXPECT_EQ(outcome(view().apply(list_of(allow + replace("two", "trino")), kNow)), "ok");
}

TEST(ViewUpdates, RejectWhatDoesNotApplyToViews) {
  const auto attempt = [](std::string_view update) { return outcome(view().apply(list_of(update), kNow)); };
  EXPECT_THAT(attempt(R"({"action":"add-snapshot"})"), invalid_with("Unknown view update"));
  EXPECT_THAT(attempt(R"({"action":"upgrade-format-version","format-version":2})"), invalid_with("Unsupported"));
  EXPECT_THAT(attempt(R"({"action":"set-current-view-version","view-version-id":9})"), invalid_with("Unknown"));
  EXPECT_THAT(attempt(R"({"action":"assign-uuid","uuid":"11111111-2222-3333-4444-000000000000"})"),
              invalid_with("reassign"));
  EXPECT_THAT(outcome(view().check(list_of(R"({"type":"assert-view-uuid","uuid":"x"})"))), conflict_with("UUID"));
}

}  // namespace view_metadata_test
}  // namespace
}  // namespace firn::iceberg
