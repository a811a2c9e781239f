#include "firn/iceberg/table_metadata.h"

#include <zlib.h>

#include <boost/json/serialize.hpp>

#include "json_text.h"

namespace firn::iceberg {
namespace {

using testing::ElementsAre;

constexpr std::string_view kSchema = R"({"type":"struct","fields":[
  {"id":10,"name":"id","required":true,"type":"long"},
  {"id":20,"name":"at","required":false,"type":"timestamptz"}]})";

constexpr std::string_view kEarlyFormat1 = R"({"format-version":1,"location":"s3://b/old/","last-updated-ms":5,
  "last-column-id":1,"schema":{"type":"struct","fields":[{"id":1,"name":"x","required":true,"type":"long"}]},
  "partition-spec":[{"name":"x","transform":"identity","source-id":1}],"current-snapshot-id":7,"vendor":{"a":[1]},
  "snapshots":[{"snapshot-id":7,"timestamp-ms":4,"manifests":["s3://b/m1","s3://b/m2"],"vendor":true}]})";

Result<TableMetadata> create(std::string_view schema, std::string_view more = {}) {
  return TableMetadata::create(object_of(fmt::format(R"({{"schema":{}{}}})", schema, more)), creation());
}

TableMetadata table(int version = 2) {
  return *create(kSchema, fmt::format(R"(,"properties":{{"format-version":"{}"}})", version));
}

std::string attempt(const TableMetadata& base, std::string_view updates) {
  return outcome(base.apply(list_of(updates), "s3://b/t/own.json", kNow + 1));
}

/// Also checks that the result reads back unchanged, also when the texts of its history are reused.
TableMetadata commit(const TableMetadata& base, std::string_view updates, std::string_view own_file = "own.json") {
  auto next = base.apply(list_of(updates), own_file, kNow + 1);
  EXPECT_EQ(outcome(next), "ok");
  if (!next || !*next) return base;
  const auto again = TableMetadata::parse((*next)->serialize());
  EXPECT_TRUE(again && again->complete_json() == (*next)->complete_json()) << outcome(again);
  EXPECT_EQ(object_of(*write_metadata_file((*next)->json(), &(*next)->history())), (*next)->complete_json());
  return **next;
}

std::string add_snapshot(int id, int sequence, std::string_view more = {}) {
  return fmt::format(R"({{"action":"add-snapshot","snapshot":{{"snapshot-id":{},"parent-snapshot-id":{},
    "sequence-number":{},"timestamp-ms":{},"manifest-list":"list-{}"{}}}}})",
                     id, id - 1, sequence, kNow, id, more);
}

std::string set_ref(std::string_view name, int id, std::string_view type = "branch") {
  return fmt::format(R"({{"action":"set-snapshot-ref","ref-name":"{}","snapshot-id":{},"type":"{}"}})", name, id, type);
}

std::string append(int id) { return add_snapshot(id, id) + "," + set_ref("main", id); }

std::string at(const TableMetadata& metadata, std::string_view pointer) {
  return json::serialize(json::value(metadata.complete_json()).at_pointer(pointer));
}

std::vector<std::int64_t> ids_in(const json::object& document, std::string_view list) {
  std::vector<std::int64_t> ids;
  for (const json::value& item : items(document, list)) ids.push_back(number(item.as_object(), "snapshot-id"));
  return ids;
}

