#pragma once

#include <memory>
#include <optional>

#include "firn/audit/audit_log.h"
#include "firn/config/config.h"
#include "firn/config/services.h"
#include "firn/events/read_forwarders.h"
#include "firn/gateway/admin.h"
#include "firn/gateway/server.h"
#include "firn/gateway/service.h"
#include "firn/identity/directory.h"
#include "firn/identity/external.h"
#include "firn/kms/keys.h"
#include "firn/ldap/server.h"

namespace firn::server {

class Node;

/// The contents of a PEM file. Empty for an empty path. `flag` is for the error message.
Result<std::string> read_certificates(const std::string& path, const std::string& flag);

/// Keys, identities and their APIs, the audit log and the events of reads. Must outlive the gateway's requests and the
/// job runner's last step.
///
/// Threads: the main thread.
class SecurityServices {
 public:
  SecurityServices(Node& node, const config::Config& config) : node_(node), config_(config) {}

  /// Once the node is open, and before anything reads a secret. Fails for an invalid setting.
  Result<> open_keys();
  /// Before the gateway serves requests. MinIO's admin API calls `admin`. `audit_table` may be null.
  Result<> start(gateway::Server& gateway, const config::Config::Credential& root, gateway::AdminHandler& admin,
                 const config::Services& services, gateway::AuditSink* audit_table);
  void reopen_audit_log();
  /// Aborts the calls to other systems. After the gateway has stopped.
  void stop();

  kms::Keys& keys() { return *keys_; }
  identity::Directory& directory() { return *directory_; }
  identity::WebTokens& web_tokens() { return *web_tokens_; }
  /// Null unless LDAP is configured.
  ldap::Server* ldap() { return ldap_.get(); }

 private:
  Result<> start_ldap(const config::Ldap& settings);

  Node& node_;
  const config::Config& config_;
  std::unique_ptr<kms::Keys> keys_;
  std::optional<identity::Directory> directory_;
  std::unique_ptr<identity::WebTokens> web_tokens_;
  std::unique_ptr<ldap::Server> ldap_;
  std::unique_ptr<identity::ExternalAuthorizer> opa_;
  std::unique_ptr<gateway::Service> iam_api_, minio_admin_;
  std::unique_ptr<audit::AuditLog> audit_;
  std::optional<events::ReadForwarders> read_events_;
};

}  // namespace firn::server
