#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "journal.h"
#include "record_view.h"
#include "token.h"

namespace firn::identity {

/// The parts of a site that are not in its records.
struct Server {
  const Clock& clock;
  std::string root_access_key;
  std::string root_digest;                ///< Depends on the root's access key and secret key.
  std::vector<RecordPtr> providers = {};  ///< The providers from the settings.
};

/// Builds principals when they are first needed, and caches them in each thread until a newer snapshot is used there.
class StoredSnapshot final : public RecordView<Snapshot> {
 public:
  StoredSnapshot(Stored stored, Server server);

  const Stored& stored() const { return stored_; }
  const TokenKeys& token_keys() const { return token_keys_; }
  /// The value of `TokenContents::parent_mark` for a key. Empty if there is no such key.
  std::string mark_of(std::string_view access_key) const;

  SignerPtr signer(std::string_view access_key, UnixMs now) const override;
  Result<SignerPtr> session_signer(std::string_view access_key, std::string_view token, UnixMs now) const override;
  Result<PrincipalPtr> resolve(const Session& session) const override;
  PrincipalPtr principal_of(const Entity& entity) const override;
  policy::PolicyPtr trust_policy(const Entity& role) const override;
  Result<WebOrigin> web_origin(const WebIdentity& web, UnixMs now) const override;

 private:
  /// Null unless the key is active and not blocked, and its user is enabled. Ignores the key's expiry.
  const AccessKey* usable_key(std::string_view id) const;
  Result<PrincipalPtr> resolve_at(const Session& session, UnixMs now) const;
  Result<SignerPtr> open_session(std::string_view access_key, std::string_view token, UnixMs now) const;

  const Stored stored_;
  const Server server_;
  const std::uint64_t serial_ = next_serial();
  TokenKeys token_keys_;
};

}  // namespace firn::identity
