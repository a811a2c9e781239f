#include <gtest/gtest.h>

#include <functional>
#include <string>

#include "editor.h"
#include "firn/identity/sessions.h"

namespace firn::identity {
namespace {

TEST(IdentityInvariants, ADerivedSessionEscapesNoLimitAndNoRevocation) {
  Session parent{.id = "user", .generation = 2, .parent_key = "key", .expires_ms = 1000};
  parent.limits.push_back({.document = "limit"});
  parent.origins.emplace_back("origin", 1);
  parent.web.emplace();
  const auto accepts = [&](const std::function<void(Session&)>& change) {
    Session derived = parent;
    change(derived);
    return check_derived(parent, derived).has_value();
  };
  EXPECT_TRUE(accepts([](Session& each) { each.limits.emplace_back(); }));
  EXPECT_FALSE(accepts([](Session& each) { each.limits.clear(); }));
  EXPECT_FALSE(accepts([](Session& each) { each.limits[0].document = "other"; }));
  EXPECT_FALSE(accepts([](Session& each) { each.parent_key.clear(); }));
  EXPECT_FALSE(accepts([](Session& each) { each.origins.clear(); }));
  EXPECT_FALSE(accepts([](Session& each) { each.web.reset(); }));
  EXPECT_FALSE(accepts([](Session& each) { ++each.expires_ms; }));
  EXPECT_FALSE(accepts([](Session& each) { each.subject = Subject::account_root; }));
  EXPECT_FALSE(accepts([](Session& each) { each.subject = Subject::role; }));
  EXPECT_TRUE(accepts([](Session& each) {
    each.subject = Subject::role;
    each.origins.emplace_back("user", 2);
  }));
  parent.table.emplace();
  EXPECT_FALSE(accepts([](Session& each) { each.table.reset(); }));
}

TEST(IdentityInvariants, AnEditRevivesNoSessionAndLeavesNoKeyWithoutItsUser) {
  Editor first(Records::initial(), {}, 1, "root");
  Entity user = first.put(Entity{.account = std::string(kDefaultAccount), .name = "user", .generation = 1}).value();
  ASSERT_TRUE(first.put(AccessKey{.account = user.account, .user = user.id}));
  EXPECT_TRUE(first.check_invariants());

  Editor lowers(first.records(), {}, 2, "root");
  user.generation = 0;
  ASSERT_TRUE(lowers.store(RecordType::entity, user.id, user));
  EXPECT_FALSE(lowers.check_invariants());

  Editor erases(first.records(), {}, 2, "root");
  for (Editor* editor : {&erases, &first}) {
    editor->erase(record_key(RecordType::entity, user.id));
    EXPECT_FALSE(editor->check_invariants());
  }
}

}  // namespace
}  // namespace firn::identity
