#include "topics.h"

#include <algorithm>
#include <cstdint>
#include <utility>

#include "firn/config/quantities.h"

namespace firn::config {
namespace {

constexpr Key kDriveTopic[]{Key::data, Key::drives, Key::metadata_drives, Key::erasure, Key::parity};
constexpr Key kEndpointTopic[]{Key::listen,          Key::server_url,      Key::domains,
                               Key::region,          Key::default_buckets, Key::bucket_dialect,
                               Key::trusted_proxies, Key::cors_origins,    Key::stop_grace};
constexpr Key kRootTopic[]{Key::root_user, Key::root_password, Key::allow_default_credentials};
constexpr Key kTlsTopic[]{Key::tls_cert,    Key::tls_key,       Key::certs_dir,
                          Key::peer_tls_ca, Key::peer_tls_cert, Key::peer_tls_key};
constexpr Key kClusterTopic[]{Key::nodes,
                              Key::node_id,
                              Key::zone,
                              Key::membership,
                              Key::cluster_key,
                              Key::accepted_cluster_key,
                              Key::metadata_groups,
                              Key::metadata_port_offset,
                              Key::shard_port_offset,
                              Key::stop_wait};
constexpr Key kConsoleTopic[]{Key::console_address,
                              Key::console,
                              Key::console_url,
                              Key::console_oidc_provider,
                              Key::console_oidc_client_id,
                              Key::console_oidc_client_secret,
                              Key::console_oidc_scopes,
                              Key::console_oidc_role,
                              Key::console_own_keys};
constexpr Key kTableTopic[]{Key::table_maintenance, Key::table_managed, Key::table_delay,        Key::table_jobs,
                            Key::table_cpu,         Key::table_worker,  Key::table_worker_memory};
constexpr Key kLogTopic[]{Key::log_level,       Key::log_json,       Key::quiet,         Key::anonymous,
                          Key::access_log,      Key::audit_log,      Key::audit_target,  Key::audit_table,
                          Key::audit_retention, Key::trace_url,      Key::trace_percent, Key::trace_token,
                          Key::trace_ca,        Key::metrics_public, Key::metrics_token};
constexpr Key kResourceTopic[]{Key::write_memory, Key::metadata_cache, Key::body_cache,  Key::connections_max,
                               Key::io_threads,   Key::io_backend,     Key::opaque_etags};
constexpr Key kRepairTopic[]{Key::scrub_period, Key::rebuild_after, Key::repair_rate,
                             Key::move_rate,    Key::reclaim_grace, Key::pack_after};
constexpr Key kLifecycleTopic[]{Key::tier_delete_after, Key::tier_sweep_period, Key::change_log_age,
                                Key::lifecycle_day};
constexpr Key kBackupTopic[]{Key::backup_target,     Key::backup_interval,      Key::backup_keep,
                             Key::backup_url,        Key::backup_region,        Key::backup_access_key,
                             Key::backup_secret_key, Key::backup_session_token, Key::backup_role_arn,
                             Key::backup_proxy,      Key::backup_virtual_host,  Key::backup_ca,
                             Key::backup_staging};
constexpr Key kEncryptionTopic[]{Key::master_key,         Key::previous_cluster_key, Key::vault_url,
                                 Key::vault_token,        Key::vault_token_path,     Key::vault_mount,
                                 Key::vault_key,          Key::vault_namespace,      Key::vault_ca,
                                 Key::encrypt_by_default, Key::sse_c_over_http};
constexpr Key kLdapTopic[]{Key::ldap_server,       Key::ldap,
                           Key::ldap_starttls,     Key::ldap_insecure,
                           Key::ldap_skip_verify,  Key::ldap_ca,
                           Key::ldap_bind_dn,      Key::ldap_bind_password,
                           Key::ldap_user_base,    Key::ldap_user_filter,
                           Key::ldap_group_base,   Key::ldap_group_filter,
                           Key::ldap_sync_interval};
constexpr Key kOpaTopic[]{Key::opa_url, Key::opa_token, Key::opa_ca};

constexpr std::string_view kDriveNotes = R"(
- `data` and `drives` exclude each other. If they come from different sources, precedence decides: `--drives` overrides `FIRN_DATA`.
- Missing directories are created. A directory that has other contents, or a drive of another cluster, is rejected.
- `{1...4}` expands to 1, 2, 3, 4, and a pattern may have several ranges. `{01...12}` keeps its width. Quote it: some shells expand braces.
)";

constexpr std::string_view kRootNotes = R"(
If the user and the password are not set, the first start generates them. It prints them once on a terminal, or else writes them to
`root-credentials` (mode 0600) on the first drive. The banner shows the path.
)";

