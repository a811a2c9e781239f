#include "auth/request_credentials.h"

#include <algorithm>
#include <utility>

#include "firn/base/try.h"

namespace firn::gateway {

void RequestCredentials::begin(identity::Directory* directory, UnixMs now) {
  directory_ = directory;
  now_ = now;
  blocked_ = {};
  passed_barrier_ = false;
  missed_ = false;
  failure_.reset();
  caller_.reset();
  snapshot_.reset();
  found_.reset();
}

void RequestCredentials::note_barrier(Result<> outcome) {
  if (outcome) {
    passed_barrier_ = true;
  } else if (!passed_barrier_) {
    failure_ = std::move(outcome).error();
  }
}

Result<CredentialPtr> RequestCredentials::look_up(std::string_view access_key, std::string_view token) const {
  if (directory_ == nullptr) return root_.find(access_key, token);
  if (CredentialPtr root = root_.find(access_key)) {
    if (token.empty()) return root;
    return root_.find(access_key, token);
  }
  if (!snapshot_ && passed_barrier_) snapshot_ = directory_->cached();
  if (!snapshot_) {
    missed_ = true;
    return failure_ ? *failure_ : error(Errc::internal, "the directory is not loaded");
  }
  if (!token.empty()) return snapshot_->session_signer(access_key, token, now_);
  if (CredentialPtr signer = snapshot_->signer(access_key, now_)) return signer;
  const identity::AccessKey* const key = snapshot_->key(access_key);
  if (key == nullptr || !key->secret.empty()) return CredentialPtr();
  return error(Errc::kms_unavailable, "the access key is sealed under a missing master key");
}

Result<CredentialPtr> RequestCredentials::find(std::string_view access_key, std::string_view token) const {
  Result<CredentialPtr> found = look_up(access_key, token);
  if (!blocked_.empty() && found && *found && (*found)->principal) {
    if (std::ranges::count(blocked_, (*found)->principal->session.parent_key) > 0) return CredentialPtr();
  }
  if (found) found_ = *found;
  return found;
}

Task<identity::SnapshotPtr> RequestCredentials::load() {
  missed_ = false;
  if (directory_ == nullptr || snapshot_) co_return snapshot_;
  if (failure_) co_return *failure_;
  Result<identity::SnapshotPtr> loaded;
  if (passed_barrier_) {
    loaded = co_await directory_->after_barrier();
  } else {
    loaded = co_await directory_->current();
  }
  if (loaded) {
    snapshot_ = *loaded;
  } else {
    failure_ = loaded.error();
  }
  co_return loaded;
}

Task<CredentialPtr> RequestCredentials::find_or_load(std::string access_key, std::string token) {
  auto found = find(access_key, token);
  if (!missed_) co_return found;
  CO_TRY(co_await load());
  co_return find(access_key, token);
}

Result<CallerCredential> RequestCredentials::of_caller(const Identity& caller) const {
  if (!caller_ || caller.anonymous()) return Errc::access_denied;
  return *caller_;
}

}  // namespace firn::gateway
