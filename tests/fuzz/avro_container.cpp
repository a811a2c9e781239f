// Any Avro file, schema or gzip file is read within its limits or rejected.
#include <cstddef>
#include <cstdint>
#include <string_view>

#include "avro/container.h"
#include "firn/base/assert.h"

namespace {

using namespace firn::iceberg;

constexpr std::size_t kBytesMax = 1 << 20;

/// The number of records, or -1 if the file is invalid.
long count_records(std::string_view file, std::size_t chunk_bytes) {
  avro::ContainerReader reader(avro::Schema::Definitions::keep, {kBytesMax, kBytesMax, kBytesMax, 10'000});
  long count = 0;
  for (std::size_t at = 0; at < file.size(); at += chunk_bytes) {
    reader.feed(file.substr(at, chunk_bytes));
    for (auto in = reader.next(); !in || *in; in = reader.next(), ++count) {
      if (!in) return -1;
      (*in)->skip(reader.schema()->root());
    }
  }
  return reader.finish() ? count : -1;
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const std::string_view input(reinterpret_cast<const char*>(data), size);
  FIRN_ASSERT(count_records(input, size) == count_records(input, 61));

  // A schema, a zero byte and a record: this reaches the decoder without guessing a header.
  const std::size_t split = std::min(input.find('\0'), size);
  avro::ContainerWriter writer(input.substr(0, split), Codec::null, {});
  FIRN_ASSERT(writer.add(input.substr(std::min(split + 1, size))).has_value());
  FIRN_ASSERT(count_records(*writer.finish(), kBytesMax) <= 1);

  std::string plain;
  for (const Codec codec : {Codec::deflate, Codec::snappy, Codec::zstandard}) {
    if (Decompressor(codec).run(input, kBytesMax, plain)) FIRN_ASSERT(plain.size() <= kBytesMax);
  }
  if (const auto unzipped = gunzip(input, kBytesMax)) FIRN_ASSERT(unzipped->size() <= kBytesMax);
  return 0;
}