TEST(TableCreation, NumbersSiblingsBeforeChildrenAndFollowsThemInSpecAndOrder) {
  const auto made = create(R"x({"identifier-field-ids":[7],"fields":[
      {"id":9,"name":"m","required":false,"type":{"type":"map","key-id":30,"key":"string","value-id":31,
       "value-required":true,"value":{"type":"list","element-id":40,"element":"Decimal(9,2)","element-required":true}}},
      {"id":7,"name":"id","required":true,"type":"int"}]})x",
                           R"(,"partition-spec":{"spec-id":4,"fields":[
                                {"source-id":7,"field-id":1234,"name":"b","transform":"bucket[4]"}]},
                              "write-order":{"order-id":9,"fields":[
                                {"source-id":7,"transform":"identity","direction":"asc","null-order":"nulls-last"}]})");
  ASSERT_EQ(outcome(made), "ok");
  EXPECT_EQ(at(*made, "/schemas/0/fields/1/id"), "2");
  EXPECT_EQ(at(*made, "/schemas/0/fields/0/type/value/element-id"), "5");
  EXPECT_EQ(at(*made, "/schemas/0/fields/0/type/value/element"), "\"decimal(9, 2)\"");
  EXPECT_EQ(at(*made, "/schemas/0/identifier-field-ids"), "[2]");
  EXPECT_EQ(at(*made, "/last-column-id"), "5");
  EXPECT_EQ(at(*made, "/partition-specs/0/fields/0/source-id"), "2");
  EXPECT_EQ(at(*made, "/partition-specs/0/fields/0/field-id"), "1000");
  EXPECT_EQ(at(*made, "/sort-orders/0/fields/0/source-id"), "2");
  EXPECT_EQ(at(*made, "/default-sort-order-id"), "1");
  EXPECT_EQ(made->format_version(), 2);
  EXPECT_EQ(made->uuid(), kUuid);
}

TEST(TableCreation, RejectsInvalidSchemas) {
  const auto with = [](std::string_view field) {
    return outcome(create(fmt::format(R"({{"fields":[{{"id":1,"name":"a","required":true,"type":"int"}},
                                                     {{"required":false,{}}}]}})",
                                      field)));
  };
  EXPECT_THAT(with(R"("id":1,"name":"b","type":"int")"), invalid_with("Duplicate field id"));
  EXPECT_THAT(with(R"("id":2,"name":"a","type":"int")"), invalid_with("Duplicate column name"));
  EXPECT_THAT(with(R"("id":2,"name":"b","type":"varchar")"), invalid_with("Unknown type"));
  EXPECT_THAT(with(R"x("id":2,"name":"b","type":"decimal(39,1)")x"), invalid_with("Unknown type"));
  EXPECT_THAT(with(R"("id":2,"name":"b")"), invalid_with("has no type"));
  EXPECT_THAT(with(R"("id":2,"name":"b","type":"variant")"), invalid_with("until v3"));
  EXPECT_THAT(with(R"("id":2,"name":"b","type":"int","initial-default":1)"), invalid_with("until v3"));
  EXPECT_THAT(with(R"("id":2,"name":"b","type":"int","write-default":"x")"), invalid_with("Invalid write-default"));
}

TEST(TableCreation, RejectsInvalidSpecs) {
  const auto with = [](std::string_view field) {
    return outcome(create(kSchema, fmt::format(R"(,"partition-spec":{{"fields":[{{{}}}]}})", field)));
  };
  EXPECT_EQ(with(R"("source-id":20,"name":"d","transform":"day")"), "ok");
  EXPECT_THAT(with(R"("source-id":10,"name":"d","transform":"day")"), invalid_with("Invalid source type long"));
  EXPECT_THAT(with(R"("source-id":11,"name":"d","transform":"day")"), invalid_with("Cannot find source"));
  EXPECT_THAT(with(R"("source-id":10,"name":"d","transform":"bucket[0]")"), invalid_with("Unknown transform"));
  EXPECT_THAT(with(R"("source-id":20,"name":"id","transform":"day")"), invalid_with("name of a column"));
}

TEST(TableCreation, RejectsFormat4) {
  EXPECT_THAT(outcome(create(kSchema, R"(,"properties":{"format-version":"4"})")), invalid_with("Unsupported format"));
  EXPECT_THAT(attempt(table(), R"({"action":"upgrade-format-version","format-version":4})"), invalid_with("v4"));
  EXPECT_THAT(outcome(TableMetadata::parse(R"({"format-version":4})")), invalid_with("v4"));
}

TEST(TableCreation, StagedKeepsTheClientsIdsAndFormat) {
  const auto made = TableMetadata::create_from_updates(
      list_of(fmt::format(R"({{"action":"upgrade-format-version","format-version":1}},
                             {{"action":"add-schema","schema":{}}})",
                          kSchema)),
      creation());
  ASSERT_EQ(outcome(made), "ok");
  EXPECT_EQ(made->format_version(), 1);
  EXPECT_EQ(at(*made, "/last-column-id"), "20");
  EXPECT_EQ(at(*made, "/schema/fields/0/id"), "10");
  EXPECT_THAT(outcome(TableMetadata::create_from_updates({}, creation())), invalid_with("no current schema"));
}

