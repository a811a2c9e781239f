// Any manifest or manifest list is rejected or read, and whatever the writers accept of it can be read again.
#include <cstddef>
#include <cstdint>
#include <string_view>

#include "avro/binary.h"
#include "firn/base/assert.h"
#include "firn/iceberg/manifest.h"

namespace {

using namespace firn::iceberg;

template <class Reader>
std::size_t count_valid(Reader reader, std::string_view file) {
  reader.feed(file);
  std::size_t count = 0;
  while (reader.next().value()) ++count;  // `value` asserts that there is no error.
  FIRN_ASSERT(reader.finish().has_value());
  return count;
}

void copy_manifest(std::string_view file) {
  ManifestReader reader({.sequence_number = 1, .added_snapshot_id = 1, .first_row_id = 0}, Projection::all);
  reader.feed(file);
  auto entry = reader.next();
  const auto layout = reader.layout();
  if (!layout) return;
  const auto writer = ManifestWriter::create({.format_version = 3, .layout = *layout, .codec = Codec::null});
  if (!writer) return;
  std::size_t written = 0;
  for (; entry && *entry; entry = reader.next()) written += (*writer)->add(**entry).has_value();
  FIRN_ASSERT(count_valid(ManifestReader({}, Projection::scalars), (*writer)->finish()->bytes) == written);
}

void copy_list(std::string_view file) {
  ManifestListReader reader(Projection::all);
  reader.feed(file);
  std::vector<ManifestFile> manifests;
  for (auto entry = reader.next(); entry && *entry; entry = reader.next()) manifests.push_back(**entry);
  if (const auto list = write_manifest_list(manifests, {.format_version = 3, .codec = Codec::null})) {
    FIRN_ASSERT(count_valid(ManifestListReader(Projection::all), list->bytes) == manifests.size());
  }
}

/// Puts `record` behind a valid header, which a fuzzer would rarely guess.
std::string with_record(std::string header, std::string_view record) {
  const std::string sync = header.substr(header.size() - 16);
  avro::Encoder out(header);
  out.write_long(1);
  out.write_bytes(record);
  return header + sync;
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  static const std::string kManifest =
      (*ManifestWriter::create({.format_version = 3, .codec = Codec::null}))->finish()->bytes;
  static const std::string kList = write_manifest_list({}, {.format_version = 3, .codec = Codec::null})->bytes;
  const std::string_view input(reinterpret_cast<const char*>(data), size);
  copy_manifest(input);
  copy_manifest(with_record(kManifest, input));
  copy_list(input);
  copy_list(with_record(kList, input));
  return 0;
}
