#include <array>

#include "typed/table.h"

namespace firn::metadata {

extern const CommandType kChangeTier, kBeginTierUpload, kChangeTierObjects, kMoveVersions, kRecallVersion,
    kRequestRestore, kFinishRestore, kEndRestores, kAdvanceRecovery, kRepointVersions;
extern const QueryType kListTiers, kListTierWork, kListTierReferences, kFilterTierObjects, kFindTierCopies;

namespace {

constexpr auto kTierCommands = std::to_array<CommandRow>({
    {50, &kChangeTier},
    {51, &kBeginTierUpload},
    {52, &kChangeTierObjects},
    {53, &kMoveVersions},
    {54, &kRecallVersion},
    {55, &kRequestRestore},
    {56, &kFinishRestore},
    {57, &kEndRestores},
    {58, &kAdvanceRecovery},
    {59, &kRepointVersions},
});

constexpr std::array kTierQueries{&kListTiers, &kListTierWork, &kListTierReferences, &kFilterTierObjects,
                                  &kFindTierCopies};

}  // namespace

RequestTable tier_requests() { return {kTierCommands, kTierQueries}; }

}  // namespace firn::metadata
