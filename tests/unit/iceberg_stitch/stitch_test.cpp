#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cmath>
#include <cstring>
#include <optional>

#include "memory_files.h"
#include "statistics.h"

namespace firn::iceberg::test {
namespace {

using namespace std::string_literals;
using ::testing::HasSubstr;
using thrift::i64;
using thrift::Type;
namespace column_chunk = parquet::column_chunk;
namespace column_meta = parquet::column_meta;

template <class T>
std::string failure_of(const Result<T>& result) {
  return result ? "no failure" : result.error().message;
}
std::string obstacle_of(Sample sample) { return failure_of(stitch_in_memory({sample.bytes()}, true)); }

TEST(Thrift, WritesBackEveryTypeAtAnyLevel) {
  // true, i8, i16, double, binary, a list of booleans, a map, a record, and an i64 with the field id 300.
  const std::string bytes =
      "\x11\x13\xff\x14\x03\x17"
      "12345678\x18\x02hi\x19\x21\x01\x02\x1b\x01\x85\x01k\x02\x1c\x12\x00\x06\xd8\x04\x01\x00"s;
  for (const int levels : {0, 1, 5}) EXPECT_EQ(thrift::encode(thrift::decode(bytes, levels).value()), bytes);
  EXPECT_EQ(thrift::decode(bytes, 1)->integer(300, Type::i64), -1);
  for (std::size_t length = 0; length < bytes.size(); ++length)
    EXPECT_FALSE(thrift::decode(bytes.substr(0, length), 5));
}

TEST(Thrift, HasLimits) {
  EXPECT_THAT(failure_of(thrift::decode(std::string(100'000, '\x1c'), 1)), HasSubstr("too deep"));
  EXPECT_THAT(failure_of(thrift::decode("\x19\xfc\xff\xff\xff\x7f" + std::string(500'000, '\0'), 2)),
              HasSubstr("many"));
  EXPECT_THAT(failure_of(thrift::decode("\x18\xff\xff\xff\xff\x7f", 1)), HasSubstr("truncated"));
  EXPECT_THAT(failure_of(thrift::decode("\x15\xff\xff\xff\xff\x7f\x00"s, 1)), HasSubstr("out of range"));
  EXPECT_THAT(failure_of(thrift::decode("\x15\x02\x05\x02\x04\x00"s, 1)), HasSubstr("repeated"));
}

TEST(Stitch, ShiftsOffsetsButNotZerosAndKeepsUnknownFields) {
  Sample sample;
  sample.meta().set(column_meta::kDictionaryPage, i64(0)).set(99, thrift::binary("later"));
  const std::string out = stitch_in_memory({sample.bytes(), sample.bytes()}, false).value();
  ManifestEntry entry;
  const parquet::RowGroup second = source_of(out, entry)->parse()->row_group(1).value();
  const thrift::Value& meta = second.chunks.at(0).meta();
  EXPECT_EQ(second.tree.integer(parquet::row_group::kOrdinal, Type::i16), 1);
  EXPECT_EQ(meta.integer(column_meta::kDataPage, Type::i64), sample.chunk.pages.end());
  EXPECT_EQ(meta.integer(column_meta::kDictionaryPage, Type::i64), 0);
  EXPECT_TRUE(meta.find(99, Type::binary));
}

TEST(Stitch, RejectsChunksThatItCannotMove) {
  const auto with_chunk = [](std::int16_t field, thrift::Value value) {
    Sample sample;
    sample.chunk.tree.set(field, std::move(value));
    return obstacle_of(sample);
  };
  const auto with_meta = [](std::int16_t field, std::int64_t value) {
    Sample sample;
    sample.meta().set(field, i64(value));
    return obstacle_of(sample);
  };
  EXPECT_THAT(with_chunk(column_chunk::kFilePath, thrift::binary("other")), HasSubstr("another file"));
  EXPECT_THAT(with_chunk(column_chunk::kCrypto, {}), HasSubstr("encrypted"));
  EXPECT_THAT(with_chunk(column_chunk::kOffsetIndex, i64(INT64_MAX)), HasSubstr("outside"));
  EXPECT_THAT(with_meta(column_meta::kDataPage, 5), HasSubstr("offset index does not match"));
  EXPECT_THAT(with_meta(column_meta::kCompressedBytes, INT64_MAX), HasSubstr("outside"));
  EXPECT_THAT(with_meta(column_meta::kBloomFilter, 10'000), HasSubstr("outside"));
  EXPECT_THAT(with_meta(99, 4), HasSubstr("unknown field"));
}

TEST(Stitch, VerificationNoticesOtherBytesMetadataAndRowGroups) {
  Sample changed;
  changed.meta().set(column_meta::kValues, i64(99));
  ManifestEntry entry;
  const StitchSource file = source_of(Sample().bytes(), entry).value();
  const auto verify = [&](std::size_t inputs, const StitchSource& output, bool same) {
    const SameByte same_byte = [same](auto...) { return same; };
    return failure_of(verify_stitch(std::vector(inputs, file), output, false, same_byte));
  };
  EXPECT_EQ(verify(1, file, true), "no failure");
  EXPECT_THAT(verify(1, file, false), HasSubstr("position"));
  EXPECT_THAT(verify(2, file, true), HasSubstr("number of row groups"));
  EXPECT_THAT(verify(1, source_of(changed.bytes(), entry).value(), true), HasSubstr("metadata"));
}

TEST(Stitch, SplitsAbout128MegabytesApart) {
  ManifestEntry entry;
  StitchSource source = source_of(Sample().bytes(), entry).value();
  source.data_end = (50 << 20) + 4;
  EXPECT_THAT(join(std::vector(7, source), false)->split_offsets,
              ::testing::ElementsAre(4, 4 + (150 << 20), 4 + (300 << 20)));
}

template <class T>
std::string bound(T value) {
  std::string bytes(sizeof value, '\0');
  std::memcpy(bytes.data(), &value, sizeof value);
  return bytes;
}

/// A file of two rows with one column, whose bounds are both `value`.
ManifestEntry file_with(const std::optional<std::string>& value, std::int64_t nulls = 0) {
  ManifestEntry entry;
  entry.file.record_count = 2;
  entry.file.value_counts = {{{1, 2}}};
  entry.file.null_value_counts = {{{1, nulls}}};
  if (value) entry.file.lower_bounds = entry.file.upper_bounds = {{{1, *value}}};
  return entry;
}

DataFile merged(const std::string& type, const std::vector<ManifestEntry>& files) {
  const auto request = parse_json_object(R"({"name":"t","properties":{"format-version":"3"},"schema":{"type":"struct",)"
                                         R"("fields":[{"id":1,"name":"c","required":false,"type":")" +
                                         type + R"("}]}})");
  const Creation creation{"9c12d441-03fe-4693-9a96-a0705ddf69c1", "s3://b/t", 1};
  DataFile out;
  merge_statistics(TableMetadata::create(request.value(), creation).value(), files, out);
  return out;
}

TEST(StitchStatistics, OrdersBoundsByType) {
  const std::vector<std::array<std::string, 3>> cases{{"long", bound<std::int32_t>(-1), bound<std::int64_t>(256)},
                                                      {"int", bound(255), bound(256)},
                                                      {"double", bound(-2.5F), bound(-1.0)},
                                                      {"double", bound(-0.0), bound(0.0)},
                                                      {"decimal(9,2)", "\xff\x00"s, "\x80"},
                                                      {"decimal(9,2)", "\x7f", "\x00\x80"s},
                                                      {"string", "z", "\xc3\xa4"}};
  for (const auto& [type, low, high] : cases) {
    for (const DataFile& out :
         {merged(type, {file_with(low), file_with(high)}), merged(type, {file_with(high), file_with(low)})}) {
      EXPECT_EQ(out.lower_bounds, file_with(low).file.lower_bounds) << type;
      EXPECT_EQ(out.upper_bounds, file_with(high).file.upper_bounds) << type;
    }
  }
}

TEST(StitchStatistics, KeepsOnlyWhatHoldsForAllRows) {
  const ManifestEntry one = file_with(bound(1.0));
  ManifestEntry nan_and_null = file_with({}, 1);
  EXPECT_FALSE(merged("double", {one, nan_and_null}).lower_bounds);
  nan_and_null.file.nan_value_counts = {{{1, 1}}};
  const DataFile out = merged("double", {nan_and_null, one});
  EXPECT_FALSE(out.upper_bounds);
  EXPECT_EQ(merged("double", {file_with({}, 2), one}).upper_bounds, one.file.upper_bounds);
  EXPECT_EQ(out.value_counts.value().at(0).second, 4);
  EXPECT_EQ(out.null_value_counts.value().at(0).second, 1);
  EXPECT_FALSE(out.nan_value_counts);
  EXPECT_FALSE(merged("double", {file_with(bound(std::nan(""))), one}).upper_bounds);
  EXPECT_FALSE(merged("timestamp", {file_with(bound(1)), file_with(bound<std::int64_t>(2))}).upper_bounds);
  const auto uuid = [](char high, char low) { return file_with(std::string(8, high) + std::string(8, low)); };
  EXPECT_EQ(merged("uuid", {uuid(1, 1), uuid(2, 1)}).upper_bounds, uuid(2, 1).file.upper_bounds);
  EXPECT_FALSE(merged("uuid", {uuid(1, 1), uuid('\x90', 1)}).upper_bounds);
  EXPECT_FALSE(merged("uuid", {uuid(1, 1), uuid(1, '\x90')}).lower_bounds);
  EXPECT_FALSE(merged("variant", {one, one}).upper_bounds);
}

}  // namespace
}  // namespace firn::iceberg::test
