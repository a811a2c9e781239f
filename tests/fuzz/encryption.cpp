// The default encryption's document, the encryption headers, and damaged runs. A stored default renders to XML that
// gives the same value, a customer key is accepted only whole, and a located range lies within the stored body.
#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <string>
#include <string_view>
#include <vector>

#include "firn/base/assert.h"
#include "s3/encryption/bucket_default.h"
#include "s3/encryption/sse_headers.h"
#include "src/cipher.h"

namespace {

using namespace firn;

void read_headers(std::string_view lines) {
  gateway::Fields fields;
  for (const std::string suffix : {"", "-aws-kms-key-id", "-context", "-bucket-key-enabled", "-customer-algorithm",
                                   "-customer-key", "-customer-key-md5"}) {
    const std::string_view line = lines.substr(0, std::min<std::size_t>(lines.find('\n'), 8192));
    lines.remove_prefix(std::min(line.size() + 1, lines.size()));
    if (!line.empty()) fields.insert("x-amz-server-side-encryption" + suffix, line);
  }
  gateway::Request request;
  request.headers = &fields;
  request.may_send_keys = true;
  metadata::Encryption encryption;
  std::string key;
  if (!gateway::read_encryption(request, encryption, key)) return;
  FIRN_ASSERT(key.size() == (encryption.mode == metadata::EncryptionMode::sse_c ? objects::kSecretKeyBytes : 0));
}

void read_runs(std::string_view bytes) {
  std::array<std::uint64_t, 6> numbers{};
  if (bytes.size() < sizeof numbers) return;
  std::memcpy(numbers.data(), bytes.data(), sizeof numbers);
  const metadata::CipherRun run{
      Uuid{}, std::string(bytes.substr(sizeof numbers)), numbers[0], numbers[1], numbers[2], numbers[3]};
  FIRN_ASSERT(!objects::unwrap_key(run, objects::SecretKey()));
  const std::vector<metadata::CipherRun> runs{run, run};
  const auto blocks = objects::locate(runs, {numbers[4] >> 24, numbers[5] >> 24});
  if (blocks) FIRN_ASSERT(blocks->stored.end() <= metadata::stored_bytes(0, runs));
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const std::string_view input(reinterpret_cast<const char*>(data), size);
  if (const auto stored = gateway::parse_bucket_encryption(input)) {
    FIRN_ASSERT(gateway::parse_bucket_encryption(gateway::render_bucket_encryption(*stored).value()).value() ==
                *stored);
  }
  (void)gateway::render_bucket_encryption(input);
  read_headers(input);
  read_runs(input);
  return 0;
}
