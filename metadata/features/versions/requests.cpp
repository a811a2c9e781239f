#include <array>

#include "typed/table.h"

namespace firn::metadata {

extern const CommandType kConfigureVersioning, kChangeVersion, kChangeCheckedVersion, kComposeObject;
extern const QueryType kFindVersion, kListVersions, kScanVersions, kGetCountedUsage, kListBucketsWithSetting,
    kFindSparedFolders;

RequestTable version_requests() {
  // Command numbers 20 to 29.
  static constexpr auto kCommands = std::to_array<CommandRow>(
      {{20, &kConfigureVersioning}, {21, &kChangeVersion}, {22, &kChangeCheckedVersion}, {23, &kComposeObject}});
  static constexpr std::array kQueries{&kFindVersion,     &kListVersions,           &kScanVersions,
                                       &kGetCountedUsage, &kListBucketsWithSetting, &kFindSparedFolders};
  return {kCommands, kQueries};
}

}  // namespace firn::metadata