TEST(TableRequirements, FailWithAConflictOnlyWhenTheTableDiffers) {
  const TableMetadata base = commit(table(), append(1));
  const auto check = [&](std::string_view list) { return outcome(TableMetadata::check(&base, list_of(list))); };
  EXPECT_EQ(check(R"({"type":"assert-ref-snapshot-id","ref":"main","snapshot-id":1},
                     {"type":"assert-ref-snapshot-id","ref":"other","snapshot-id":null},
                     {"type":"assert-last-assigned-field-id","last-assigned-field-id":2},
                     {"type":"assert-current-schema-id","current-schema-id":0},
                     {"type":"assert-last-assigned-partition-id","last-assigned-partition-id":999},
                     {"type":"assert-default-spec-id","default-spec-id":0},
                     {"type":"assert-default-sort-order-id","default-sort-order-id":0})"),
            "ok");
  EXPECT_THAT(check(R"({"type":"assert-create"})"), conflict_with("already exists"));
  EXPECT_THAT(check(R"({"type":"assert-table-uuid","uuid":"x"})"), conflict_with("UUID does not match"));
  EXPECT_THAT(check(R"({"type":"assert-ref-snapshot-id","ref":"main"})"), conflict_with("created concurrently"));
  EXPECT_THAT(check(R"({"type":"assert-ref-snapshot-id","ref":"main","snapshot-id":2})"), conflict_with("changed"));
  EXPECT_THAT(check(R"({"type":"assert-ref-snapshot-id","ref":"x","snapshot-id":1})"), conflict_with("missing"));
  EXPECT_THAT(check(R"({"type":"assert-default-spec-id","default-spec-id":3})"), conflict_with("spec changed"));
  EXPECT_THAT(check(R"({"type":"assert-anything"})"), invalid_with("Unknown table requirement"));
}

TEST(TableUpdates, ReuseTheIdsOfEqualSchemasSpecsAndOrders) {
  const auto same = table().apply(list_of(R"(
      {"action":"add-schema","schema":{"schema-id":5,"fields":[{"type":"long","id":1,"name":"id","required":true},
        {"id":2,"name":"at","required":false,"type":"timestamptz","doc":null}]}},
      {"action":"set-current-schema","schema-id":-1},
      {"action":"add-spec","spec":{"spec-id":5,"fields":[]}},{"action":"set-default-spec","spec-id":-1},
      {"action":"add-sort-order","sort-order":{"order-id":5,"fields":[]}})"),
                                  "own.json", kNow);
  ASSERT_EQ(outcome(same), "ok");
  EXPECT_FALSE(same->has_value());
}

TEST(TableUpdates, KeepTheDefaultSpecValid) {
  const TableMetadata base = commit(table(), R"(
      {"action":"add-spec","spec":{"fields":[{"source-id":2,"name":"d","transform":"day"}]}},
      {"action":"set-default-spec","spec-id":-1})");
  EXPECT_EQ(at(base, "/default-spec-id"), "1");
  EXPECT_EQ(at(base, "/last-partition-id"), "1000");
  EXPECT_THAT(attempt(base, R"({"action":"add-schema","schema":{"fields":[]}},
                               {"action":"set-current-schema","schema-id":-1})"),
              invalid_with("Cannot find source column 2"));
  EXPECT_THAT(attempt(base, R"({"action":"remove-partition-specs","spec-ids":[1]})"), invalid_with("default"));
  EXPECT_THAT(attempt(base, R"({"action":"remove-schemas","schema-ids":[0]})"), invalid_with("current schema"));
  EXPECT_THAT(attempt(base, R"({"action":"set-default-spec","spec-id":7})"), invalid_with("Unknown spec-id"));
  EXPECT_EQ(at(commit(base, R"({"action":"remove-partition-specs","spec-ids":[0]})"), "/partition-specs/0/spec-id"),
            "1");
}

