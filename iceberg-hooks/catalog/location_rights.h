#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "firn/iceberg/catalog.h"

namespace firn::iceberg {

/// Decides whether a caller may give a table a location. Rights to a table reach every key in its location, so the
/// caller must either have all S3 rights to that prefix, or the prefix must be new. See docs/internals/decisions/0062.
///
/// Threads: one coroutine. One object serves all attempts of one request. A denial is Errc::access_denied.
class LocationRights {
 public:
  /// A key prefix for a table or view.
  struct Claim {
    metadata::TableName name;
    std::string prefix;
    std::string uuid;
  };

  LocationRights(objects::Store& store, const Caller& caller) : store_(store), caller_(caller) {}

  // These return whether the location is shared: it is not new, and the caller cannot give it away for good.

  /// For a creation in one step.
  Task<bool> check_new(const Claim& claim);
  /// For a staged creation. Reserves a new prefix for a day, because it will no longer be empty at the commit.
  Task<bool> reserve(const Claim& claim);
  /// For credentials of a staged table. These depend on S3 rights in any location that is not reserved.
  Task<bool> check_reserved(const Claim& claim);
  /// For the commit that completes a staged creation. No other request can use the reservation until `release`.
  Task<bool> redeem(const Claim& claim);

  /// Returns the reservations that this request has redeemed. Only for a request that certainly changed nothing.
  Task<> release();

 private:
  metadata::Client& client() const;
  Task<bool> try_to_redeem(const Claim& claim);
  Task<bool> is_new(const Claim& claim);
  Task<bool> is_reserved(const Claim& claim);
  Task<std::optional<std::string>> open_redemption(const Claim& claim);
  Task<bool> is_free(const std::string& prefix);
  Task<bool> store_once(std::string key, std::string value);

  objects::Store& store_;
  const Caller& caller_;
  std::string request_;                ///< Identifies this request's redemptions.
  std::vector<std::string> redeemed_;  ///< Their prefixes.
};

/// Succeeds if the caller may list, read, write and delete every key below `prefix` through S3.
Task<> check_controls(const Caller& caller, const std::string& prefix);

/// The same, and returns whether a table there has a shared location.
Task<bool> check_chosen(const Caller& caller, const std::string& prefix);
/// Whether the caller controls the prefix, and could also give others lasting rights to it, by the bucket's policy.
Task<bool> may_give_away(const Caller& caller, const std::string& prefix);

}  // namespace firn::iceberg
