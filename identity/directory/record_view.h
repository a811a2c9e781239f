#pragma once

#include <algorithm>
#include <string_view>
#include <utility>
#include <vector>

#include "firn/base/ascii.h"
#include "firn/identity/directory.h"
#include "records.h"

namespace firn::identity {

/// Implements the lookups of `View` for `Base`, which is a snapshot or a transaction.
template <class Base>
class RecordView : public Base {
 public:
  explicit RecordView(Records records) : records_(std::move(records)) {}
  const Records& records() const { return records_; }

  const Account* account(std::string_view id) const final {
    return records_.template get<Account>(record_key(RecordType::account, id));
  }
  const Account* account_by_canonical_id(std::string_view canonical_id) const final {
    return records_.template get<Account>(canonical_index(canonical_id));
  }
  std::vector<const Account*> accounts() const final {
    return by_name(records_.template list<Account>(record_key(RecordType::account, {})));
  }
  const Entity* entity(EntityKind kind, std::string_view account, std::string_view name) const final {
    return records_.template get<Entity>(entity_index(kind, account, name));
  }
  const Entity* entity_by_id(std::string_view id) const final {
    return records_.template get<Entity>(record_key(RecordType::entity, id));
  }
  std::vector<const Entity*> entities(EntityKind kind, std::string_view account) const final {
    return records_.template list<Entity>(entity_index(kind, account, {}));
  }
  const ManagedPolicy* policy(std::string_view arn) const final { return managed(find_policy(records_, arn)); }
  const ManagedPolicy* policy_by_name(std::string_view account, std::string_view name) const final {
    return managed(find_policy(records_, account, name));
  }
  std::vector<const ManagedPolicy*> policies(std::string_view account) const final {
    auto all = records_.template list<ManagedPolicy>(policy_index(account, {}));
    if (account == kBuiltInAccount) return all;
    const auto built_in = records_.template list<ManagedPolicy>(policy_index(kBuiltInAccount, {}));
    all.insert(all.end(), built_in.begin(), built_in.end());
    return by_name(std::move(all));
  }
  const AccessKey* key(std::string_view id) const final {
    return records_.template get<AccessKey>(record_key(RecordType::key, id));
  }
  std::vector<const AccessKey*> keys(std::string_view account, std::string_view user) const final {
    return records_.template list<AccessKey>(key_index(account, user, {}));
  }
  std::vector<const OidcProvider*> providers(std::string_view account) const final {
    return records_.template list<OidcProvider>(provider_index(account, {}));
  }

 protected:
  Records& mutable_records() { return records_; }

 private:
  static const ManagedPolicy* managed(const Record* record) {
    return record == nullptr ? nullptr : &std::get<ManagedPolicy>(record->value);
  }
  template <class T>
  static std::vector<const T*> by_name(std::vector<const T*> list) {
    std::ranges::stable_sort(list, {}, [](const T* each) { return lower_case(each->name); });
    return list;
  }

  Records records_;
};

}  // namespace firn::identity