constexpr std::string_view kClusterNotes = R"(
`nodes` enables cluster mode. The cluster key, root user and password must then be set, and be the same on every node. A node finds its own
entry by `node-id`, the `listen` address, the host name (`firn-0` matches `firn-0.firn`) or DNS resolution. Without `listen` it serves on all
IPv4 and IPv6 addresses, on the port of its entry. `drives` (or `MINIO_VOLUMES`) can list nodes and directories together:
`http://firn-{0...3}.firn:9000/data{1...4}`.
)";

constexpr std::string_view kResourceNotes = R"(
- The defaults of `write_memory`, `metadata_cache`, `body_cache`, `connections_max`, `io_threads` and `table_worker_memory` are lowered to fit
  the limits of the cgroup and the process ([deploying.md](deploying.md#resource-limits)). On a large machine, those of `write_memory`,
  both caches, `repair_rate`, `move_rate`, `table_jobs` and `table_cpu` [grow](deploying.md#resource-limits).
- An upload starts to use `write_memory` when its first bytes arrive. While other uploads wait for memory, a client that sends less than
  4 KiB/s is disconnected after 3 seconds, and SDKs retry. Otherwise 1 KiB/s is enough. XML request bodies share a separate 64 MiB.
- `firnd` raises its open file limit to the hard limit (`LimitNOFILE=`, `ulimit -Hn`) and reserves descriptors for the drives and the metadata.
  If too few are left, it lowers `connections_max` and logs that. If the limit is too low for the drives, it does not start.
)";

constexpr Topic kSettingTopics[]{
    {"Drives", kDriveTopic, kDriveNotes},
    {"S3 endpoint", kEndpointTopic},
    {"Root credential", kRootTopic, kRootNotes},
    {"TLS", kTlsTopic},
    {"Cluster", kClusterTopic, kClusterNotes},
    {"Console", kConsoleTopic},
    {"Table maintenance", kTableTopic},
    {"Logs and metrics", kLogTopic},
    {"Memory and threads", kResourceTopic, kResourceNotes},
    {"Repair and background work", kRepairTopic},
    {"Lifecycle, tiers and events", kLifecycleTopic},
    {"Metadata backups", kBackupTopic},
    {"Encryption", kEncryptionTopic},
    {"LDAP", kLdapTopic},
    {"Open Policy Agent", kOpaTopic},
};

constexpr bool is_in_one_topic(const Setting& row) {
  std::ptrdiff_t count = 0;
  for (const Topic& topic : kSettingTopics) count += std::ranges::count(topic.keys, row.key);
  return count == 1;
}
static_assert(std::ranges::all_of(kSettings, is_in_one_topic), "a new setting needs a topic");

}  // namespace

std::span<const Topic> setting_topics() { return kSettingTopics; }

std::string shown_default(const Setting& row) {
  constexpr std::pair<std::uint64_t, char> kLargerUnits[]{{86'400, 'd'}, {3'600, 'h'}, {60, 'm'}};
  const std::uint64_t seconds = row.kind == Kind::seconds ? parse_duration(row.fallback).value_or(0) : 0;
  if (seconds == 0) return std::string(row.fallback);
  for (const auto& [length, letter] : kLargerUnits) {
    if (seconds % length == 0) return std::to_string(seconds / length) + letter;
  }
  return std::to_string(seconds) + 's';
}

}  // namespace firn::config
