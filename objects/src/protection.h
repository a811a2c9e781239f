#pragma once

#include <optional>
#include <string_view>
#include <vector>

#include "firn/base/ids.h"
#include "firn/base/result.h"
#include "firn/metadata/groups.h"
#include "firn/metadata/model.h"
#include "src/cipher.h"

/// Chooses the encryption of new bodies and finds the keys of stored ones.
namespace firn::objects {

class KeySource;
class Store;

/// The encryption of a new version or part, and the key that wraps its data keys.
struct Protection {
  metadata::Encryption encryption;
  std::optional<WrappingKey> key;  ///< Set exactly if `encryption` is on.
};

/// For a new version or upload. The bucket's default applies if `asked` is off. Fails with the errors of KeySource; it
/// never falls back to plaintext.
Task<Protection> protect_new(Store& store, BucketId bucket, metadata::Encryption asked, std::string_view customer_key,
                             metadata::ReadToken token);

/// For a part of an upload.
Task<Protection> protect_part(Store& store, BucketId bucket, metadata::Encryption upload,
                              std::string_view customer_key);

/// Whether a version with one encryption may refer to the stored bytes of a version with the other.
bool may_share_bytes(const metadata::Encryption& first, const metadata::Encryption& second);

/// The blocks that hold a range of a version. For a plain version this is the range itself, without pieces.
/// Errc::corrupt.
Result<CipherRange> locate(const metadata::Object& object, ByteRange range);

/// Unwraps the data keys of runs. It keeps the last bucket key, because most versions have only one.
///
/// Threads: one coroutine.
class DataKeys {
 public:
  /// For SSE-S3 and SSE-KMS. `source` may be null.
  explicit DataKeys(KeySource* source) : source_(source) {}
  /// For SSE-C.
  explicit DataKeys(const SecretKey& customer_key) : last_(WrappingKey{Uuid{}, customer_key}) {}

  /// Errc::corrupt, and the errors of KeySource.
  Task<SecretKey> unwrap(const metadata::CipherRun& run);

 private:
  KeySource* source_ = nullptr;
  std::optional<WrappingKey> last_;
};

/// The runs of a version that refers to `pieces` of others: their data keys, wrapped by the key of `target`.
Task<std::vector<metadata::CipherRun>> rewrap(KeySource* source, std::vector<RunPiece> pieces,
                                              const Protection& target);

}  // namespace firn::objects