TEST(TableUpdates, AStaleSequenceNumberIsAConflict) {
  const TableMetadata base = commit(table(), append(1));
  EXPECT_THAT(attempt(base, add_snapshot(2, 1)), conflict_with("sequence number"));
  EXPECT_THAT(attempt(base, add_snapshot(1, 2)), invalid_with("already exists"));
  EXPECT_THAT(attempt(base, set_ref("main", 9)), invalid_with("unknown snapshot"));
  EXPECT_THAT(attempt(base, set_ref("main", 1, "tag")), invalid_with("must be a branch"));
}

TEST(TableUpdates, AssignRowIdsWithoutOverlap) {
  TableMetadata base = commit(table(2), R"({"action":"upgrade-format-version","format-version":3})");
  EXPECT_EQ(at(base, "/next-row-id"), "0");
  base = commit(base, add_snapshot(1, 1, R"(,"first-row-id":5,"added-rows":10)"));
  EXPECT_EQ(at(base, "/next-row-id"), "15");
  EXPECT_THAT(attempt(base, add_snapshot(2, 2, R"(,"first-row-id":14,"added-rows":1)")), conflict_with("behind"));
  EXPECT_THAT(attempt(base, add_snapshot(2, 2)), invalid_with("first-row-id is missing"));
  EXPECT_THAT(attempt(base, add_snapshot(2, 2, R"(,"first-row-id":15,"added-rows":9223372036854775807)")),
              invalid_with("overflow"));
  EXPECT_THAT(attempt(base, R"({"action":"upgrade-format-version","format-version":2})"), invalid_with("downgrade"));
}

TEST(TableUpdates, NeverRemoveASnapshotThatARefStillNames) {
  const TableMetadata base = commit(commit(table(), append(1) + "," + set_ref("keep", 1, "tag")), append(2));
  const std::string removal = R"({"action":"remove-snapshots","snapshot-ids":[1]})";
  EXPECT_THAT(attempt(base, removal), conflict_with("the ref keep"));
  const TableMetadata next = commit(base, removal + R"(,{"action":"remove-snapshot-ref","ref-name":"keep"})");
  EXPECT_THAT(ids_in(next.complete_json(), "snapshots"), ElementsAre(2));
}

TEST(TableUpdates, KeepTheSnapshotLogFreeOfGapsAndIntermediateSnapshots) {
  TableMetadata base = commit(commit(commit(table(), append(1)), append(2)), append(3) + "," + append(4));
  EXPECT_THAT(ids_in(base.complete_json(), "snapshot-log"), ElementsAre(1, 2, 4));
  base = commit(base, R"({"action":"set-partition-statistics","partition-statistics":
                          {"snapshot-id":2,"statistics-path":"stats","file-size-in-bytes":1}})");
  EXPECT_THAT(base.statistics_files(), ElementsAre("stats"));
  EXPECT_THAT(ids_in(object_of(*base.serialize_referenced()), "snapshots"), ElementsAre(4));
  base = commit(base, R"({"action":"remove-snapshots","snapshot-ids":[2]})");
  EXPECT_THAT(ids_in(base.complete_json(), "snapshot-log"), ElementsAre(4));
  EXPECT_THAT(base.statistics_files(), ElementsAre());
}

TEST(TableUpdates, ShareTheEarlierSnapshotsAndTheirTextWithTheVersionBefore) {
  const TableMetadata base = commit(table(), append(1));
  json::array updates = list_of(append(2));
  updates.at(0).at("snapshot").at("timestamp-ms") = kNow + 1;
  const TableMetadata next = base.apply(updates, "own.json", kNow + 1).value().value();
  ASSERT_THAT(ids_in(next.complete_json(), "snapshots"), ElementsAre(1, 2));
  EXPECT_EQ(&next.history().snapshots[0].serialized(), &base.history().snapshots[0].serialized());
  EXPECT_EQ(&next.history().log[0].as_object(), &base.history().log[0].as_object());
  EXPECT_THAT(ids_in(base.complete_json(), "snapshots"), ElementsAre(1));
}

