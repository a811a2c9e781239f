#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <limits>

#include "avro/container.h"
#include "firn/base/try.h"

namespace firn::iceberg::avro {
namespace {

using namespace std::string_literals;
using testing::HasSubstr;

constexpr std::int64_t kHuge = std::numeric_limits<std::int64_t>::max();
constexpr std::array kCodecs{Codec::null, Codec::deflate, Codec::snappy, Codec::zstandard};

std::string longs(std::initializer_list<std::int64_t> values) {
  std::string bytes;
  Encoder out(bytes);
  for (const std::int64_t value : values) out.write_long(value);
  return bytes;
}

std::string file_of(std::string_view schema, const std::vector<std::string>& records, Codec codec = Codec::null) {
  ContainerWriter writer(schema, codec, {});
  for (const std::string& record : records) EXPECT_TRUE(writer.add(record));
  return *writer.finish();
}

/// A file whose only block is given with its count and size.
std::string file_with_block(std::string_view schema, const std::string& block) {
  const std::string header = file_of(schema, {});
  return header + block + header.substr(header.size() - 16);
}

Result<std::vector<std::string>> records_of(std::string_view file, std::size_t chunk_bytes = 1 << 30,
                                            ContainerReader::Limits limits = {}) {
  ContainerReader reader(Schema::Definitions::drop, limits);
  std::vector<std::string> records;
  for (std::size_t at = 0; at < file.size(); at += chunk_bytes) {
    reader.feed(file.substr(at, chunk_bytes));
    while (true) {
      TRY_LET(Decoder* const in, reader.next());
      if (!in) break;
      const std::string_view before = in->rest();
      in->skip(reader.schema()->root());
      records.emplace_back(before.substr(0, before.size() - in->rest().size()));
    }
  }
  TRY(reader.finish());
  return records;
}

std::string schema_error(const std::string& json) {
  const auto schema = Schema::parse(json, Schema::Definitions::drop);
  return schema ? "accepted" : schema.error().message;
}

TEST(AvroBinary, EncodesLongsAsZigzagVarints) {
  EXPECT_EQ(longs({0, -1, 1, -64, 64}), "\x00\x01\x02\x7f\x80\x01"s);
  const std::string extremes = longs({kHuge, -kHuge - 1});
  Decoder in(extremes);
  EXPECT_EQ(in.read_long(), kHuge);
  EXPECT_EQ(in.read_long(), -kHuge - 1);
  EXPECT_EQ(in.failure(), nullptr);
}

TEST(AvroBinary, RejectsInvalidValues) {
  const std::vector<std::pair<std::string, std::string>> cases{
      {R"("long")", std::string(10, '\xff') + '\x01'},
      {R"("boolean")", "\x02"},
      {R"("string")", longs({-1})},
      {R"("bytes")", longs({kHuge})},
      {R"(["null","int"])", longs({2})},
      {R"(["null","int"])", longs({-1})},
      {R"({"type":"array","items":"int"})", longs({kHuge, 1})},
      {R"({"type":"map","values":"null"})", longs({-kHuge - 1, 0})},
      {R"("int")", longs({1, 2})},
  };
  for (const auto& [schema, record] : cases) {
    EXPECT_EQ(records_of(file_of(schema, {record})).code(), Errc::corrupt) << schema;
  }
}

TEST(AvroBinary, SkipsEveryType) {
  const std::string schema = R"({"type":"record","name":"r","namespace":"n","fields":[
    {"name":"a","type":{"type":"fixed","name":"three","size":3}}, {"name":"b","type":"n.three"},
    {"name":"c","type":["null","three"]}, {"name":"d","type":"float"}, {"name":"e","type":"double"},
    {"name":"f","type":{"type":"enum","name":"e","symbols":["x","y"]}}, {"name":"g","type":"boolean"},
    {"name":"h","type":{"type":"map","values":{"type":"long","logicalType":"timestamp-micros"}}}]})";
  const std::string map_in_sized_block = longs({-1, 3, 1}) + "k" + longs({7, 0});
  const std::string record = "abcdef" + longs({1}) + "ghi" + std::string(12, 'x') + "\x02\x01" + map_in_sized_block;
  EXPECT_THAT(*records_of(file_of(schema, {record, record})), testing::ElementsAre(record, record));
}

TEST(AvroBinary, SkipsAHugeArrayOfEmptyItemsAtOnce) {
  const std::string record = longs({kHuge, kHuge, 0});
  const std::string schema = R"({"type":"array","items":{"type":"record","name":"r","fields":[]}})";
  EXPECT_THAT(*records_of(file_of(schema, {record})), testing::ElementsAre(record));
}

