#include "firn/maintenance/kept_packs.h"

#include <string>
#include <string_view>

namespace firn::objects {
namespace {

constexpr std::string_view kKept = "packs/kept";
constexpr std::string_view kSkipped = "packs/skipped";

Task<bool> is_set(metadata::Client& metadata, std::string_view name) {
  const auto entry = co_await metadata.find_config(name);
  if (!entry && entry.code() != Errc::not_found) co_return entry.error();
  co_return entry.has_value();
}

Task<> set(metadata::Client& metadata, std::string_view name, bool value) {
  return metadata.put_config(std::string(name), value ? "1" : "");
}

}  // namespace

Task<bool> packs_are_kept(metadata::Client& metadata) { return is_set(metadata, kKept); }
Task<> keep_packs(metadata::Client& metadata, bool keep) { return set(metadata, kKept, keep); }
Task<bool> packs_were_skipped(metadata::Client& metadata) { return is_set(metadata, kSkipped); }
Task<> note_skipped_packs(metadata::Client& metadata, bool skipped) { return set(metadata, kSkipped, skipped); }

}  // namespace firn::objects
