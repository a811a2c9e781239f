#include "s3/access/accounts.h"

#include <boost/beast/core/string.hpp>
#include <string>

#include "auth/credentials.h"
#include "firn/identity/directory.h"
#include "s3/access/access_settings.h"

namespace firn::gateway {
namespace {

const identity::Account& default_account() {
  static const identity::Account account{
      .id = std::string(identity::kDefaultAccount), .name = "root", .canonical_id = root_canonical_id()};
  return account;
}

}  // namespace

Task<Accounts> Accounts::load(const Request& request) {
  Accounts accounts;
  if (request.directory == nullptr) co_return accounts;
  accounts.snapshot_ = request.directory->cached();
  if (accounts.snapshot_) co_return accounts;
  CO_TRY_LET(accounts.snapshot_, co_await request.directory->current());
  co_return accounts;
}

Task<Accounts> Accounts::load_for(const Request& request, const AccessSettings& settings) {
  if (!settings.uses_acls() && settings.owner_account() == identity::kDefaultAccount) co_return Accounts();
  co_return co_await load(request);
}

const identity::Account* Accounts::by_canonical_id(std::string_view canonical_id) const {
  if (canonical_id == default_account().canonical_id) return &default_account();
  return snapshot_ ? snapshot_->account_by_canonical_id(canonical_id) : nullptr;
}

const identity::Account* Accounts::by_email(std::string_view email) const {
  if (!snapshot_ || email.empty()) return nullptr;
  const identity::Account* found = nullptr;
  for (const identity::Account* account : snapshot_->accounts()) {
    if (!boost::beast::iequals(account->email, email)) continue;
    if (found != nullptr) return nullptr;  // Ambiguous.
    found = account;
  }
  return found;
}

void Accounts::write_names(XmlWriter& xml, std::string_view account) const {
  const identity::Account* found = &default_account();
  if (account != found->id) found = snapshot_ ? snapshot_->account(account) : nullptr;
  xml.element("ID", found != nullptr ? std::string_view(found->canonical_id) : account);
  if (found != nullptr) xml.element("DisplayName", found->name);
}

void Accounts::write_owner(XmlWriter& xml, std::string_view account, std::string_view tag) const {
  xml.open(tag);
  write_names(xml, account);
  xml.close(tag);
}

Task<ListedOwners> ListedOwners::load(const Request& request) {
  ListedOwners owners;
  CO_TRY_LET(owners.settings_, access_settings(request));
  CO_TRY_LET(owners.accounts_, co_await Accounts::load_for(request, *owners.settings_));
  co_return owners;
}

void ListedOwners::write(XmlWriter& xml, std::string_view stored, std::string_view tag) const {
  accounts_.write_owner(xml, settings_->object_owner(stored), tag);
}

std::string_view writer_account(const Request& request, const AccessSettings& settings) {
  const identity::Principal* principal = request.identity.principal.get();
  if (principal == nullptr || principal->subject == identity::Subject::server_root) return settings.owner_account();
  return principal->account;
}

}  // namespace firn::gateway
