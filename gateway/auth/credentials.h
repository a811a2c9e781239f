#pragma once

#include <mutex>
#include <string>
#include <string_view>

#include "firn/identity/principal.h"
#include "s3/request.h"

namespace firn::gateway {

/// An access key, its secret and its principal. Shared, because a request keeps it while its source changes.
using Credential = identity::Signer;
using CredentialPtr = identity::SignerPtr;

/// A credential with the session token that requests must send with it. The token is empty for a long-term key.
struct CallerCredential {
  CredentialPtr credential;
  std::string token = {};
};

/// Looks up access keys in memory.
class CredentialSource {
 public:
  virtual ~CredentialSource() = default;
  /// Null if there is no such long-term key. With a token: Errc::invalid_token, expired_token or access_denied.
  virtual Result<CredentialPtr> find(std::string_view access_key, std::string_view token) const = 0;
  /// The credential of a request's authenticated sender. Errc::access_denied.
  virtual Result<CallerCredential> of_caller(const Identity& caller) const;
};

/// The owner id that S3 shows for the default account: 64 hexadecimal digits. It does not depend on the root's keys.
std::string root_canonical_id();

/// Reuses the memory of `identity`.
void assign_identity(Identity& identity, std::string_view access_key, identity::PrincipalPtr principal);

/// The one root credential.
///
/// Threads: any io thread.
class RootCredentialSource final : public CredentialSource {
 public:
  RootCredentialSource(std::string access_key, std::string secret_key);
  /// Null for any other key.
  CredentialPtr find(std::string_view access_key) const;
  Result<CredentialPtr> find(std::string_view access_key, std::string_view token) const override;
  /// Requests that arrive from now on need the new pair; callable while serving.
  void replace(std::string access_key, std::string secret_key);

 private:
  mutable std::mutex mutex_;  // Held for a pointer copy: shorter than an atomic shared_ptr's own spin lock.
  CredentialPtr root_;
};

}  // namespace firn::gateway
