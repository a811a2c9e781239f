// PEM files: the blocks that are read survive formatting and reading again.
#include "pem.h"

#include <cstddef>
#include <cstdint>
#include <string_view>

#include "firn/base/assert.h"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const auto blocks = firn::parse_pem({reinterpret_cast<const char*>(data), size});
  if (!blocks) return 0;
  for (const firn::PemBlock& block : *blocks) {
    const auto again = firn::parse_pem(firn::format_pem("CERTIFICATE", block.der));
    FIRN_ASSERT(again && again->size() == 1 && again->front().der == block.der);
  }
  return 0;
}
