#include "route_table.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include "firn/node/background_jobs.h"
#include "firn/node/node.h"
#include "firn/policy/scoped_actions.h"
#include "identity_request.h"
#include "status/status.h"

namespace firn::server {

// The handlers, each defined in a file under routes/. A handler takes any of the parts that `call` lists, in any order.
using JsonTask = Task<boost::json::object>;
JsonTask get_status(Node&, health::Monitor&, backup::Service&, bucket_backup::Backups&, const replication::Services&);
JsonTask get_traffic(const RouteRequest&, const TrafficHistory&, Cluster*);
JsonTask poll_requests(const RouteRequest&, Cluster*);
JsonTask get_top(const RouteRequest&, Cluster*);
JsonTask get_diagnostics(const config::Config&);
JsonTask get_usage(const RouteRequest&, objects::Store&, iceberg::TableCommands&, identity::Directory&);
JsonTask list_background_jobs(const jobs::Runner&, Cluster*);
JsonTask get_job_run(const RouteRequest&, OnDemandJobs&);
JsonTask start_scrub(const RouteRequest&, OnDemandJobs&, const NodeServices&, objects::Repair&);
JsonTask start_verify(OnDemandJobs&, const NodeServices&, objects::Repair&);
JsonTask start_fsck(OnDemandJobs&, const NodeServices&, objects::Repair&);
JsonTask start_backup(const RouteRequest&, OnDemandJobs&, metadata::Node&);
JsonTask list_backups(backup::Service&);
JsonTask export_backup(const RouteRequest&, OnDemandJobs&, backup::Service&);
JsonTask prepare_backup_download(OnDemandJobs&, backup::Service&);
JsonTask download_backup(const RouteRequest&, backup::Service&);
JsonTask list_tables(const RouteRequest&, iceberg::TableCommands&);
JsonTask show_table(const RouteRequest&, iceberg::TableCommands&);
JsonTask get_table_history(const RouteRequest&, iceberg::TableCommands&);
JsonTask get_table_trash(const RouteRequest&, iceberg::TableCommands&);
JsonTask get_table_contents(const RouteRequest&, iceberg::TableCommands&);
JsonTask get_table_policy(const RouteRequest&, iceberg::TableCommands&);
JsonTask set_table_policy(const RouteRequest&, iceberg::TableCommands&);
JsonTask request_table_job(const RouteRequest&, iceberg::TableCommands&);
JsonTask get_table_request(const RouteRequest&, iceberg::TableCommands&);
JsonTask set_table_guard(const RouteRequest&, iceberg::TableCommands&);
JsonTask hold_table(const RouteRequest&, iceberg::TableCommands&);
JsonTask repair_table_times(const RouteRequest&, iceberg::TableCommands&);
JsonTask list_dropped_tables(const RouteRequest&, iceberg::TableCommands&);
JsonTask undrop_table(const RouteRequest&, iceberg::TableCommands&);
JsonTask forget_table(const RouteRequest&, iceberg::TableCommands&);
JsonTask list_catalogs(iceberg::RemoteCatalogs&, metadata::Client&);
JsonTask add_catalog(const RouteRequest&, iceberg::RemoteCatalogs&);
JsonTask remove_catalog(const RouteRequest&, iceberg::RemoteCatalogs&);
JsonTask list_tiers(tiers::RemoteTiers&, tiers::Mover&, health::Monitor&);
JsonTask add_tier(const RouteRequest&, tiers::RemoteTiers&, tiers::Mover&);
JsonTask remove_tier(const RouteRequest&, tiers::RemoteTiers&, tiers::Mover&, metadata::Client&);
JsonTask check_tier(const RouteRequest&, tiers::RemoteTiers&);
JsonTask start_tier_recovery(const RouteRequest&, tiers::Mover&);
JsonTask get_tier_recovery(const RouteRequest&, tiers::Mover&);
JsonTask check_lifecycle(const RouteRequest&, lifecycle::Engine&);
JsonTask get_deletion(DeletionWatch&, metadata::Client&, const config::Config&, iceberg::TableCommands&);
JsonTask resume_deletion(DeletionWatch&, const replication::Services&, iceberg::TableCommands&, Cluster*);
JsonTask list_event_targets(events::Notifier&);
JsonTask add_event_target(const RouteRequest&, events::Notifier&);
JsonTask remove_event_target(const RouteRequest&, events::Notifier&);
JsonTask check_event_target(const RouteRequest&, events::Notifier&);
JsonTask get_site_status(const RouteRequest&, const replication::Services&);
JsonTask add_site(const RouteRequest&, const replication::Services&);
JsonTask change_site(const RouteRequest&, const replication::Services&);
JsonTask remove_site(const RouteRequest&, const replication::Services&);
JsonTask join_sites(const RouteRequest&, const replication::Services&);
JsonTask switch_over(const RouteRequest&, const replication::Services&);
JsonTask promote_site(const RouteRequest&, const replication::Services&);
JsonTask resume_site_maintenance(const RouteRequest&, const replication::Services&);
JsonTask resync_site(const RouteRequest&, const replication::Services&);
JsonTask skip_site_version(const RouteRequest&, const replication::Services&);
JsonTask block_site_key(const RouteRequest&, const replication::Services&);
JsonTask verify_site(const RouteRequest&, const replication::Services&);
JsonTask list_replication_targets(const RouteRequest&, push::Pusher&);
JsonTask add_replication_target(const RouteRequest&, push::Pusher&);
JsonTask remove_replication_target(const RouteRequest&, push::Pusher&);
JsonTask resync_replication_target(const RouteRequest&, push::Pusher&);
JsonTask get_import(const RouteRequest&, importing::Importer&);
JsonTask start_import(const RouteRequest&, importing::Importer&);
JsonTask cancel_import(const RouteRequest&, importing::Importer&);
JsonTask list_bucket_backups(bucket_backup::Backups&);
JsonTask add_bucket_backup(const RouteRequest&, bucket_backup::Backups&);
JsonTask remove_bucket_backup(const RouteRequest&, bucket_backup::Backups&);
JsonTask list_backup_points(const RouteRequest&, bucket_backup::Backups&);
JsonTask verify_bucket_backup(const RouteRequest&, bucket_backup::Backups&, bucket_backup::Runs&);
JsonTask restore_bucket_backup(const RouteRequest&, bucket_backup::Backups&, bucket_backup::Runs&);
JsonTask get_backup_run(bucket_backup::Runs&);
JsonTask cancel_backup_run(bucket_backup::Runs&);
JsonTask remove_account(const RouteRequest&, identity::Directory&, objects::Store&);
JsonTask explain_policy(const RouteRequest&, identity::Directory&, objects::Store&);
JsonTask import_identities(const RouteRequest&, identity::Directory&, Runtime&, ldap::Server*);
JsonTask check_ldap_user(const RouteRequest&, identity::Directory&, ldap::Server*);
JsonTask confirm_ldap_removals(const RouteRequest&, Node&, ldap::Server*);
JsonTask add_ldap_user(const RouteRequest&, identity::Directory&, ldap::Server*);
JsonTask add_ldap_group(const RouteRequest&, identity::Directory&, ldap::Server*);
JsonTask set_bucket_dialect(const RouteRequest&, objects::Store&);
JsonTask set_delta_protection(const RouteRequest&, objects::Store&);
JsonTask get_quota(const RouteRequest&, objects::Store&);
JsonTask change_quota(const RouteRequest&, objects::Store&);
JsonTask list_limits(identity::Directory&, objects::Store&);
JsonTask change_bucket_limit(const RouteRequest&, objects::Store&);
JsonTask change_entity_limit(const RouteRequest&, identity::Directory&, metadata::Client&);
JsonTask get_kms_status(kms::Keys*);
JsonTask dismiss_kms_keys(kms::Keys*);
JsonTask rotate_kms_keys(const RouteRequest&, kms::Keys*);
IdentityRead list_accounts, show_account, list_providers, show_provider, list_entities, show_entity;
IdentityRead list_policies, show_policy, list_keys, show_key;
IdentityEdit add_account, add_provider, remove_provider, add_entity, change_entity, end_sessions, remove_entity;
IdentityEdit add_policy, remove_policy, add_key, change_key, remove_key, end_provider_sessions;
JsonTask grant_access(const RouteRequest&, identity::Directory&, objects::Store&);
JsonTask revoke_access(const RouteRequest&, identity::Directory&, objects::Store&);
JsonTask review_table_access(const RouteRequest&, identity::Directory&, objects::Store&);
JsonTask list_grants(const RouteRequest&, identity::Directory&);
Task<> add_drive(const RouteRequest&, DriveChanges&);
Task<> replace_drive(const RouteRequest&, DriveChanges&);
Task<> drain_drive(const RouteRequest&, Controller*);
JsonTask check_stop(const RouteRequest&, const NodeServices&);
JsonTask init_cluster(Cluster*);
JsonTask survey_recovery(Node&);
JsonTask begin_recovery(const RouteRequest&, Node&);
JsonTask finish_recovery(const RouteRequest&, Node&, health::Monitor&);
JsonTask declare_pool(const RouteRequest&, const NodeServices&);
Task<> retire_drive(const RouteRequest&, Controller*);
Task<> drain_node(const RouteRequest&, Controller*);
Task<> retire_node(const RouteRequest&, Controller*, iceberg::SystemTables*);
JsonTask plan_erasure(const RouteRequest&, const NodeServices&);
JsonTask set_erasure(const RouteRequest&, const NodeServices&);
Task<> raise_level(metadata::Node&, Cluster*);

namespace {

/// Passes each parameter the part of its type. The cluster's parts are null on a standalone server.
template <class Returned, class... Parameters>
Returned call(Returned (*handler)(Parameters...), const RouteContext& context) {
  Node& node = context.node;
  const NodeServices& services = node.services();
  const MountedServices& mounted = context.mounted;
  const std::tuple<const RouteRequest&, DeletionWatch&, OnDemandJobs&, Node&, const NodeServices&, metadata::Client&,
                   metadata::Node&, objects::Store&, objects::Repair&, const jobs::Runner&, DriveChanges&, Controller*,
                   Cluster*, iceberg::RemoteCatalogs&, iceberg::TableCommands&, tiers::RemoteTiers&, tiers::Mover&,
                   lifecycle::Engine&, events::Notifier&, const replication::Services&, push::Pusher&,
                   importing::Importer&, identity::Directory&, kms::Keys*, Runtime&, const TrafficHistory&,
                   const config::Config&, health::Monitor&, backup::Service&, ldap::Server*, iceberg::SystemTables*,
                   bucket_backup::Backups&, bucket_backup::Runs&>
      parts(context.request, mounted.deletion, context.jobs, node, services, services.metadata, services.metadata_node,
            node.store(), node.jobs().repair(), node.jobs().runner(), node.drive_changes(), node.controller(),
            node.cluster(), mounted.catalogs, mounted.tables, mounted.tiers, mounted.mover, mounted.lifecycle,
            mounted.notifier, mounted.sites, mounted.pusher, mounted.importer, *mounted.directory, mounted.keys,
            node.runtime(), *mounted.traffic, *mounted.config, *mounted.health, *mounted.backups, mounted.ldap,
            mounted.system_tables, *mounted.bucket_backups, *mounted.backup_runs);
  return handler(std::get<Parameters>(parts)...);
}

/// Responds with the handler's result.
template <auto handler>
JsonTask respond(const RouteContext& context) {
  return call(handler, context);
}

/// Responds with the node's status after the handler has succeeded.
template <auto handler>
JsonTask then_status(const RouteContext& context) {
  CO_TRY(co_await call(handler, context));
  co_return co_await node_status(context.node, *context.mounted.health);
}

template <IdentityRead* handler>
JsonTask reads(const RouteContext& context) {
  return read_identities(context.request, *context.mounted.directory, handler);
}

template <IdentityEdit* handler>
JsonTask edits(const RouteContext& context) {
  return edit_identities(context.request, *context.mounted.directory, handler);
}

using On = RouteResource;
constexpr unsigned kAccepted = 202;

constexpr Route kRoutes[]{
    {"GET", "status", "firn:GetStatus", respond<get_status>},
    {"GET", "traffic", "firn:GetTraffic", respond<get_traffic>},
    {"GET", "top", "firn:GetLoad", respond<get_top>},
    {"GET", "trace", "firn:TraceRequests", respond<poll_requests>},
    {"GET", "diagnostics", "firn:GetDiagnostics", respond<get_diagnostics>},
    {"GET", "usage", "firn:GetUsage", respond<get_usage>, On::handler},
    {"GET", "jobs", "firn:ListJobs", respond<list_background_jobs>},
    {"GET", "jobs/{name}", "firn:GetJob", respond<get_job_run>},
    {"POST", "jobs/scrub", "firn:Scrub", respond<start_scrub>, On::server, kAccepted},
    {"POST", "jobs/verify", "firn:Verify", respond<start_verify>, On::server, kAccepted},
    {"POST", "jobs/fsck", "firn:Fsck", respond<start_fsck>, On::server, kAccepted},
    {"POST", "jobs/backup", "firn:BackupMetadata", respond<start_backup>, On::server, kAccepted},
    {"GET", "backups", "firn:ListBackups", respond<list_backups>},
    {"POST", "backups", "firn:ExportBackup", respond<export_backup>, On::server, kAccepted},
    {"POST", "backups/downloads", "firn:PrepareBackupDownload", respond<prepare_backup_download>, On::server,
     kAccepted},
    {"GET", "backups/downloads/{name}", "firn:DownloadBackup", respond<download_backup>},
    {"POST", "drives", "firn:AddDrive", then_status<add_drive>},
    {"POST", "drives/{name}/take", "firn:ReplaceDrive", then_status<replace_drive>},  // 400 for an invalid number.
    {"POST", "drives/{id}/drain", "firn:DrainDrive", then_status<drain_drive>},
    {"POST", "drives/{id}/retire", "firn:RetireDrive", then_status<retire_drive>},
    {"GET", "nodes/{id}/may-stop", "firn:CheckNodeStop", respond<check_stop>},
    {"POST", "nodes/{id}/drain", "firn:DrainNode", then_status<drain_node>},
    {"POST", "nodes/{id}/retire", "firn:RetireNode", then_status<retire_node>},
    {"POST", "init", "firn:InitCluster", respond<init_cluster>},
    {"POST", "pools", "firn:DeclarePool", respond<declare_pool>},
    {"GET", "recovery", "firn:GetRecovery", respond<survey_recovery>},
    {"POST", "recovery", "firn:BeginRecovery", respond<begin_recovery>},
    {"DELETE", "recovery", "firn:FinishRecovery", respond<finish_recovery>},
    {"POST", "level", "firn:RaiseLevel", then_status<raise_level>},
    {"GET", "erasure", "firn:PlanErasure", respond<plan_erasure>},
    {"POST", "erasure", "firn:SetErasure", respond<set_erasure>},
    {"GET", "catalogs", "firn:ListCatalogs", respond<list_catalogs>},
    {"PUT", "catalogs/{name}", "firn:AddCatalog", respond<add_catalog>},
    {"DELETE", "catalogs/{name}", "firn:RemoveCatalog", respond<remove_catalog>},
    {"GET", "tables", "firn:ListTables", respond<list_tables>, On::handler},
    {"GET", "tables/show", "firn:GetTable", respond<show_table>, On::table},
    {"GET", "tables/history", "firn:GetTableHistory", respond<get_table_history>, On::table},
    {"GET", "tables/trash", "firn:GetTableTrash", respond<get_table_trash>, On::table},
    {"GET", "tables/contents", "firn:GetTableContents", respond<get_table_contents>, On::table},
    {"GET", "tables/policy", "firn:GetTablePolicy", respond<get_table_policy>, On::target},
    {"POST", "tables/policy", "firn:SetTablePolicy", respond<set_table_policy>, On::target},
    {"GET", "tables/requests/{name}", "firn:GetTableRequest", respond<get_table_request>, On::handler},
    {"POST", "tables/compact", "firn:CompactTable", respond<request_table_job>, On::table, kAccepted},
    {"POST", "tables/expire", "firn:ExpireTableSnapshots", respond<request_table_job>, On::table, kAccepted},
    {"POST", "tables/orphans", "firn:RemoveTableOrphans", respond<request_table_job>, On::table, kAccepted},
    {"POST", "tables/tier", "firn:TierTable", respond<request_table_job>, On::table, kAccepted},
    {"POST", "tables/retain", "firn:RetainTableRows", respond<request_table_job>, On::table, kAccepted},
    {"POST", "tables/empty-trash", "firn:EmptyTableTrash", respond<request_table_job>, On::table, kAccepted},
    {"POST", "tables/restore-trash", "firn:RestoreTableTrash", respond<request_table_job>, On::table, kAccepted},
    {"POST", "tables/undo-expiry", "firn:UndoTableExpiry", respond<request_table_job>, On::table, kAccepted},
    {"POST", "tables/guard", "firn:SetTableGuard", respond<set_table_guard>, On::table},
    {"POST", "tables/hold", "firn:HoldTable", respond<hold_table>, On::table},
    {"POST", "tables/repair-times", "firn:RepairTableTimes", respond<repair_table_times>, On::target},
    {"GET", "tables/dropped", "firn:ListDroppedTables", respond<list_dropped_tables>, On::handler},
    {"POST", "tables/undrop", "firn:UndropTable", respond<undrop_table>, On::table},
    {"POST", "tables/forget", "firn:ForgetTable", respond<forget_table>, On::table},
    {"GET", "tiers", "firn:ListTiers", respond<list_tiers>},
    {"PUT", "tiers/{name}", "firn:AddTier", respond<add_tier>},
    {"DELETE", "tiers/{name}", "firn:RemoveTier", respond<remove_tier>},
    {"POST", "tiers/{name}/check", "firn:CheckTier", respond<check_tier>},
    {"POST", "tiers/{name}/recovery", "firn:RecoverTier", respond<start_tier_recovery>, On::server, kAccepted},
    {"GET", "tiers/{name}/recovery", "firn:GetTierRecovery", respond<get_tier_recovery>},
    {"GET", "lifecycle/{name}", "firn:CheckLifecycle", respond<check_lifecycle>, On::bucket},
    {"GET", "deletion", "firn:GetDeletionPause", respond<get_deletion>},
    {"POST", "deletion/resume", "firn:ResumeDeletion", respond<resume_deletion>},
    {"GET", "event-targets", "firn:ListEventTargets", respond<list_event_targets>},
    {"PUT", "event-targets/{name}", "firn:AddEventTarget", respond<add_event_target>},
    {"DELETE", "event-targets/{name}", "firn:RemoveEventTarget", respond<remove_event_target>},
    {"POST", "event-targets/{name}/check", "firn:CheckEventTarget", respond<check_event_target>},
    {"GET", "sites", "firn:GetSiteStatus", respond<get_site_status>},
    {"PUT", "sites/{name}", "firn:AddSite", respond<add_site>},
    {"POST", "sites/{name}", "firn:ChangeSite", respond<change_site>},
    {"DELETE", "sites/{name}", "firn:RemoveSite", respond<remove_site>},
    {"POST", "site/join", "firn:JoinSites", respond<join_sites>},
    {"POST", "site/switchover", "firn:SwitchOverSite", respond<switch_over>},
    {"POST", "site/promote", "firn:PromoteSite", respond<promote_site>},
    {"POST", "site/resume", "firn:ResumeSiteMaintenance", respond<resume_site_maintenance>},
    {"POST", "site/resync", "firn:ResyncSite", respond<resync_site>},
    {"POST", "site/skip", "firn:SkipSiteVersion", respond<skip_site_version>},
    {"POST", "site/block", "firn:BlockSiteKey", respond<block_site_key>},
    {"POST", "site/verify", "firn:VerifySite", respond<verify_site>},
    {"GET", "replication-targets", "firn:ListReplicationTargets", respond<list_replication_targets>},
    {"PUT", "replication-targets/{name}", "firn:AddReplicationTarget", respond<add_replication_target>},
    {"DELETE", "replication-targets/{name}", "firn:RemoveReplicationTarget", respond<remove_replication_target>},
    {"POST", "replication-targets/{name}/resync", "firn:ResyncReplicationTarget", respond<resync_replication_target>},
    {"GET", "imports", "firn:GetImport", respond<get_import>},
    {"POST", "imports", "firn:StartImport", respond<start_import>},
    {"DELETE", "imports", "firn:CancelImport", respond<cancel_import>},
    {"GET", "bucket-backups", "firn:ListBucketBackups", respond<list_bucket_backups>},
    {"PUT", "bucket-backups/{name}", "firn:AddBucketBackup", respond<add_bucket_backup>},
    {"DELETE", "bucket-backups/{name}", "firn:RemoveBucketBackup", respond<remove_bucket_backup>},
    {"POST", "bucket-backups/{name}/points", "firn:InspectBucketBackup", respond<list_backup_points>},
    {"POST", "bucket-backups/{name}/verify", "firn:VerifyBucketBackup", respond<verify_bucket_backup>},
    {"POST", "bucket-backups/{name}/restore", "firn:RestoreBucketBackup", respond<restore_bucket_backup>},
    {"GET", "backup-run", "firn:GetBackupRun", respond<get_backup_run>},
    {"DELETE", "backup-run", "firn:CancelBackupRun", respond<cancel_backup_run>},
    {"GET", "accounts", "firn:ListAccounts", reads<list_accounts>},
    {"GET", "accounts/{name}", "firn:GetAccount", reads<show_account>},
    {"PUT", "accounts/{name}", "firn:AddAccount", edits<add_account>},
    {"DELETE", "accounts/{name}", "firn:RemoveAccount", respond<remove_account>},
    {"GET", "users", "firn:ListUsers", reads<list_entities>},
    {"GET", "users/{name}", "firn:GetUser", reads<show_entity>},
    {"PUT", "users/{name}", "firn:AddUser", edits<add_entity>},
    {"POST", "users/{name}", "firn:ChangeUser", edits<change_entity>},
    {"DELETE", "users/{name}", "firn:RemoveUser", edits<remove_entity>},
    {"DELETE", "users/{name}/sessions", "firn:EndUserSessions", edits<end_sessions>},
    {"GET", "groups", "firn:ListGroups", reads<list_entities>},
    {"GET", "groups/{name}", "firn:GetGroup", reads<show_entity>},
    {"PUT", "groups/{name}", "firn:AddGroup", edits<add_entity>},
    {"POST", "groups/{name}", "firn:ChangeGroup", edits<change_entity>},
    {"DELETE", "groups/{name}", "firn:RemoveGroup", edits<remove_entity>},
    {"GET", "roles", "firn:ListRoles", reads<list_entities>},
    {"GET", "roles/{name}", "firn:GetRole", reads<show_entity>},
    {"PUT", "roles/{name}", "firn:AddRole", edits<add_entity>},
    {"POST", "roles/{name}", "firn:ChangeRole", edits<change_entity>},
    {"DELETE", "roles/{name}", "firn:RemoveRole", edits<remove_entity>},
    {"DELETE", "roles/{name}/sessions", "firn:EndRoleSessions", edits<end_sessions>},
    {"GET", "policies", "firn:ListPolicies", reads<list_policies>},
    {"GET", "policies/{name}", "firn:GetPolicy", reads<show_policy>},
    {"PUT", "policies/{name}", "firn:AddPolicy", edits<add_policy>},
    {"DELETE", "policies/{name}", "firn:RemovePolicy", edits<remove_policy>},
    {"POST", "grants", "firn:GrantAccess", respond<grant_access>, On::handler},
    {"POST", "grants/revoke", "firn:RevokeAccess", respond<revoke_access>, On::handler},
    {"GET", "grants", "firn:ReviewAccess", respond<list_grants>, On::handler},
    {"GET", "tables/access", "firn:ReviewAccess", respond<review_table_access>, On::table},
    {"POST", "policy/explain", "firn:ExplainPolicy", respond<explain_policy>},
    {"GET", "keys", "firn:ListKeys", reads<list_keys>},
    {"GET", "keys/{name}", "firn:GetKey", reads<show_key>},
    {"POST", "keys", "firn:AddKey", edits<add_key>},
    {"POST", "keys/{name}", "firn:ChangeKey", edits<change_key>},
    {"DELETE", "keys/{name}", "firn:RemoveKey", edits<remove_key>},
    {"GET", "oidc", "firn:ListOidcProviders", reads<list_providers>},
    {"GET", "oidc/show", "firn:GetOidcProvider", reads<show_provider>},
    {"PUT", "oidc", "firn:AddOidcProvider", edits<add_provider>},
    {"DELETE", "oidc", "firn:RemoveOidcProvider", edits<remove_provider>},
    {"DELETE", "oidc/sessions", "firn:EndOidcSessions", edits<end_provider_sessions>},
    {"GET", "ldap/user", "firn:GetUser", respond<check_ldap_user>},
    {"PUT", "ldap/user", "firn:AddUser", respond<add_ldap_user>},
    {"PUT", "ldap/group", "firn:AddGroup", respond<add_ldap_group>},
    {"POST", "ldap/removals", "firn:RemoveUser", respond<confirm_ldap_removals>},
    {"POST", "iam/import", "firn:ImportIam", respond<import_identities>},
    {"PUT", "dialects/{name}", "firn:SetBucketDialect", respond<set_bucket_dialect>},
    {"PUT", "delta/{name}", "firn:SetDeltaProtection", respond<set_delta_protection>, On::bucket},
    {"GET", "quotas/{name}", "firn:GetQuota", respond<get_quota>, On::bucket},
    {"PUT", "quotas/{name}", "firn:SetQuota", respond<change_quota>, On::bucket},
    {"DELETE", "quotas/{name}", "firn:ClearQuota", respond<change_quota>, On::bucket},
    {"GET", "limits", "firn:ListLimits", respond<list_limits>},
    {"PUT", "limits/buckets/{name}", "firn:SetLimit", respond<change_bucket_limit>},
    {"DELETE", "limits/buckets/{name}", "firn:ClearLimit", respond<change_bucket_limit>},
    {"PUT", "limits/users/{name}", "firn:SetLimit", respond<change_entity_limit>},
    {"DELETE", "limits/users/{name}", "firn:ClearLimit", respond<change_entity_limit>},
    {"PUT", "limits/groups/{name}", "firn:SetLimit", respond<change_entity_limit>},
    {"DELETE", "limits/groups/{name}", "firn:ClearLimit", respond<change_entity_limit>},
    {"GET", "kms", "firn:GetKmsStatus", respond<get_kms_status>},
    {"POST", "kms/rotate", "firn:RotateKmsKeys", respond<rotate_kms_keys>},
    {"POST", "kms/dismiss", "firn:DismissKmsKeys", respond<dismiss_kms_keys>},
};

// The gateway lets such an action pass if any resource allows it.
static_assert(std::ranges::all_of(kRoutes, [](const Route& route) {
  return (policy::find_scoped_action(route.action) != nullptr) == (route.resource != On::server);
}));

}  // namespace

std::span<const Route> admin_routes() { return kRoutes; }

std::optional<RouteMatch> find_route(std::string_view method, std::string_view path) {
  for (const Route& route : kRoutes) {
    if (route.method != method) continue;
    if (auto values = match_path(route.path, path)) return RouteMatch{&route, *std::move(values)};
  }
  return std::nullopt;
}

}  // namespace firn::server
