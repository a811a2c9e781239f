#include <array>

#include "typed/table.h"

namespace firn::metadata {

extern const CommandType kReplayChanges, kSyncSettings, kSyncVersion, kFinishSync, kStagePiece, kDropTransfers;
extern const QueryType kListPieces, kListHoles, kReadCommands, kFindReplacedBytes, kLocatePosition;

RequestTable replay_requests() {
  // Command numbers 70 to 79.
  static constexpr auto kCommands = std::to_array<CommandRow>({
      {70, &kReplayChanges},
      {71, &kSyncSettings},
      {72, &kSyncVersion},
      {73, &kFinishSync},
      {74, &kStagePiece},
      {75, &kDropTransfers},
  });
  static constexpr std::array kQueries{&kListPieces, &kListHoles, &kReadCommands, &kFindReplacedBytes,
                                       &kLocatePosition};
  return {kCommands, kQueries};
}

}  // namespace firn::metadata
