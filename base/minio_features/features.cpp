#include "firn/minio/features.h"

#include <algorithm>

#include "firn/base/ascii.h"

namespace firn::minio {
namespace {

using enum Place;
using enum Treatment;

// From the sources of the server (February 2026), minio-go, and mc.
constexpr Feature kFeatures[]{
    {header, served, "x-amz-meta-snowball-auto-extract x-amz-meta-minio-snowball-*",
     "A [batch upload](from-minio.md#batch-uploads), by PutObject only."},
    {header, served, "x-minio-force-delete", "A [forced deletion](from-minio.md#forced-deletion)."},
    {header, harmless, "x-minio-force-create", "Creating your own bucket again succeeds anyway."},
    {header, harmless, "x-minio-source-proxy-request x-minio-check-replication-ready x-minio-from-peer",
     "Firn never passes a request on to a replication target."},
    {header, missing, "x-minio-extract", "Reading inside ZIP files."},
    {header, missing, "x-minio-fanout-list", "One upload to many keys. Use CopyObject, which copies no bytes."},
    {header, missing, "x-minio-source-* x-minio-replication-* x-minio-internal-*",
     "MinIO's replication, and times or ETags that the client chooses. [`firn import`](../import.md) keeps both."},
    {header, missing, "x-minio-meta-*", "Use `x-amz-meta-`."},

    {parameter, served, "events ping suffix", "`mc watch`, on one bucket. Firn chooses the interval of the pings."},
    {parameter, served, "metadata", "Listings with user metadata and tags."},
    {parameter, served, "replication-metrics replication-reset replication-reset-status arn reset-id older-than",
     "`mc replicate`. `older-than` is rejected."},
    {parameter, harmless, "unsorted withUpdatedAt", "Listings are sorted, and lifecycle rules come without a time."},
    {parameter, missing, "lambdaArn", "Object lambdas."},
    {parameter, missing, "replication-check replication-reset-cancel", "Use `firn replication-target list`."},
    {parameter, missing, "qos qos-metrics minio-inventory max-directory-buckets", "Features of MinIO AIStor."},

    {variable, served,
     "VOLUMES OPTS CONFIG_ENV_FILE ADDRESS CONSOLE_ADDRESS BROWSER BROWSER_REDIRECT_URL SERVER_URL DOMAIN REGION "
     "REGION_NAME SITE_REGION ROOT_USER* ROOT_PASSWORD* ACCESS_KEY* SECRET_KEY* DEFAULT_BUCKETS STORAGE_CLASS_STANDARD "
     "PROMETHEUS_AUTH_TYPE API_CORS_ALLOW_ORIGIN KMS_SECRET_KEY* KMS_AUTO_ENCRYPTION POLICY_PLUGIN_URL "
     "POLICY_PLUGIN_AUTH_TOKEN IDENTITY_LDAP_* IDENTITY_OPENID_* NOTIFY_WEBHOOK_* NOTIFY_KAFKA_* AUDIT_WEBHOOK_* "
     "AUDIT_KAFKA_* NOTIFY_REDIS_*",
     "See [From MinIO](from-minio.md#variables). A member of a group that is not listed there gets a warning."},
    {variable, refused, "KMS_* SSE_*", "encryption by MinIO's key service"},
    {variable, refused, "WORM", "write-once storage"},
    {variable, refused, "API_ROOT_ACCESS", "disabling the root credential"},
    {variable, refused, "POLICY_OPA_URL IAM_OPA_URL", "MinIO's former OPA interface"},
    {variable, refused, "INTERFACE", "binding to a network interface"},
    {variable, harmless,
     "UPDATE* CALLHOME_* SUBNET_* CI_CD OPERATOR_VERSION PCF_TILE_VERSION VSPHERE_PLUGIN_VERSION "
     "BROWSER_LOGIN_ANIMATION PROMETHEUS_URL PROMETHEUS_JOB_ID PROMETHEUS_AUTH_TOKEN PROMETHEUS_EXTRA_LABELS "
     "LOG_QUERY_* ROOTDISK_THRESHOLD_SIZE ROOTDRIVE_THRESHOLD_SIZE",
     "Firn has no self-update and no telemetry, and its console needs no other service."},
    {variable, missing, "NOTIFY_* LAMBDA_* LOGGER_* LOG_*",
     "Events go to webhooks, Kafka and Redis, and the log to standard error."},
    {variable, missing, "IDENTITY_* POLICY_* IAM_* STS_DURATION",
     "Use [LDAP](../ldap.md), [OpenID Connect or users](../identity.md)."},
    {variable, missing, "COMPRESS*", "Objects are stored as they are sent."},
    {variable, missing, "API_STALE_UPLOADS_*", "Use a [lifecycle rule](administration.md#abandoned-uploads)."},
    {variable, missing, "ETCD_* PUBLIC_IPS DNS_WEBHOOK_ENDPOINT SITE_NAME", "Use [sites](../sites.md)."},
    {variable, missing, "BROWSER_* CONSOLE_* CROSSDOMAIN_XML CERT_PASSWD",
     "The console's headers are fixed, and TLS keys have no password."},
    {variable, missing,
     "API_* ARGS BATCH_* CONFIG CONN_USER_TIMEOUT CRAWLER_* DELETE_CLEANUP_INTERVAL DNS_CACHE_TTL DRIVE_MAX_TIMEOUT "
     "DSYNC_TRACE ENDPOINTS ERASURE_SET_DRIVE_COUNT FS_OSYNC HEAL_* IDLE_TIMEOUT ILM_* LISTENERS "
     "MAX_IDLE_CONNS_PER_HOST MEMLIMIT NTP_SERVER PROMETHEUS_OPEN_METRICS READ_HEADER_TIMEOUT RECV_BUF_SIZE SCANNER_* "
     "SEND_BUF_SIZE SERVER_DEBUG SHUTDOWN_TIMEOUT STORAGE_CLASS_* SYNC_BOOT",
     "Limits and tuning. Firn has [its own](configuration.md)."},
};

bool matches(std::string_view pattern, std::string_view name, bool ignores_case) {
  if (pattern.ends_with('*')) {
    pattern.remove_suffix(1);
    name = name.substr(0, pattern.size());
  }
  return ignores_case ? equal_ignoring_case(pattern, name) : pattern == name;
}

}  // namespace

std::span<const Feature> features() { return kFeatures; }

const Feature* find_feature(Place place, std::string_view name) {
  for (const Feature& row : kFeatures) {
    for (std::string_view rest = row.names; row.place == place && !rest.empty();) {
      const std::string_view pattern = rest.substr(0, rest.find(' '));
      if (matches(pattern, name, place == header)) return &row;
      rest.remove_prefix(std::min(rest.size(), pattern.size() + 1));
    }
  }
  return nullptr;
}

}  // namespace firn::minio
