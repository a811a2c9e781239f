#include "command_table.h"

#include <array>

namespace firn::cli {

// Each is defined in a file under commands/.
extern const Command kStatus, kUsage, kJobs, kTop, kTrace, kCheck, kScrub, kVerify, kFsck;
extern const Command kReplaceDrive, kAddDrive, kDrainDrive, kRetireDrive, kDrainNode, kRetireNode, kRaiseLevel;
extern const Command kInit, kPrepare, kRecover, kErasurePlan, kErasureSet;
extern const Command kBackup, kListBackups, kRestore, kForceMembership, kBecomeCluster;
extern const Command kTableList, kTableShow, kTableHistory, kTableCompact, kTableExpire, kTableOrphans, kTableTrash;
extern const Command kTableTier, kTablePolicy, kTableGuard, kTableSnapshots, kTableRollback, kTableDrop,
    kTableUndoExpiry, kTableDropped, kTableUndrop, kTableForget, kTableHold, kTableRepairTimes, kTableAccess,
    kTableRetain;
extern const Command kCatalogAdd, kCatalogList, kCatalogRemove;
extern const Command kTierAdd, kTierList, kTierCheck, kTierRemove, kTierRecover;
extern const Command kLifecycleCheck, kDeletionResume;
extern const Command kEventTargetAdd, kEventTargetList, kEventTargetCheck, kEventTargetRemove;
extern const Command kSiteAdd, kSiteSet, kSiteRemove;
extern const Command kSiteStatus;
extern const Command kSiteVerify;
extern const Command kSiteSwitchover, kSitePromote, kSiteResume;
extern const Command kSiteResync, kSiteSkip, kSiteBlock;
extern const Command kReplicationTargetAdd, kReplicationTargetList, kReplicationTargetResync, kReplicationTargetRemove;
extern const Command kImport;
extern const Command kBucketBackupAdd, kBucketBackupList, kBucketBackupVerify, kBucketBackupRestore,
    kBucketBackupRemove;
extern const Command kSupportBundle, kCompletion, kManual, kHelp, kVersion;
// Each returns whole groups.
using Commands = std::span<const Command>();
Commands bucket_commands, account_commands, entity_commands, grant_commands, policy_commands, credential_commands,
    ldap_commands, quota_commands, limit_commands, kms_commands;

namespace {

constexpr Command kBucketBackup{.name = "backup", .summary = "Back up buckets to another S3 store, and restore them."};
constexpr Command kCatalog{.name = "catalog", .summary = "Connect other Iceberg REST catalogs."};
constexpr Command kErasure{.name = "erasure", .summary = "Compare and change the erasure coding of a cluster."};
constexpr Command kMetadata{.name = "metadata", .summary = "Back up, restore and recover the metadata."};
constexpr Command kTable{.name = "table", .summary = "Inspect, maintain, roll back and drop Iceberg tables."};
constexpr Command kTier{.name = "tier", .summary = "Connect the S3 stores that lifecycle rules move data to."};
constexpr Command kLifecycle{.name = "lifecycle", .summary = "Inspect lifecycle rules."};
constexpr Command kDeletion{.name = "deletion", .summary = "Resume the deletion that Firn has paused."};
constexpr Command kEventTarget{
    .name = "event-target", .summary = "Connect the webhooks, Kafka topics and Redis keys that receive bucket events."};
constexpr Command kSite{.name = "site", .summary = "Replicate buckets and tables to other Firn sites."};
constexpr Command kReplicationTarget{.name = "replication-target",
                                     .summary = "Connect the S3 stores that bucket replication rules copy to."};

// clang-format off
constexpr std::array kCommands{
    &kStatus,
    &kUsage,
    &kJobs,
    &kTop,
    &kTrace,
    &kCheck,
    &kScrub,
    &kVerify,
    &kFsck,
    &kReplaceDrive,
    &kAddDrive,
    &kDrainDrive,
    &kRetireDrive,
    &kDrainNode,
    &kRetireNode,
    &kErasure,
    &kErasurePlan,
    &kErasureSet,
    &kInit,
    &kPrepare,
    &kRaiseLevel,
    &kBucketBackup,
    &kBucketBackupAdd,
    &kBucketBackupList,
    &kBucketBackupVerify,
    &kBucketBackupRestore,
    &kBucketBackupRemove,
    &kRecover,
    &kMetadata,
    &kBackup,
    &kListBackups,
    &kRestore,
    &kForceMembership,
    &kBecomeCluster,
    &kCatalog,
    &kCatalogAdd,
    &kCatalogList,
    &kCatalogRemove,
    &kTable,
    &kTableList,
    &kTableShow,
    &kTableHistory,
    &kTableSnapshots,
    &kTableRollback,
    &kTableDrop,
    &kTableDropped,
    &kTableUndrop,
    &kTableForget,
    &kTableCompact,
    &kTableExpire,
    &kTableUndoExpiry,
    &kTableRetain,
    &kTableOrphans,
    &kTableTrash,
    &kTableTier,
    &kTablePolicy,
    &kTableHold,
    &kTableAccess,
    &kTableGuard,
    &kTableRepairTimes,
    &kTier,
    &kTierAdd,
    &kTierList,
    &kTierCheck,
    &kTierRemove,
    &kTierRecover,
    &kLifecycle,
    &kLifecycleCheck,
    &kDeletion,
    &kDeletionResume,
    &kEventTarget,
    &kEventTargetAdd,
    &kEventTargetList,
    &kEventTargetCheck,
    &kEventTargetRemove,
    &kSite,
    &kSiteAdd,
    &kSiteSet,
    &kSiteRemove,
    &kSiteStatus,
    &kSiteVerify,
    &kSiteSwitchover,
    &kSitePromote,
    &kSiteResume,
    &kSiteResync,
    &kSiteSkip,
    &kSiteBlock,
    &kReplicationTarget,
    &kReplicationTargetAdd,
    &kReplicationTargetList,
    &kReplicationTargetResync,
    &kReplicationTargetRemove,
    &kImport,
};
// clang-format on

using enum Option::Kind;

constexpr Option kGlobalOptions[]{
    {"--endpoint", text, "URL", "The server's S3 endpoint. [FIRN_ENDPOINT]"},
    {"--data", path, "DIR", "The server's data directory, as given to firnd. [FIRN_DATA]"},
    {"--drives", paths, "DIR", "The server's drives, as given to firnd. [FIRN_DRIVES]"},
    {"--metadata-drives", paths, "DIR", "The server's metadata drives, as given to firnd. [FIRN_METADATA_DRIVES]"},
    {"--config", path, "FILE", "The server's configuration file, as given to firnd."},
    {"--ca-file", existing_file, "FILE", "Trust these PEM certificates instead of the system's CAs."},
    {"--timeout", number, "SECONDS",
     "The limit for each request, not for a job. Default: 15 if the node is silent, and 600 while it is alive.", false,
     1, 86'400},
    {"--json", flag, "", "Print the result, or the error, as JSON on standard output."},
};

std::vector<const Command*> collect_commands() {
  std::vector<const Command*> all(kCommands.begin(), kCommands.end());
  for (Commands* groups : {bucket_commands, account_commands, entity_commands, grant_commands, policy_commands,
                           credential_commands, ldap_commands, quota_commands, limit_commands, kms_commands}) {
    for (const Command& command : groups()) all.push_back(&command);
  }
  all.insert(all.end(), {&kSupportBundle, &kCompletion, &kManual, &kHelp, &kVersion});
  return all;
}

}  // namespace

std::span<const Command* const> all_commands() {
  static const std::vector<const Command*> all = collect_commands();
  return all;
}

std::vector<const Command*> commands_in(std::string_view group) {
  std::vector<const Command*> members;
  for (const Command* command : all_commands()) {
    if (command->parent() == group) members.push_back(command);
  }
  return members;
}

std::vector<CommandTopic> command_topics() {
  return {
      {"Health", {"status", "usage", "jobs", "top", "trace", "support-bundle"}},
      {"Buckets", {"bucket", "quota", "limit", "lifecycle", "tier", "event-target", "kms"}},
      {"Tables", {"table", "catalog"}},
      {"Users and access", {"user", "grant", "revoke", "grants", "key", "group", "role", "policy", "account"}},
      {"Identity providers", {"oidc", "ldap"}},
      {"Replication and migration", {"site", "replication-target", "import", "iam"}},
      {"Drives and nodes",
       {"add-drive", "replace-drive", "drain-drive", "retire-drive", "drain-node", "retire-node", "erasure", "init",
        "prepare", "raise-level"}},
      {"Checks and recovery", {"check", "scrub", "verify", "fsck", "backup", "recover", "metadata", "deletion"}},
      {"Help", {"help", "version", "manual", "completion"}},
  };
}

std::span<const Option> global_options() { return kGlobalOptions; }

}  // namespace firn::cli
