#include <cstring>

#include "firn/base/digest.h"
#include "firn/metadata/ciphertext.h"
#include "firn/metadata/tiers.h"
#include "firn/metadata/wire.h"

namespace firn::metadata {
namespace {

struct ContentIdentity {
  std::uint64_t size_bytes = 0;
  std::string etag;
  Checksum checksum;
};

}  // namespace

Uuid content_id(const Object& object) {
  // Two encryptions of one plaintext can agree in size, ETag and checksum.
  const std::string identity =
      wire::encode(ContentIdentity{object.size_bytes, object.etag, object.checksum}) + ciphertext_id(object);
  Uuid id;
  std::memcpy(id.bytes.data(), sha256(as_bytes(identity)).data(), id.bytes.size());
  return id;
}

}  // namespace firn::metadata
