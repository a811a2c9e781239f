#include <string>
#include <string_view>

#include "route_table.h"

namespace firn::minio_admin {
namespace {

struct Alternative {
  std::string_view path;  ///< Its start. The first match applies.
  std::string_view advice;
};

constexpr std::string_view kConfiguration =
    "Settings are flags and variables: see 'firnd --help'. For event targets use 'firn event-target', for OpenID "
    "'firn oidc', and for diagnostics 'firn support-bundle'.";
constexpr std::string_view kBatch =
    "Use 'firn import' or 'firn replication-target' to copy objects, 'firn kms rotate' for keys, and lifecycle rules "
    "to "
    "expire objects.";
constexpr std::string_view kDiagnostics = "Use 'firn support-bundle'.";

constexpr Alternative kAlternatives[]{
    {"storageinfo", "Use 'firn status'."},
    {"accountinfo", "Use 'firn usage'."},
    {"tier", "Use 'firn tier'."},
    {"site-replication/remove", "Use 'firn site remove'."},
    {"site-replication/edit", "Use 'firn site set'."},
    {"site-replication/resync", "Use 'firn site resync'."},
    {"site-replication", "Use 'firn site'."},
    {"replication/", "Use 'firn replication-target list'."},
    {"heal", "Repair is automatic. Use 'firn status' to see it, and 'firn scrub' or 'firn verify' to look for damage."},
    {"background-heal", "Repair is automatic. Use 'firn status' to see it."},
    {"pools", "Use 'firn drain-node' or 'firn drain-drive', and 'firn status' for the progress."},
    {"rebalance", "Rebalancing is automatic. Use 'firn status' to see it."},
    {"service", "Restart firnd with its service manager, and check it with 'firn status'."},
    {"update", "Install the new release on every node, and then use 'firn raise-level'."},
    {"kms", "Use 'firn kms'."},
    {"key/", "Use 'firn kms'."},
    {"idp-config/ldap",
     "LDAP's settings are flags and variables: see 'firnd --help'. Test them with 'firn ldap check'."},
    {"idp", "Use 'firn oidc'."},
    {"temporary-account-info", "Use 'firn user show' or 'firn role show' for the owner of a session."},
    {"revoke-tokens", "Use 'firn user end-sessions', 'firn role end-sessions' or 'firn oidc end-sessions'."},
    {"export-iam", "Use 'firn metadata backup'."},
    {"export-bucket-metadata", "Use 'firn metadata backup'."},
    {"import-bucket-metadata", "Use 'firn import', which also copies the settings of buckets."},
    {"log", "The log is firnd's standard error. Use 'firn status' for problems."},
    {"metrics", "Use 'firn status' and 'firn jobs', or the Prometheus metrics."},
    {"scanner", "Firn has no scanner. Use 'firn jobs'."},
    {"top/", kDiagnostics},
    {"inspect-data", kDiagnostics},
    {"profil", kDiagnostics},
    {"speedtest", kDiagnostics},
};

std::string_view advice_for(std::string_view path) {
  if (path == "healthinfo") return kDiagnostics;
  if (path == "config" || path.ends_with("-kv")) return kConfiguration;
  if (path.find("-job") != std::string_view::npos) return kBatch;
  for (const Alternative& each : kAlternatives) {
    if (path.starts_with(each.path)) return each.advice;
  }
  return "Run 'firn --help' for its own commands.";
}

}  // namespace

// The status is 501, which mc does not retry.
Error unserved(std::string_view path) {
  return client_error(Errc::not_implemented,
                      "Firn does not serve this part of MinIO's admin API. " + std::string(advice_for(path)));
}

}  // namespace firn::minio_admin
