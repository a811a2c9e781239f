#pragma once

#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "firn/identity/position.h"
#include "record_view.h"

namespace firn::identity {

/// A transaction on a private copy of the records.
class Editor final : public RecordView<Transaction> {
 public:
  Editor(const Records& base, Position position, UnixMs now, std::string_view root_access_key)
      : RecordView(base), base_(base), position_(position), now_(now), root_access_key_(root_access_key) {}

  const Records& base() const { return base_; }
  /// The position of the base.
  Position position() const { return position_; }
  UnixMs now() const { return now_; }

  Result<Account> put(Account account) override;
  Result<Entity> put(Entity entity) override;
  Result<ManagedPolicy> put(ManagedPolicy managed) override;
  Result<AccessKey> put(AccessKey key) override;
  Result<OidcProvider> put(OidcProvider provider) override;
  Result<> remove(const Account& account) override;
  Result<> remove(const Entity& entity, bool cascade) override;
  Result<> remove(const ManagedPolicy& managed) override;
  Result<> remove(const AccessKey& key) override;
  Result<> remove(const OidcProvider& provider) override;
  Result<> end_sessions(const OidcProvider& provider, std::string_view user) override;

  /// These three skip the validation.
  Result<> store(RecordType type, std::string_view id, Record::Value value);
  void erase(const std::string& key);
  Result<> apply(const std::string& key, std::string_view value);

  /// The differences from the base, in key order.
  std::vector<RecordChange> changes() const;
  /// The invariants of changes by `put` and `remove`. Errc::internal if one is violated.
  Result<> check_invariants() const;

 private:
  Result<> expect_account(std::string_view id) const;
  Result<> check_references(const Entity& entity) const;
  Result<> check_policy_reference(const std::string& account, const std::string& arn) const;

  const Records base_;
  const Position position_;
  const UnixMs now_;
  const std::string_view root_access_key_;
  std::set<std::string> touched_;
  std::vector<RecordPtr> stored_;  ///< Callers may still refer to a record that they have replaced or removed.
};

}  // namespace firn::identity
