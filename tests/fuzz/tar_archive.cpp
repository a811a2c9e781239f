// Any bytes as the archive of a batch upload.
#include <fmt/format.h>

#include <cstddef>
#include <cstdint>
#include <numeric>
#include <string>

#include "firn/base/assert.h"
#include "s3/minio/tar_reader.h"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  std::string archive(reinterpret_cast<const char*>(data), size);
  // A block that begins with 'H' gets a valid checksum, which mutations would never find.
  for (std::size_t at = 0; at + 512 <= size; at += 512) {
    if (archive[at] != 'H') continue;
    archive.replace(at + 148, 8, 8, ' ');
    const auto* const block = reinterpret_cast<const unsigned char*>(archive.data() + at);
    archive.replace(at + 148, 6, fmt::format("{:06o}", std::accumulate(block, block + 512, 0U)));
  }
  firn::gateway::TarReader reader(archive);
  firn::Result<bool> more = true;
  while (more && *more) more = reader.advance(1000);
  if (!more) return 0;
  std::size_t bytes = 0;
  for (const firn::gateway::TarMember& member : reader.take_members()) {
    FIRN_ASSERT(member.name.size() <= firn::gateway::kTarNameBytesMax + 1);
    bytes += 512 + member.content.size();
  }
  FIRN_ASSERT(bytes <= size);
  return 0;
}