TEST(AvroSchema, RejectsRecursionAndDepth) {
  EXPECT_THAT(schema_error(R"({"type":"record","name":"r","fields":[{"name":"next","type":["null","r"]}]})"),
              HasSubstr("recursive"));
  std::string chain = R"([{"type":"record","name":"t0","fields":[]})";
  for (int i = 1; i < 20; ++i) {
    chain += R"(,{"type":"record","name":"t)" + std::to_string(i) + R"(","fields":[{"name":"f","type":"t)" +
             std::to_string(i - 1) + R"("}]})";
  }
  EXPECT_THAT(schema_error(chain + "]"), HasSubstr("nested too deeply"));
  EXPECT_THAT(schema_error(std::string(100'000, '[')), HasSubstr("too deep"));
}

TEST(AvroSchema, RejectsMalformedTypes) {
  for (const char* json : {"", "7", "{}", R"("integer")", R"({"type":"array"})", R"([["int"]])",
                           R"({"type":"fixed","name":"f","size":-1})", R"({"type":"record","name":"r","fields":[1]})",
                           R"({"type":"record","fields":[]})", R"({"type":"enum","name":"e"})"}) {
    EXPECT_THAT(schema_error(json), HasSubstr("invalid Avro schema")) << json;
  }
}

TEST(AvroContainer, ReadsEveryCodecInChunksOfAnySize) {
  std::vector<std::string> records;
  for (std::int64_t i = 0; i < 40'000; ++i) records.push_back(longs({i * i}));
  for (const Codec codec : kCodecs) {
    const std::string file = file_of(R"("long")", records, codec);
    for (const std::size_t chunk_bytes : {7UL, 50'000UL, file.size()}) {
      EXPECT_TRUE(*records_of(file, chunk_bytes) == records) << static_cast<int>(codec) << ' ' << chunk_bytes;
    }
  }
}

TEST(AvroContainer, RejectsEveryTruncationExceptAtABlockBoundary) {
  const std::string file = file_of(R"("long")", {longs({1}), longs({2})}, Codec::deflate);
  const std::size_t header_bytes = file_of(R"("long")", {}, Codec::deflate).size();
  for (std::size_t size = 0; size < file.size(); ++size) {
    EXPECT_EQ(records_of(file.substr(0, size)).has_value(), size == header_bytes) << size;
  }
}

TEST(AvroContainer, RejectsDamagedFraming) {
  std::string file = file_of(R"("long")", {longs({1})});
  EXPECT_THAT(records_of("PAR1" + file).error().message, HasSubstr("magic"));
  file.back() ^= 1;
  EXPECT_THAT(records_of(file).error().message, HasSubstr("sync marker"));
  EXPECT_EQ(records_of(file_with_block(R"("long")", longs({-1, 1, 0}))).code(), Errc::corrupt);
  EXPECT_EQ(records_of(file_with_block(R"("long")", longs({2, 1, 0}))).code(), Errc::corrupt);
  EXPECT_EQ(records_of(file.replace(file.find("null"), 4, "lzma")).code(), Errc::not_implemented);
}

TEST(AvroContainer, EnforcesItsLimits) {
  EXPECT_EQ(records_of(file_with_block(R"("null")", longs({kHuge, 0}))).code(), Errc::entity_too_large);
  EXPECT_EQ(records_of(file_with_block(R"("long")", longs({1, kHuge}))).code(), Errc::entity_too_large);
  EXPECT_EQ(records_of("Obj\x01" + longs({kHuge})).code(), Errc::entity_too_large);
  const std::string record = longs({100'000}) + std::string(100'000, 'a');
  for (const Codec codec : kCodecs) {
    const std::string file = file_of(R"("string")", {record, record}, codec);
    EXPECT_TRUE(records_of(file, 999, {.block_bytes_max = record.size()}));
    EXPECT_EQ(records_of(file, 999, {.block_bytes_max = record.size() - 1}).code(), Errc::entity_too_large);
    EXPECT_EQ(records_of(file, 999, {.file_bytes_max = 150'000}).code(), Errc::entity_too_large);
    EXPECT_EQ(records_of(file, 999, {.header_bytes_max = 20}).code(), Errc::entity_too_large);
  }
}

TEST(Compression, RejectsTruncatedBlocksAndAWrongSnappyChecksum) {
  std::string plain;
  for (const Codec codec : {Codec::deflate, Codec::snappy, Codec::zstandard}) {
    const std::string block = *compress(codec, "the same words, the same words");
    Decompressor decompressor(codec);
    for (std::size_t size = 0; size < block.size(); ++size) {
      EXPECT_EQ(decompressor.run(block.substr(0, size), 100, plain).code(), Errc::corrupt) << size;
    }
    EXPECT_TRUE(decompressor.run(block, 100, plain));
  }
  // The CRC-32 of "abc" is 352441c2.
  EXPECT_TRUE(Decompressor(Codec::snappy)
                  .run("\x03\x08"
                       "abc\x35\x24\x41\xc2",
                       100, plain));
  EXPECT_EQ(Decompressor(Codec::snappy)
                .run("\x03\x08"
                     "abd\x35\x24\x41\xc2",
                     100, plain)
                .code(),
            Errc::corrupt);
}

TEST(Compression, GunzipReadsAllMembersWithinTheLimit) {
  const std::string member =
      "\x1f\x8b\x08\0\0\0\0\0\0\x03"s + *compress(Codec::deflate, "abc") + "\xc2\x41\x24\x35\x03\0\0\0"s;
  EXPECT_EQ(*gunzip(member + member, 6), "abcabc");
  EXPECT_EQ(gunzip(member + member, 5).code(), Errc::entity_too_large);
  EXPECT_EQ(gunzip(member.substr(0, member.size() - 1), 6).code(), Errc::corrupt);
}

}  // namespace
}  // namespace firn::iceberg::avro
