// Any bytes as a sealed body, as the JSON in one, and as an IAM export or one of its files.
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "call.h"
#include "firn/base/assert.h"
#include "firn/hash/checksum.h"
#include "iam_export.h"
#include "sealed_body.h"
#include "server/settings.h"

namespace {

using namespace firn;
using namespace firn::minio_admin;

std::string little_endian(std::uint64_t value, std::size_t bytes) {
  std::string text;
  for (; text.size() < bytes; value >>= 8U) text.push_back(static_cast<char>(value));
  return text;
}

/// A zip archive with one uncompressed file, so that the fuzzer reaches the JSON.
std::string archive_of(const std::string& path, std::string_view content) {
  const std::string fields = little_endian(20, 2) + little_endian(0, 8) +
                             little_endian(crc32(0, as_bytes(content)), 4) + little_endian(content.size(), 4) +
                             little_endian(content.size(), 4) + little_endian(path.size(), 4);
  const std::string file = "PK\3\4" + fields + path + std::string(content);
  const std::string directory = "PK\1\2" + little_endian(20, 2) + fields + std::string(14, '\0') + path;
  return file + directory + "PK\5\6" + little_endian(0, 4) + little_endian(0x10001, 4) +
         little_endian(directory.size(), 4) + little_endian(file.size(), 4) + little_endian(0, 2);
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const std::string_view input(reinterpret_cast<const char*>(data), size);
  // Key derivation reads only the fixed header, and is too slow to run for every input.
  FIRN_ASSERT(!open_body(BodyKey{}, input));
  if (size % 64 == 0) {
    const std::string sealed = *seal_body("secret", input);
    FIRN_ASSERT(*open_body(*derive_body_key("secret", sealed), sealed) == input);
  }
  if (const auto body = parse_object(input)) {
    (void)expiry_at(*body, "e");
    (void)policy_at(*body, "p");
    (void)read_tier(*body);
    (void)read_tier_credentials(*body);
    (void)read_target(*body);
  }
  if (const auto list = parse_list(input)) (void)read_sites(*list);
  (void)read_export(input);
  for (const char* name : {"policies", "users", "groups", "svcaccts", "user_mappings"}) {
    const bool valid = read_export(archive_of(std::string("iam-assets/") + name + ".json", input)).has_value();
    FIRN_ASSERT(valid || input != "{}");
  }
  return 0;
}