TEST(TableRequirements, CanAcceptABranchThatHasAdvancedButNotOneThatWasRolledBack) {
  const auto check = [](const TableMetadata& metadata, bool or_descendant) {
    const std::string requirement = fmt::format(
        R"({{"type":"assert-ref-snapshot-id","ref":"main","snapshot-id":2,"firn.or-descendant":{}}})", or_descendant);
    return outcome(TableMetadata::check(&metadata, list_of(requirement)));
  };
  const TableMetadata advanced = commit(table(), append(1) + "," + append(2) + "," + append(3) + "," + append(4));
  EXPECT_EQ(check(advanced, true), "ok");
  EXPECT_THAT(check(advanced, false), conflict_with("has changed"));
  EXPECT_THAT(check(commit(advanced, set_ref("main", 1)), true), conflict_with("has changed"));
  EXPECT_THAT(check(commit(advanced, append(9)), true), conflict_with("has changed"));
}

TEST(TableUpdates, RejectASnapshotFromTheFuture) {
  EXPECT_THAT(outcome(table().apply(list_of(append(1)), "own.json", kNow - 61'000)), invalid_with("61 s ahead"));
}

TEST(TableUpdates, TrimTheMetadataLog) {
  TableMetadata base =
      commit(table(), R"({"action":"set-properties","updates":{"write.metadata.previous-versions-max":"2"}})", "0");
  base = commit(commit(base, append(1), "1"), append(2), "2");
  EXPECT_THAT(base.previous_metadata_files(), ElementsAre("1", "2"));
}

TEST(TableParsing, CompletesEarlyFormat1AndKeepsUnknownMembers) {
  const auto old = TableMetadata::parse(kEarlyFormat1);
  ASSERT_EQ(outcome(old), "ok");
  EXPECT_EQ(old->location(), "s3://b/old");
  EXPECT_EQ(old->current_snapshot_id(), 7);
  EXPECT_THAT(old->snapshots().at(0).manifests, ElementsAre("s3://b/m1", "s3://b/m2"));
  const TableMetadata next = commit(*old, fmt::format(R"({{"action":"assign-uuid","uuid":"{}"}},
                                                         {{"action":"upgrade-format-version","format-version":2}})",
                                                      kUuid));
  EXPECT_EQ(at(next, "/partition-specs/0/fields/0/field-id"), "1000");
  EXPECT_EQ(at(next, "/vendor"), R"({"a":[1]})");
  EXPECT_EQ(at(next, "/snapshots/0/vendor"), "true");
  EXPECT_FALSE(next.json().contains("schema"));
}

TEST(TableParsing, ReadsGzip) {
  std::string plain(kEarlyFormat1);
  std::string packed(plain.size() + 64, '\0');
  z_stream stream{};
  ASSERT_EQ(deflateInit2(&stream, Z_BEST_SPEED, Z_DEFLATED, MAX_WBITS + 16, 8, Z_DEFAULT_STRATEGY), Z_OK);
  stream.next_in = reinterpret_cast<Bytef*>(plain.data());
  stream.avail_in = plain.size();
  stream.next_out = reinterpret_cast<Bytef*>(packed.data());
  stream.avail_out = packed.size();
  ASSERT_EQ(deflate(&stream, Z_FINISH), Z_STREAM_END);
  packed.resize(stream.total_out);
  deflateEnd(&stream);
  EXPECT_EQ(outcome(TableMetadata::parse(packed)), "ok");
  EXPECT_THAT(outcome(TableMetadata::parse(packed.substr(0, 40))), invalid_with("gzip"));
}

TEST(JsonParsing, IsBoundedAndExact) {
  EXPECT_THAT(outcome(parse_json_object("{\"a\":" + std::string(500, '['))), invalid_with("too deep"));
  EXPECT_THAT(outcome(parse_json_object("{} {}")), invalid_with("extra data"));
  EXPECT_THAT(outcome(parse_json_object("[]")), invalid_with("expected an object"));
  EXPECT_THAT(outcome(parse_json_object("")), invalid_with("Invalid JSON"));
  std::string many = R"({"a":[[0)";
  for (int i = 1; i <= 4'000'000; ++i) many += i % 1000 == 0 ? "],[0" : ",0";
  EXPECT_THAT(outcome(parse_json_object(many + "]]}")), invalid_with("too large"));
  EXPECT_EQ(parse_json_object(R"({"a":1.7976931348623157e308})")->at("a"), 1.7976931348623157e308);
  EXPECT_EQ(parse_json_object(R"({"a":-0.12345678901234567})")->at("a"), -0.12345678901234567);
}

TEST(JsonWriting, ReusesTheTextOfSnapshotsOnlyIfNoneHasChanged) {
  const std::string compaction =
      add_snapshot(2, 2, R"(,"summary":{"operation":"replace","firn.job":"compact"})") + "," + set_ref("main", 2);
  const TableMetadata base = commit(table(), compaction);
  EXPECT_TRUE(base.extends_snapshots());
  EXPECT_TRUE(commit(base, set_ref("tag", 2, "tag")).extends_snapshots());
  const TableMetadata next = commit(base, append(3));
  EXPECT_TRUE(next.extends_snapshots()) << "the compaction keeps its time";
  EXPECT_FALSE(commit(next, R"({"action":"remove-snapshots","snapshot-ids":[2]})").extends_snapshots());
}

TEST(JsonWriting, AcceptsExactlyTheDepthThatParsingAccepts) {
  json::object document;
  while (write_metadata_file(document)) {
    ASSERT_EQ(outcome(parse_metadata_file(json::serialize(document))), "ok");
    document = json::object{{"a", document}};
  }
  EXPECT_THAT(outcome(parse_metadata_file(json::serialize(document))), invalid_with("too deep"));
}

/// Calls `visit` with each node of `value` replaced, in turn, by values of other kinds.
void mutate(json::value& value, const std::function<void()>& visit) {
  const json::value original = value;
  for (const json::value& other : list_of(R"(null,true,-1,9223372036854775807,"x",[],[1],[{}],{},{"a":1})")) {
    value = other;
    visit();
  }
  value = original;
  if (value.is_array()) {
    for (json::value& item : value.get_array()) mutate(item, visit);
  } else if (value.is_object()) {
    for (auto& member : value.get_object()) mutate(member.value(), visit);
  }
}

TEST(TableUpdates, OfAnyShapeFailCleanlyOrLeaveReadableMetadata) {
  const TableMetadata base = commit(table(), append(1));
  json::value updates = list_of(append(2) + R"(,
      {"action":"add-schema","schema":{"identifier-field-ids":[1],"fields":[
        {"id":1,"name":"id","required":true,"type":"long"},
        {"id":3,"name":"l","required":false,"type":{"type":"list","element-id":4,"element":"int",
         "element-required":true}}]}},{"action":"set-current-schema","schema-id":-1},
      {"action":"add-spec","spec":{"fields":[{"source-id":1,"field-id":1000,"name":"b","transform":"bucket[2]"}]}},
      {"action":"add-sort-order","sort-order":{"fields":[
        {"source-id":1,"transform":"identity","direction":"asc","null-order":"nulls-last"}]}},
      {"action":"set-statistics","statistics":{"snapshot-id":2,"statistics-path":"p","file-size-in-bytes":1,
        "file-footer-size-in-bytes":1,"blob-metadata":[{"type":"t","snapshot-id":2,"sequence-number":2,"fields":[1]}]}},
      {"action":"add-encryption-key","encryption-key":{"key-id":"k","encrypted-key-metadata":"AA=="}},
      {"action":"remove-snapshots","snapshot-ids":[1]},{"action":"set-properties","updates":{"a":"b"}})");
  const auto complete = base.apply(updates.as_array(), "own.json", kNow);
  ASSERT_EQ(outcome(complete), "ok");
  mutate(updates, [&] {
    if (!updates.is_array()) return;
    const auto next = base.apply(updates.as_array(), "own.json", kNow);
    EXPECT_TRUE(!next || !*next || TableMetadata::parse((*next)->serialize())) << json::serialize(updates);
  });
  for (json::value document : {json::value((*complete)->complete_json()), json::parse(kEarlyFormat1)}) {
    mutate(document, [&] {
      const auto parsed = TableMetadata::parse(json::serialize(document));
      if (!parsed) return;
      const auto next = parsed->apply(list_of(R"({"action":"set-properties","updates":{"z":"1"}})"), "own.json", kNow);
      EXPECT_TRUE(!next || TableMetadata::parse((*next)->serialize())) << json::serialize(document);
    });
  }
}

}  // namespace
}  // namespace firn::iceberg
