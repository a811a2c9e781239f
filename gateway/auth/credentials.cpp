#include "auth/credentials.h"

#include <openssl/crypto.h>

#include <memory>
#include <utility>

#include "firn/base/try.h"

namespace firn::gateway {
namespace {

void wipe_and_delete(Credential* credential) {
  OPENSSL_cleanse(credential->secret_key.data(), credential->secret_key.size());
  delete credential;
}

CredentialPtr make_root(std::string access_key, std::string secret_key) {
  return {new Credential{.serial = identity::next_serial(),
                         .access_key = std::move(access_key),
                         .secret_key = std::move(secret_key),
                         .principal = identity::server_root()},
          wipe_and_delete};
}

}  // namespace

Result<CallerCredential> CredentialSource::of_caller(const Identity& caller) const {
  if (caller.anonymous()) return Errc::access_denied;
  TRY_LET(CredentialPtr credential, find(caller.access_key, {}));
  if (!credential) return Errc::access_denied;
  return CallerCredential{std::move(credential)};
}

std::string root_canonical_id() { return identity::server_root()->canonical_id; }

void assign_identity(Identity& identity, std::string_view access_key, identity::PrincipalPtr principal) {
  const bool is_default = principal->account == identity::kDefaultAccount;
  identity.access_key.assign(access_key);
  identity.canonical_id.assign(principal->canonical_id);
  identity.display_name.assign(is_default ? std::string_view("root") : std::string_view(principal->account_name));
  identity.principal = std::move(principal);
}

RootCredentialSource::RootCredentialSource(std::string access_key, std::string secret_key)
    : root_(make_root(std::move(access_key), std::move(secret_key))) {}

CredentialPtr RootCredentialSource::find(std::string_view access_key) const {
  const std::lock_guard lock(mutex_);
  return root_->access_key == access_key ? root_ : nullptr;
}

Result<CredentialPtr> RootCredentialSource::find(std::string_view access_key, std::string_view token) const {
  if (!token.empty()) return client_error(Errc::invalid_token, "The provided token is malformed or otherwise invalid.");
  return find(access_key);
}

void RootCredentialSource::replace(std::string access_key, std::string secret_key) {
  CredentialPtr replacement = make_root(std::move(access_key), std::move(secret_key));
  const std::lock_guard lock(mutex_);
  root_.swap(replacement);
}

}  // namespace firn::gateway
