#include <array>

#include "typed/table.h"

namespace firn::metadata {

extern const CommandType kConfigureVersioning, kChangeVersion, kChangeCheckedVersion;
extern const QueryType kFindVersion, kListVersions, kScanVersions;

RequestTable version_requests() {
  // Command numbers 20 to 29.
  static constexpr auto kCommands =
      std::to_array<CommandRow>({{20, &kConfigureVersioning}, {21, &kChangeVersion}, {22, &kChangeCheckedVersion}});
  static constexpr std::array kQueries{&kFindVersion, &kListVersions, &kScanVersions};
  return {kCommands, kQueries};
}

}  // namespace firn::metadata
