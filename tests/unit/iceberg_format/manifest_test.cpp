#include "firn/iceberg/manifest.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cmath>
#include <fstream>

#include "avro/container.h"
#include "firn/base/try.h"

namespace firn::iceberg {
namespace {

using namespace std::string_literals;
using testing::ElementsAre;
using testing::HasSubstr;
using testing::Optional;
using testing::Pair;

/// Written by PyIceberg: samples/generate.py.
std::string sample(const std::string& name) {
  std::ifstream file(FIRN_REPOSITORY "/tests/unit/iceberg_format/samples/" + name, std::ios::binary);
  return {std::istreambuf_iterator<char>(file), {}};
}

template <class Record, class Reader>
Result<std::vector<Record>> read_all(Reader& reader, std::string_view file) {
  std::vector<Record> records;
  reader.feed(file);
  while (true) {
    TRY_LET(auto record, reader.next());
    if (!record) break;
    records.push_back(*std::move(record));
  }
  TRY(reader.finish());
  return records;
}

Result<std::vector<ManifestFile>> read_list(std::string_view file) {
  ManifestListReader reader(Projection::all);
  return read_all<ManifestFile>(reader, file);
}

Result<std::vector<ManifestEntry>> read_manifest(std::string_view file, const ManifestFile& listed = {},
                                                 Projection projection = Projection::all) {
  ManifestReader reader(listed, projection);
  return read_all<ManifestEntry>(reader, file);
}

Result<WrittenManifest> write_manifest(const ManifestOptions& options, const std::vector<ManifestEntry>& entries) {
  TRY_LET(const auto writer, ManifestWriter::create(options));
  for (const ManifestEntry& entry : entries) TRY(writer->add(entry));
  return writer->finish();
}

ManifestEntry added(std::int64_t rows) { return {.file = {.path = "f", .format = "PARQUET", .record_count = rows}}; }

ManifestEntry older(EntryStatus status, std::int64_t rows, std::int64_t sequence_number) {
  return {status, 5, sequence_number, sequence_number, added(rows).file};
}

/// A manifest list with the three required fields under other names, and `extra` behind them.
std::string minimal_list(const std::string& extra_fields, const std::string& extra_bytes) {
  const std::string schema = R"({"type":"record","name":"m","fields":[{"name":"spec","type":"long","field-id":502},
    {"name":"manifest_length","type":"long"},{"name":"where","type":["string","null"],"field-id":500})";
  avro::ContainerWriter writer(schema + extra_fields + "]}", Codec::null, {});
  EXPECT_TRUE(writer.add("\x04\x06\x00\x02m"s + extra_bytes));
  return *writer.finish();
}

TEST(Manifest, ReadsFormat2FromPyIceberg) {
  const ManifestFile listed = read_list(sample("v2-list.avro"))->at(0);
  EXPECT_EQ(listed.path, "v2-manifest.avro");
  EXPECT_EQ(listed.length_bytes, std::ssize(sample("v2-manifest.avro")));
  EXPECT_EQ(listed.existing_rows, 11);

  const auto entries = *read_manifest(sample("v2-manifest.avro"), listed);
  ASSERT_EQ(entries.size(), 3U);
  EXPECT_EQ(entries[0].sequence_number, 9);
  EXPECT_EQ(entries[0].file_sequence_number, 9);
  EXPECT_EQ(entries[1].sequence_number, 3);
  EXPECT_FALSE(entries[2].live());
  const DataFile& file = entries[0].file;
  EXPECT_EQ(file.path, "s3://lake/t/data/0.parquet");
  EXPECT_EQ(file.partition, (std::vector<PartitionValue>{"Zürich"s, std::int64_t{20454}, "\xff\xff\xff\x6a"s, 0.5}));
  EXPECT_THAT(file.column_sizes, Optional(ElementsAre(Pair(1, 80), Pair(2, 120))));
  EXPECT_THAT(file.null_value_counts, Optional(testing::IsEmpty()));
  EXPECT_FALSE(file.nan_value_counts);
  EXPECT_THAT(file.upper_bounds, Optional(ElementsAre(Pair(1, "\x2c\x01\0\0\0\0\0\0"s))));
  EXPECT_THAT(file.split_offsets, Optional(ElementsAre(4, 500)));
}

TEST(Manifest, Format1HasSequenceNumberZero) {
  const auto entries = *read_manifest(sample("v1-manifest.avro"), read_list(sample("v1-list.avro"))->at(0));
  ASSERT_EQ(entries.size(), 3U);
  for (const ManifestEntry& entry : entries) EXPECT_EQ(entry.sequence_number, 0);
  EXPECT_TRUE(entries[1].file.unknown.empty());
}

TEST(Manifest, ScalarProjectionSkipsStatistics) {
  const DataFile file = read_manifest(sample("v2-manifest.avro"), {}, Projection::scalars)->at(2).file;
  EXPECT_EQ(file, (DataFile{.path = "s3://lake/t/data/2.parquet",
                            .format = "PARQUET",
                            .record_count = 12,
                            .size_bytes = 1002,
                            .sort_order_id = 0}));
}

TEST(Manifest, ACopyHasTheSameEntriesAndListEntryAsPyIcebergs) {
  for (const int format : {1, 2}) {
    const std::string name = "v" + std::to_string(format);
    const ManifestFile listed = read_list(sample(name + "-list.avro"))->at(0);
    ManifestReader reader(listed, Projection::all);
    const auto entries = *read_all<ManifestEntry>(reader, sample(name + "-manifest.avro"));
    auto copy = *write_manifest({.format_version = format, .snapshot_id = 77, .layout = *reader.layout()}, entries);
    copy.file.path = listed.path;
    copy.file.length_bytes = listed.length_bytes;
    const auto list = write_manifest_list({&copy.file, 1}, {format, 77, {}, 9});
    EXPECT_THAT(*read_list(list->bytes), ElementsAre(listed));
    EXPECT_EQ(*read_manifest(copy.bytes, listed), entries);
  }
}

TEST(Manifest, StatesTheRequiredFileMetadata) {
  const auto written = write_manifest({3, ManifestContent::deletes, 1, "{}", 4, "[]", 6}, {});
  ManifestReader reader({}, Projection::scalars);
  ASSERT_TRUE(read_all<ManifestEntry>(reader, written->bytes));
  EXPECT_EQ(reader.property("schema"), "{}");
  EXPECT_EQ(reader.property("schema-id"), "4");
  EXPECT_EQ(reader.property("partition-spec"), "[]");
  EXPECT_EQ(reader.property("partition-spec-id"), "6");
  EXPECT_EQ(reader.property("format-version"), "3");
  EXPECT_EQ(reader.property("content"), "deletes");
}

TEST(Manifest, LiveDataFilesInheritRowIds) {
  ManifestEntry kept = older(EntryStatus::existing, 4, 2);
  kept.file.first_row_id = 7;
  const auto manifest = *write_manifest(
      {.format_version = 3, .snapshot_id = 8},
      {added(10), kept, older(EntryStatus::deleted, 50, 1), older(EntryStatus::existing, 20, 3), added(1)});
  const std::vector<ManifestFile> twice(2, manifest.file);
  const auto list = *write_manifest_list(twice, {3, 8, {}, 6, 100});
  EXPECT_EQ(list.added_rows, 70);
  const ManifestFile listed = read_list(list.bytes)->at(1);
  EXPECT_EQ(listed.min_sequence_number, 2);

  const auto entries = *read_manifest(manifest.bytes, listed);
  std::vector<std::optional<std::int64_t>> row_ids;
  for (const ManifestEntry& entry : entries) row_ids.push_back(entry.file.first_row_id);
  EXPECT_THAT(row_ids, ElementsAre(135, 7, std::nullopt, 145, 165));
  EXPECT_EQ(entries[0].snapshot_id, 8);
  EXPECT_EQ(entries[0].sequence_number, 6);
}

TEST(Manifest, KeepsDeletionVectorsAndUnknownFields) {
  const std::string definition = R"({"name":"later","type":["null","string"],"field-id":9000})";
  ManifestEntry entry = older(EntryStatus::existing, 2, 1);
  entry.file.content = FileContent::position_deletes;
  entry.file.referenced_data_file = "d";
  entry.file.content_offset = 4;
  entry.file.content_size_bytes = 40;
  entry.file.unknown = {{std::make_shared<const std::string>(definition), "\x02\x04hi"}};
  ManifestOptions options{.format_version = 3, .content = ManifestContent::deletes};
  EXPECT_THAT(write_manifest(options, {entry}).error().message, HasSubstr("not in the file's layout"));

  options.layout.unknown_file_fields = {definition};
  ManifestReader reader({.first_row_id = 1}, Projection::all);
  EXPECT_THAT(*read_all<ManifestEntry>(reader, write_manifest(options, {entry})->bytes), ElementsAre(entry));
  EXPECT_THAT(reader.layout()->unknown_file_fields, ElementsAre(definition));
}

TEST(Manifest, CountsTheValuesOfItsTableSchemaBeforeItParsesThem) {
  ManifestOptions options{.schema = "["};
  for (int i = 0; i < 1'000'000; ++i) options.schema += "0,";
  options.schema += "0]";
  ManifestReader reader({}, Projection::all);
  ASSERT_TRUE(read_all<ManifestEntry>(reader, write_manifest(options, {older(EntryStatus::existing, 2, 1)})->bytes));
  EXPECT_EQ(reader.layout().code(), Errc::entity_too_large);
}

TEST(Manifest, SummarisesNanAndSignedZeros) {
  ManifestOptions options;
  options.layout.partition = R"({"name":"partition","field-id":102,"type":{"type":"record","name":"r102","fields":[
    {"name":"f","field-id":1000,"type":["null","float"]}]}})";
  std::vector<ManifestEntry> entries;
  for (const double value : {std::nan(""), 0.0, -0.0}) entries.emplace_back(added(1)).file.partition = {value};
  EXPECT_THAT(write_manifest(options, entries)->file.partitions,
              Optional(ElementsAre(FieldSummary{false, true, "\0\0\0\x80"s, "\0\0\0\0"s})));
}

