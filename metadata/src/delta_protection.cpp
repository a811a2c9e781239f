#include "firn/metadata/delta_protection.h"

#include <utility>

#include "firn/base/try.h"
#include "firn/metadata/entries.h"
#include "firn/metadata/entry_value.h"

namespace firn::metadata {

bool is_delta_log_entry(std::string_view key) {
  constexpr std::string_view kFolder = "_delta_log/", kExtension = ".json";
  constexpr std::size_t kDigits = 20;
  if (!key.ends_with(kExtension) || key.size() < kFolder.size() + kDigits + kExtension.size()) return false;
  key.remove_suffix(kExtension.size());
  if (key.substr(key.size() - kDigits).find_first_not_of("0123456789") != std::string_view::npos) return false;
  key.remove_suffix(kDigits);
  if (!key.ends_with(kFolder)) return false;
  key.remove_suffix(kFolder.size());
  return key.empty() || key.ends_with('/');
}

Task<> set_delta_protection(Client& client, BucketId bucket, bool is_on) {
  const GetFeatureLevel query;
  CO_TRY_LET(const std::uint32_t level, co_await client.read(query));
  if (is_on && level < kLevelOfDeltaProtection) {
    co_return client_error(Errc::feature_level_required,
                           "Delta protection needs feature level 5. Run `firn raise-level`.");
  }
  ChangeEntries command{.scope = bucket};
  command.changes.push_back({.action = is_on ? EntryChange::Action::put : EntryChange::Action::remove,
                             .kind = std::string(kSettingKind),
                             .key = std::string(kDeltaProtectionSetting),
                             .value = is_on ? encode_value(StoredDeltaProtection{}) : std::string()});
  CO_TRY(co_await change_entries(client, std::move(command)));
  co_return Unit{};
}

Task<SparedFolders> find_spared_folders(Client& client, FindSparedFolders query) {
  auto found = co_await client.read(query);
  if (found.code() == Errc::feature_level_required) co_return SparedFolders{};
  co_return found;
}

}  // namespace firn::metadata
