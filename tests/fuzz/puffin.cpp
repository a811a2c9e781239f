// Any Puffin file, footer or deletion vector: rejected, or read within its bounds.
#include "firn/iceberg/puffin.h"

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "firn/base/assert.h"

namespace {

void read_blobs(std::string_view file) {
  const auto blobs = firn::iceberg::read_puffin_footer(file);
  if (!blobs) return;
  for (const auto& blob : *blobs) FIRN_ASSERT(std::ssize(file.substr(blob.offset, blob.length)) == blob.length);
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace firn::iceberg;
  const std::string_view bytes(reinterpret_cast<const char*>(data), size);
  read_blobs(bytes);
  // Valid framing around the input lets the fuzzer reach the JSON.
  const auto length = static_cast<std::uint32_t>(size);
  std::string file = "PFA1 some blobs PFA1";
  file.append(bytes).append(reinterpret_cast<const char*>(&length), 4).append(4, '\0').append("PFA1");
  read_blobs(file);

  if (const auto bitmap = unframe_deletion_vector(bytes)) FIRN_ASSERT(frame_deletion_vector(*bitmap) == bytes);
  const std::string vector = frame_deletion_vector(bytes);
  FIRN_ASSERT(*unframe_deletion_vector(vector) == bytes);
  return 0;
}
