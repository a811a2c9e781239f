#pragma once

#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "firn/base/result.h"
#include "firn/metadata/catalog.h"

namespace firn::metadata {
class RequestClient;
}

namespace firn::iceberg {

/// An S3 action on a key of the warehouse.
struct KeyUse {
  std::string_view action, key;
  bool is_prefix = false;  ///< The action applies to every key that begins with `key`, which is empty or ends in '/'.
  /// The table whose location holds the key. Rights to its data then count, unless a statement denies the S3 action.
  const metadata::TableName* table = nullptr;
  bool only_deny = false;  ///< The catalog acts with its own rights, unless a Deny of the caller covers the key.
};

/// On whose behalf, and in which warehouse, the catalog acts.
struct Caller {
  metadata::Bucket warehouse;
  /// The catalog reads, writes and deletes only what the caller could. Empty: everything is allowed.
  std::function<Task<>(KeyUse)> authorize;
  /// With a key, a change stores `outcome`, followed by a detail that its function documents. If the key is already
  /// stored, nothing changes and the function fails with Errc::already_exists.
  metadata::Idempotency idempotency;
  /// Set by a maintenance job. Its commits then fail with Errc::stale_attempt once another attempt has started, and
  /// with Errc::ambiguous whenever they may have been applied.
  std::optional<metadata::EntryFence> fence;
  /// The user and the program of a request. Empty for Firn itself.
  std::string client = {};
  /// The request, for the journal and events.
  metadata::Cause cause = {};
  /// The request's client, whose reads share its barrier. Null for Firn itself: each read then takes a barrier.
  metadata::RequestClient* request_client = nullptr;

  /// Whether the caller is one of Firn's own table jobs. Only those have a fence.
  bool is_own_job() const { return fence.has_value(); }
  Task<> may(KeyUse use) const;
  /// The request's client, or else `plain`.
  metadata::Client& client_or(metadata::Client& plain) const;
  metadata::ReadToken token() const;
  /// Makes the next read take a new barrier. Call it after waiting for another node.
  void expire_token() const;
};

/// The names joined by dots, as clients show them.
std::string display_name(const metadata::NamespaceName& levels);
std::string display_name(const metadata::TableName& name);

/// Errc::invalid_argument for a name that the catalog cannot store.
Result<> check_name(const metadata::NamespaceName& levels);
Result<> check_name(const metadata::TableName& name);

}  // namespace firn::iceberg
