// The table of health checks. A new check needs a row here, and its codes in codes.h and docs/operations/health.md.
#include "health/checks.h"

#include "firn/node/cluster.h"
#include "firn/node/node.h"

namespace firn::server::health {

using CheckFunction = Task<>(const Context&, Findings&);
CheckFunction check_node, check_space, check_reconciliation, check_keys, check_sites, check_tiers, check_tier_recovery,
    check_replication_targets, check_event_targets, check_tables, check_system_tables, check_jobs, check_backups,
    check_deletion, check_space_trend, check_catalogs, check_lifecycle_rules, check_ldap;
CheckFunction check_kept_versions, check_quotas, check_invariants, check_bucket_backups;

namespace {

constexpr std::chrono::seconds kEveryPoll{0}, kBriefly{2};
/// For a check that finds its problem only by a timeout, which a status request does not wait for.
constexpr std::chrono::seconds kBeforeOutdated{15};

constexpr Check kChecks[]{
    {.name = "node", .scope = Scope::node, .run = check_node, .period = kEveryPoll, .reads_metadata = false},
    {.name = "space", .scope = Scope::node, .run = check_space, .reads_metadata = false},
    {.name = "space trend", .scope = Scope::cluster, .run = check_space_trend},
    {.name = "quotas", .scope = Scope::cluster, .run = check_quotas, .reuse = kBriefly},
    {.name = "reconciliation", .scope = Scope::cluster, .run = check_reconciliation},
    {.name = "keys", .scope = Scope::node, .run = check_keys, .reuse = kBriefly},
    {.name = "sites", .scope = Scope::node, .run = check_sites, .period = kBeforeOutdated, .reuse = kBriefly},
    {.name = "tiers", .scope = Scope::node, .run = check_tiers, .reuse = kBriefly},
    {.name = "tier recovery", .scope = Scope::cluster, .run = check_tier_recovery},
    {.name = "replication targets", .scope = Scope::cluster, .run = check_replication_targets, .reuse = kBriefly},
    {.name = "event targets", .scope = Scope::cluster, .run = check_event_targets, .reuse = kBriefly},
    {.name = "tables", .scope = Scope::cluster, .run = check_tables, .reuse = kBriefly},
    {.name = "old versions of tables", .scope = Scope::cluster, .run = check_kept_versions, .reuse = kBriefly},
    {.name = "catalogs", .scope = Scope::cluster, .run = check_catalogs},
    {.name = "lifecycle rules", .scope = Scope::cluster, .run = check_lifecycle_rules, .reuse = kBriefly},
    {.name = "system tables", .scope = Scope::node, .run = check_system_tables, .reuse = kBriefly},
    {.name = "LDAP", .scope = Scope::node, .run = check_ldap, .reuse = kBriefly},
    {.name = "jobs", .scope = Scope::node, .run = check_jobs, .period = kEveryPoll},
    {.name = "invariants",
     .scope = Scope::node,
     .run = check_invariants,
     .period = kEveryPoll,
     .reads_metadata = false},
    {.name = "backups", .scope = Scope::cluster, .run = check_backups},
    {.name = "bucket backups", .scope = Scope::cluster, .run = check_bucket_backups},
    {.name = "deletion pause", .scope = Scope::cluster, .run = check_deletion},
};

}  // namespace

std::span<const Check> checks() { return kChecks; }

std::string Context::on_node() const {
  return node.cluster() == nullptr ? "" : " on node " + std::to_string(node.cluster()->own().value);
}

}  // namespace firn::server::health
