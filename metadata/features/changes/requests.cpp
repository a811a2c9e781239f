#include <array>

#include "typed/table.h"

namespace firn::metadata {

extern const CommandType kChangeConsumers, kAdvanceConsumer, kTrimChanges;
extern const QueryType kReadChanges, kListConsumers, kScanBucket, kFindHeldBytes, kListChangeLogs;

RequestTable change_requests() {
  // Command numbers 30 to 39.
  static constexpr auto kCommands = std::to_array<CommandRow>({
      {30, &kChangeConsumers},
      {31, &kAdvanceConsumer},
      {32, &kTrimChanges},
  });
  static constexpr std::array kQueries{&kReadChanges, &kListConsumers, &kScanBucket, &kFindHeldBytes, &kListChangeLogs};
  return {kCommands, kQueries};
}

}  // namespace firn::metadata
