#pragma once

#include <memory>
#include <string_view>

#include "firn/base/result.h"
#include "s3/request.h"
#include "s3/xml_writer.h"

namespace firn::identity {
struct Account;
class Snapshot;
}  // namespace firn::identity

namespace firn::gateway {

class AccessSettings;

/// Finds the accounts that ACLs and listings name. Lookups return null if there is no such account.
class Accounts {
 public:
  /// Knows only the default account.
  Accounts() = default;
  static Task<Accounts> load(const Request& request);
  /// Does not need the directory for a bucket of the default account whose ACLs are off.
  static Task<Accounts> load_for(const Request& request, const AccessSettings& settings);

  const identity::Account* by_canonical_id(std::string_view canonical_id) const;
  const identity::Account* by_email(std::string_view email) const;
  /// Writes <ID> and <DisplayName>. A removed account is shown by its account id.
  void write_names(XmlWriter& xml, std::string_view account) const;
  /// The same within <Owner>, or another element.
  void write_owner(XmlWriter& xml, std::string_view account, std::string_view tag = "Owner") const;

 private:
  std::shared_ptr<const identity::Snapshot> snapshot_;
};

/// Writes the owners of objects and uploads in a listing of the request's bucket.
class ListedOwners {
 public:
  /// Errc::no_such_bucket.
  static Task<ListedOwners> load(const Request& request);
  /// `stored` is Attributes::owner.
  void write(XmlWriter& xml, std::string_view stored, std::string_view tag = "Owner") const;

 private:
  const AccessSettings* settings_ = nullptr;
  Accounts accounts_;
};

/// The account that owns what the caller creates in the bucket. For anonymous callers and the server's root, that is
/// the bucket's owner.
std::string_view writer_account(const Request& request, const AccessSettings& settings);

}  // namespace firn::gateway
