#include <array>

#include "typed/table.h"

namespace firn::metadata {

extern const CommandType kBindWriter, kCreateReplica, kBeginTerm, kChangeBinding, kReserveBucketId, kCreateShadow,
    kSwapShadow, kRetireBucket, kNameBucket, kAdvanceRetirement;
extern const QueryType kGetBinding, kListBindings, kScanSettings, kListRetirements, kListLostChanges;

RequestTable site_requests() {
  // Command numbers 60 to 69.
  static constexpr auto kCommands = std::to_array<CommandRow>({
      {60, &kBindWriter},
      {61, &kCreateReplica},
      {62, &kBeginTerm},
      {63, &kChangeBinding},
      {64, &kReserveBucketId},
      {65, &kCreateShadow},
      {66, &kSwapShadow},
      {67, &kRetireBucket},
      {68, &kNameBucket},
      {69, &kAdvanceRetirement},
  });
  static constexpr std::array kQueries{&kGetBinding, &kListBindings, &kScanSettings, &kListRetirements,
                                       &kListLostChanges};
  return {kCommands, kQueries};
}

}  // namespace firn::metadata
