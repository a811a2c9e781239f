#pragma once

#include <string>

#include "firn/metadata/client.h"

/// Entry values that contain secrets are sealed, so that drives and backups do not show them.
namespace firn::metadata {

/// Threads: any io thread. Errc::kms_unavailable while the sealing key cannot be unwrapped.
class Sealer {
 public:
  virtual ~Sealer() = default;
  virtual Task<std::string> seal(std::string value) = 0;
  /// Errc::corrupt if `sealed` was changed.
  virtual Task<std::string> open(std::string sealed) = 0;
};

/// A client without a sealer, as in unit tests, leaves values as they are.
inline Task<std::string> seal_value(Client& client, std::string value) {
  if (client.sealer() == nullptr) co_return value;
  co_return co_await client.sealer()->seal(std::move(value));
}

inline Task<std::string> open_value(Client& client, std::string sealed) {
  if (client.sealer() == nullptr) co_return sealed;
  co_return co_await client.sealer()->open(std::move(sealed));
}

}  // namespace firn::metadata
