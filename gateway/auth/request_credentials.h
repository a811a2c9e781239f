#pragma once

#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "auth/credentials.h"
#include "firn/identity/directory.h"

namespace firn::gateway {

/// The credentials that one request may use: the root key, and the directory as of a barrier that began after the
/// request arrived. So no request uses a key whose revocation was acknowledged before.
///
/// `find` never waits. If it needs a directory that is not loaded, it fails and sets `missed`; the caller then awaits
/// `load` and tries again. The root key never needs the directory.
///
/// Threads: the request's coroutine.
class RequestCredentials final : public CredentialSource {
 public:
  explicit RequestCredentials(const RootCredentialSource& root) : root_(root) {}

  /// Forgets the previous request. `directory` may be null.
  void begin(identity::Directory* directory, UnixMs now);
  /// The outcome of a barrier of group 0 that the request has passed for another purpose.
  void note_barrier(Result<> outcome);

  /// These keys and their sessions count as unknown for this request. They must outlive it.
  void block(std::span<const std::string> keys) { blocked_ = keys; }

  Result<CredentialPtr> find(std::string_view access_key, std::string_view token) const override;
  bool missed() const { return missed_; }
  /// Null without a directory.
  Task<identity::SnapshotPtr> load();
  /// `find`, after `load` if it needs that. The result is null for an unknown key.
  Task<CredentialPtr> find_or_load(std::string access_key, std::string token);

  /// The access key last looked up, if it exists. An unknown one is never logged: it may be a mistyped secret.
  std::string_view existing_key() const { return found_ ? std::string_view(found_->access_key) : std::string_view(); }

  void set_caller(Result<CallerCredential> caller) { caller_ = std::move(caller); }
  Result<CallerCredential> of_caller(const Identity& caller) const override;

 private:
  Result<CredentialPtr> look_up(std::string_view access_key, std::string_view token) const;

  const RootCredentialSource& root_;
  identity::Directory* directory_ = nullptr;
  UnixMs now_ = 0;
  std::span<const std::string> blocked_;
  bool passed_barrier_ = false;
  std::optional<Error> failure_;  // The directory cannot be loaded for this request.
  std::optional<Result<CallerCredential>> caller_;
  mutable identity::SnapshotPtr snapshot_;
  mutable CredentialPtr found_;
  mutable bool missed_ = false;
};

}  // namespace firn::gateway
