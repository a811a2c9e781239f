#include "security_services.h"

#include <algorithm>
#include <boost/asio/post.hpp>
#include <filesystem>
#include <fstream>
#include <sstream>

#include "firn/base/log.h"
#include "firn/base/try.h"
#include "firn/federation/federation.h"
#include "firn/iam_api/query_service.h"
#include "firn/ldap/sync_job.h"
#include "firn/minio_admin/admin_service.h"
#include "firn/node/background_jobs.h"
#include "firn/node/cluster.h"
#include "firn/node/node.h"

namespace firn::server {
namespace {

Result<std::unique_ptr<ldap::Server>> make_ldap_server(const config::Ldap& given) {
  using enum ldap::Options::Transport;
  ldap::Options options{.address = given.server,
                        .transport = given.start_tls  ? start_tls
                                     : given.insecure ? plain
                                                      : tls,
                        .verifies_certificate = !given.skip_verify,
                        .bind_dn = given.bind_dn,
                        .bind_password = given.bind_password,
                        .user_bases = given.user_bases,
                        .group_bases = given.group_bases,
                        .user_filter = given.user_filter,
                        .group_filter = given.group_filter};
  std::error_code ignored;
  (std::filesystem::is_directory(given.ca_path, ignored) ? options.ca_directory : options.ca_file) = given.ca_path;
  TRY(read_certificates(options.ca_file, "--ldap-ca"));
  if (options.transport == plain || given.skip_verify) {
    log::warn("LDAP passwords go to {} without {}", given.server,
              options.transport == plain ? "TLS" : "a check of its certificate");
  }
  return ldap::Server::make(std::move(options));
}

/// Sets of variables with the same URL are clients of one provider.
std::vector<identity::OidcProvider> configured_providers(const std::vector<config::OpenIdProvider>& sets) {
  std::vector<identity::OidcProvider> providers;
  for (const config::OpenIdProvider& each : sets) {
    const std::string claim = each.role_policies.empty() ? each.claim : "";
    const auto known = std::ranges::find(providers, each.url, &identity::OidcProvider::url);
    if (known == providers.end()) {
      providers.push_back({.url = each.url,
                           .client_ids = {each.client_id},
                           .policy_claim = claim,
                           .discovery_url = each.config_url,
                           .role_policies = each.role_policies});
    } else {
      known->client_ids.push_back(each.client_id);
      known->clients.push_back({each.client_id, claim, each.role_policies});
    }
    log::info("accepting the tokens of {} for the client {}", each.url, each.client_id);
  }
  return providers;
}

}  // namespace

Result<std::string> read_certificates(const std::string& path, const std::string& flag) {
  if (path.empty()) return std::string();
  std::ostringstream text;
  text << std::ifstream(path).rdbuf();
  if (text.view().find("-----BEGIN ") != std::string_view::npos) return text.str();
  return client_error(Errc::invalid_argument, flag + ": " + path + " is not a readable PEM file");
}

Result<> SecurityServices::open_keys() {
  const config::Config::Kms& given = config_.kms;
  kms::Options options{.master_keys = given.master_keys,
                       .vault = {.url = given.vault_url,
                                 .token = given.vault_token,
                                 .token_path = given.vault_token_path,
                                 .mount = given.vault_mount,
                                 .key = given.vault_key,
                                 .name_space = given.vault_namespace},
                       .cluster_key = config_.cluster ? config_.cluster->key : "",
                       .previous_cluster_key = given.previous_cluster_key};
  if (const Cluster* const cluster = node_.cluster()) {
    options.accepted_cluster_key = config_.cluster->accepted_key;
    options.all_have_cluster_key = [cluster] { return cluster->heartbeats().nodes_with_other_key().empty(); };
  }
  TRY_LET(options.vault.ca_pem, read_certificates(given.vault_ca_path, "--vault-ca"));
  metadata::Client& metadata = node_.services().metadata;
  TRY_LET(keys_, kms::Keys::make(node_.runtime(), metadata, std::move(options)));
  metadata.set_sealer(&keys_->sealer());
  node_.store().set_key_source(&keys_->bucket_keys());
  boost::asio::post(node_.runtime().io(0), [this] { node_.jobs().runner().add(keys_->job()); });
  return {};
}

Result<> SecurityServices::start(gateway::Server& gateway, const config::Config::Credential& root,
                                 gateway::AdminHandler& admin, const config::Services& services,
                                 gateway::AuditSink* audit_table) {
  if (!config_.opa_url.empty()) {
    federation::OpaOptions options{.url = config_.opa_url, .token = config_.opa_token};
    TRY_LET(options.ca_pem, read_certificates(config_.opa_ca_path, "--opa-ca"));
    TRY_LET(opa_, federation::make_opa(node_.runtime(), std::move(options)));
  }
  if (!config_.audit_log_path.empty() || !config_.audit_target.empty() || audit_table != nullptr) {
    const audit::AuditLog::Options options{
        .path = config_.audit_log_path, .target = config_.audit_target, .table = audit_table};
    TRY_LET(audit_, audit::AuditLog::open(node_.runtime().io(0), node_.services().metadata, options));
  }
  directory_.emplace(node_.services().metadata, system_clock_source(), root.user, root.password,
                     configured_providers(services.openid));
  web_tokens_ = federation::make_web_tokens(system_clock_source());
  if (services.ldap) TRY(start_ldap(*services.ldap));
  iam_api_ = iam_api::make_service(*directory_, *web_tokens_, ldap());
  minio_admin_ = minio_admin::make_service(*directory_, node_.store(), node_.runtime(), admin, ldap());
  gateway.mount(iam_api::mount_of(*iam_api_));
  gateway.mount(minio_admin::mount_of(*minio_admin_));
  gateway.mount(minio_admin::kms_mount_of(*minio_admin_));
  read_events_.emplace(node_.runtime().io(0), node_.services().metadata);
  gateway.secure({.directory = &*directory_,
                  .web_tokens = web_tokens_.get(),
                  .external = opa_.get(),
                  .audit = audit_.get(),
                  .read_events = &*read_events_});
  return {};
}

Result<> SecurityServices::start_ldap(const config::Ldap& settings) {
  auto server = make_ldap_server(settings);
  if (!server && !settings.is_from_minio) return client_error(server.error().code, "LDAP: " + server.error().message);
  if (!server) {
    log::error("LDAP is off: {}", server.error().message);
    return {};
  }
  ldap_ = *std::move(server);
  boost::asio::post(node_.runtime().io(0), [this, interval = settings.sync_interval] {
    node_.jobs().runner().add(ldap::sync_job(*ldap_, *directory_, interval));
  });
  return {};
}

void SecurityServices::reopen_audit_log() {
  if (audit_) audit_->reopen();
}

void SecurityServices::stop() {
  if (audit_) audit_->stop();
  if (read_events_) read_events_->stop();
  if (ldap_) ldap_->stop();
  if (keys_) keys_->stop();
}

}  // namespace firn::server
