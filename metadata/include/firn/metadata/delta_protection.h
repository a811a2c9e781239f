#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "firn/metadata/client.h"

/// `firn bucket set --delta protect`: docs/tables/delta.md.
namespace firn::metadata {

/// The bucket's entry (kSettingKind, kDeltaProtectionSetting). An unprotected bucket has none.
struct StoredDeltaProtection {
  bool is_on = true;
};
inline constexpr std::string_view kDeltaProtectionSetting = "deltaProtection";
/// Below this level the entry, which another site may have sent, has no effect.
inline constexpr std::uint32_t kLevelOfDeltaProtection = 5;

/// GetBucketLocation has this header, with the value "protect", for `firn bucket show` and the console.
inline constexpr std::string_view kDeltaProtectionHeader = "x-firn-delta";

/// Whether the key's last two segments are `_delta_log` and a commit's name, such as 00000000000000000007.json.
bool is_delta_log_entry(std::string_view key);

/// Errc::feature_level_required.
Task<> set_delta_protection(Client& client, BucketId bucket, bool is_on);

struct SparedFolders {
  /// For each key, the length of the outermost folder above it that is a Delta or Hudi table.
  struct Folder {
    std::optional<std::uint64_t> length;
  };
  bool is_protected = false;
  std::vector<Folder> folders;  ///< Empty unless the bucket is protected.

  bool spares(std::size_t index) const { return is_protected && folders[index].length.has_value(); }
};

/// Query: the keys whose current objects no lifecycle rule may expire. Ask for one page of keys at a time.
struct FindSparedFolders {
  using Response = SparedFolders;
  BucketId bucket;
  std::vector<std::string> keys;
};
/// The same, but below kLevelOfDeltaProtection no bucket is protected.
Task<SparedFolders> find_spared_folders(Client& client, FindSparedFolders query);

}  // namespace firn::metadata
