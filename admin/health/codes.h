#pragma once

#include <string_view>

namespace firn::server::health {

inline constexpr std::string_view kCritical = "critical";  ///< Requests fail or data is lost now.
inline constexpr std::string_view kWarning = "warning";

struct CodeRow {
  std::string_view name;
  std::string_view severity;
  std::string_view remedy;  ///< "{0}" stands for the subject. A consequence gets the remedy of its cause: causes.h.
};

/// Names are released and never change. docs/operations/health.md has a section for each. Within one severity, the
/// health list has this order.
inline constexpr CodeRow kCodes[]{
    {"metadata_no_leader", kCritical,
     "Bring back a majority of the voting nodes. If they are lost for good, run 'firn recover'."},
    {"objects_unreadable", kCritical, "'firn verify' lists the objects. Upload them again, or delete them."},
    {"writes_rejected", kCritical, "Bring back or replace the drives that are out."},
    {"metadata_full", kCritical, "Delete objects, or free space on the drives' file systems."},
    {"drive_full", kCritical, "Add space, or delete objects at the site that writes them."},
    {"key_unusable", kCritical, "Configure the key on every node. If it is lost, run 'firn kms dismiss'."},
    {"tier_unavailable", kCritical, "Bring the tier's store back. 'firn tier check {0}' tests it."},
    {"tier_damaged", kCritical, "Put the object back in the tier's store, or delete the versions that need it."},
    {"node_stale", kWarning,
     "Run 'firn recover', and accept its plan. It replaces the metadata of node {0}, and keeps its shards."},
    {"node_unreachable", kWarning,
     "Start or restart node {0}, or repair its network. If it will not return, run 'firn drain-node {0}'."},
    {"drive_out", kWarning, "Bring drive {0} back, or run 'firn replace-drive {0} DIRECTORY' on its node."},
    {"drive_slow", kWarning, "Check the disk and the kernel log. If it keeps stalling, run 'firn drain-drive {0}'."},
    {"drive_nearly_full", kWarning, "Delete objects, or add space."},
    {"drives_filling", kWarning, "'firn usage' shows what the buckets hold. Set a retention for it, or add space."},
    {"quota_full", kWarning, "Run 'firn quota set {0} SIZE', or free space. 'firn usage {0}' shows what uses it."},
    {"quota_nearly_full", kWarning,
     "Run 'firn quota set {0} SIZE', or free space. 'firn usage {0}' shows what uses it."},
    {"objects_degraded", kWarning, "Wait for the repair. 'firn status' shows its progress."},
    {"placement_at_risk", kWarning, "Wait for the rebalance. If it is idle, add drives."},
    {"metadata_degraded", kWarning, "Wait for the copy. If this lasts, the node's log has the cause."},
    {"metadata_misplaced", kWarning, "Wait for the move. If this lasts, the node's log has the cause."},
    {"metadata_less_redundant", kWarning,
     "Grow to five nodes with at least two drives each, or choose less parity with 'firn erasure plan'."},
    {"reconciliation_pending", kWarning, "Bring back all drives and nodes, or replace those that will not return."},
    {"recovery_unfinished", kWarning, "Check the recovered data, then run 'firn recover --finish'."},
    {"repair_failing", kWarning, "Read the cause in the server log, and run 'firn verify'."},
    {"rollout_held", kWarning,
     "The node turns ready by itself when the cause has ended. Stop no other node until then."},
    {"stop_waiting", kWarning, "Remove the cause. The node stops anyway when its --stop-wait has passed."},
    {"root_credential_well_known", kWarning, "Start the server with another FIRN_ROOT_USER and FIRN_ROOT_PASSWORD."},
    {"cluster_key_accepted", kWarning, "Finish the rollout of the new key. Then remove FIRN_ACCEPTED_CLUSTER_KEY."},
    {"clock_skew", kWarning, "Synchronise the clock of node {0}."},
    {"site_unreachable", kWarning, "Bring the site back. If it is lost, fail over if it is a writer, or remove it."},
    {"replica_stopped", kWarning, "Remove the cause that 'firn site status' shows."},
    {"versions_missing", kWarning, "'firn site verify' names them. Write them again, then run 'firn site resume'."},
    {"replica_lagging", kWarning, "Check the network and the bandwidth limit of the site."},
    {"deletion_paused", kWarning, "Review 'firn deletion resume --dry-run', then run 'firn deletion resume'."},
    {"clock_set_back", kWarning, "Correct the clock if it is behind. If it is right, run 'firn deletion resume'."},
    {"tier_needs_recovery", kWarning, "Stop every copy of this store, then run 'firn tier recover {0}'."},
    {"backup_failed", kWarning, "Check the space and the credentials of --backup-target."},
    {"backup_overdue", kWarning, "Read the state of the job metadata-backup in 'firn jobs'."},
    {"backup_not_whole", kWarning, "Free or add space. The entry ends with the next backup."},
    {"bucket_backup_failing", kWarning, "Remove the cause. Firn retries by itself, and 'firn backup list' shows it."},
    {"bucket_backup_lagging", kWarning, "Check the network and the backup's --bandwidth."},
    {"bucket_backup_incomplete", kWarning,
     "'firn backup verify {0}' lists the objects. Remove the cause, or move them to another bucket."},
    {"bucket_backup_expiry", kWarning,
     "Give the target one lifecycle rule that expires noncurrent versions after --keep. Then repeat 'firn backup "
     "add'."},
    {"replication_target_failing", kWarning, "Remove the cause that 'firn replication-target list' shows."},
    {"event_target_failing", kWarning, "Bring the target back. 'firn event-target check {0}' tests it."},
    {"table_metadata_growing", kWarning, "Run 'firn table policy TABLE --managed', which keeps 1,000 snapshots."},
    {"table_history_held", kWarning,
     "Publish or remove the branch. For a writer, turn compaction on, or lower firn.expire.max-writer-age-ms."},
    {"table_metadata_files_kept", kWarning,
     "Run 'firn table policy TABLE --managed', or set an earlier release's expiry policy again. To keep all snapshots, "
     "set the property firn.expire.metadata-files to true."},
    {"table_history_large", kWarning,
     "Run 'firn table policy TABLE --managed', or keep the history with '--expire off'."},
    {"table_versions_kept", kWarning,
     "Run 'firn table policy {0} --delete-versions on' (from feature level 5), or add a lifecycle rule that expires "
     "noncurrent versions. Only a rule removes those whose trash is already emptied."},
    {"table_maintenance_failing", kWarning, "Remove the cause that 'firn table history' shows for the table."},
    {"table_compaction_held", kWarning,
     "End the holds that 'firn table show' lists. If one is a branch, publish or drop the branch. Otherwise you can "
     "also run 'firn table compact' between two statements."},
    {"table_backlog_growing", kWarning,
     "End the holds that 'firn table show' lists. If there are none, raise --table-cpu or add nodes."},
    {"table_times_ahead", kWarning,
     "Correct the clock if it is behind. If it is right, run 'firn table repair-times WAREHOUSE'."},
    {"catalog_failing", kWarning,
     "Bring the catalog back, or give new credentials with 'firn catalog add {0} --replace'."},
    {"lifecycle_breaks_table", kWarning,
     "For Delta and Hudi tables, run 'firn bucket set {0} --delta protect'. Otherwise narrow or remove the rule. 'firn "
     "lifecycle check {0}' lists the tables."},
    {"system_table_stalled", kWarning, "Remove the cause. Rows wait for the table as long as there is room for them."},
    {"journal_incomplete", kWarning, "The server log has the cause. The changes cannot be recovered."},
    {"ldap_user_unchecked", kWarning, "Remove the cause that 'firn jobs' shows for ldap-sync, or disable the user."},
    {"ldap_removals_paused", kWarning,
     "Correct the LDAP settings. If the users have left, run 'firn ldap confirm-removals'."},
    {"ldap_state_unreadable", kWarning, "Let the search account read userAccountControl and accountExpires."},
    {"ldap_group_absent", kWarning, "Restore the group, correct the group filter, or run 'firn group remove' for it."},
    {"ldap_group_incomplete", kWarning, "Review its policies, then run 'firn ldap add-group DN --primary-members'."},
    {"invariant_violated", kWarning,
     "Report this bug with 'firn support-bundle'. The entry ends when the node restarts."},
    {"job_failing", kWarning, "Resolve the other problems first. If this one stays, read the server log."},
    {"check_failed", kWarning, "Resolve the other problems first. If this one stays, read the server log."},
};

/// A row of the table. An unknown name does not compile.
class Code {
 public:
  consteval Code(const char* name) {  // NOLINT(google-explicit-constructor)
    while (row_->name != name) ++row_;
  }
  const CodeRow& row() const { return *row_; }

 private:
  const CodeRow* row_ = kCodes;
};

}  // namespace firn::server::health
