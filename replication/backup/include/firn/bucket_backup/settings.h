#pragma once

#include <cstdint>
#include <string>

#include "firn/metadata/registry.h"
#include "firn/push/target.h"

namespace firn::bucket_backup {

/// The backup of one bucket. The registry stores it under the bucket's name, by member position (wire.h): append only.
struct Settings {
  push::Target target;
  std::uint32_t keep_days = 0;
  std::uint32_t interval_seconds = 0;
  std::string kms_key = {};      ///< The target's key for SSE-KMS objects. Empty: its default key.
  Uuid id = {};                  ///< Random. It stays until the backup is removed, or gets another target.
  std::uint64_t generation = 0;  ///< Rises with each `firn backup add`.
  friend bool operator==(const Settings&, const Settings&) = default;
};

/// Backups and restores need feature level 5.
inline Task<> check_level(metadata::Client& metadata) {
  CO_TRY_LET(const std::uint32_t level, co_await metadata.read(metadata::GetFeatureLevel{}));
  if (level >= 5) co_return Unit{};
  co_return client_error(Errc::feature_level_required, "Bucket backups need feature level 5. Run `firn raise-level`.");
}

inline constexpr metadata::Registry kRegistry{"bucket-backup", "backup", "firn backup add {} --replace", 1000};

}  // namespace firn::bucket_backup