TEST(Manifest, WriterRejectsEntriesThatBreakTheFormat) {
  std::vector<ManifestEntry> invalid(4, added(1));
  invalid[0].status = EntryStatus::existing;
  invalid[1].file.content = FileContent::equality_deletes;
  invalid[2].file.partition = {true};
  invalid[3].file.first_row_id = 0;
  const auto writer = *ManifestWriter::create({});
  for (const ManifestEntry& entry : invalid) EXPECT_EQ(writer->add(entry).code(), Errc::invalid_argument);
  EXPECT_TRUE(read_manifest(writer->finish()->bytes)->empty());
  EXPECT_EQ(ManifestWriter::create({.format_version = 4}).code(), Errc::invalid_argument);
}

TEST(Manifest, IsNotConfusedWithAManifestList) {
  EXPECT_EQ(read_list(sample("v2-manifest.avro")).code(), Errc::corrupt);
  EXPECT_EQ(read_manifest(sample("v2-list.avro")).code(), Errc::corrupt);
  EXPECT_EQ(read_list(write_manifest({}, {})->bytes).code(), Errc::corrupt);
}

TEST(ManifestList, ResolvesFieldsByIdAndKeepsUnknownOnes) {
  auto manifests = *read_list(minimal_list(R"(,{"name":"extra","type":["null","int"],"field-id":599})", "\x02\x08"));
  EXPECT_EQ(manifests.at(0).path, "m");
  EXPECT_EQ(manifests.at(0).partition_spec_id, 2);
  EXPECT_EQ(manifests.at(0).length_bytes, 3);
  manifests[0].added_snapshot_id = 1;
  manifests.push_back({.path = "other", .added_snapshot_id = 1});
  const auto copy = *read_list(write_manifest_list(manifests, {.format_version = 1})->bytes);
  EXPECT_EQ(copy.at(0), manifests[0]);
  EXPECT_EQ(copy.at(1).unknown.at(0).encoded, "\0"s);
  EXPECT_THAT(write_manifest_list(manifests, {.format_version = 2}).error().message, HasSubstr("no value"));
}

TEST(ManifestList, RejectsAmbiguousAndMistypedFields) {
  const auto error_of = [](const std::string& field, const std::string& bytes) {
    return read_list(minimal_list("," + field, bytes)).error().message;
  };
  EXPECT_THAT(error_of(R"({"name":"again","type":"string","field-id":500})", "\x02x"), HasSubstr("same id"));
  EXPECT_THAT(error_of(R"({"name":"content","type":"string","field-id":517})", "\x02x"), HasSubstr("wrong type"));
  EXPECT_THAT(error_of(R"({"name":"content","type":"int","field-id":517})", "\x04"), HasSubstr("content type"));
  EXPECT_THAT(error_of(R"({"name":"p","type":{"type":"array","items":"null"},"field-id":507})", "\xfe\xff\x7f"),
              HasSubstr("100,000"));
}

}  // namespace
}  // namespace firn::iceberg
