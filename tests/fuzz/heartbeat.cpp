// A peer's heartbeat, a numbering or a recovery mark is rejected, or means the same after it is encoded again.
#include <fmt/format.h>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "firn/base/assert.h"
#include "firn/cluster/membership/hello.h"
#include "firn/cluster/membership/numbering.h"
#include "firn/cluster/recovery/mark.h"
#include "firn/hash/checksum.h"

namespace {

void check_heartbeat(std::string_view text) {
  const auto heartbeat = firn::server::decode_hello(text);
  if (!heartbeat) return;
  const std::string encoded = encode(*heartbeat);
  const auto again = firn::server::decode_hello(encoded);
  FIRN_ASSERT(again && encode(*again) == encoded);
}

void check_numbering(std::string_view text) {
  using namespace firn::server;
  const std::string file = fmt::format("{}\n{:016x}\n", text, firn::xxh3(firn::as_bytes(text)));
  if (const auto mark = decode_recovery_mark(file)) FIRN_ASSERT(decode_recovery_mark(encode(*mark)));
  const auto numbering = decode_numbering(file);
  if (numbering) FIRN_ASSERT(decode_numbering(encode(*numbering)).value() == *numbering);
  if (const auto request = decode_number_request(text)) FIRN_ASSERT(decode_number_request(encode(*request)));
  if (const auto response = decode_number_response(text)) FIRN_ASSERT(decode_number_response(encode(*response)));
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const std::string_view input(reinterpret_cast<const char*>(data), size);
  check_heartbeat(input);
  check_numbering(input);
  // After the required fields, which the fuzzer would hardly find.
  std::string text = encode(firn::server::Hello());
  text.back() = ',';
  check_heartbeat(text.append(input) + "}");
  return 0;
}
