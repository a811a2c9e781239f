#include "firn/identity/directory.h"

#include <gtest/gtest.h>

#include <chrono>
#include <functional>
#include <future>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "firn/base/random_bytes.h"
#include "firn/base/try.h"
#include "firn/identity/replication.h"
#include "firn/identity/sessions.h"
#include "firn/metadata/entries.h"
#include "journal.h"
#include "test_node.h"
#include "token.h"

namespace firn::identity {
namespace {

constexpr const char* kAllow =
    R"({"Version":"2012-10-17","Statement":[{"Effect":"Allow","Action":"s3:GetObject","Resource":"*"}]})";
constexpr const char* kDeny =
    R"({"Version":"2012-10-17","Statement":[{"Effect":"Deny","Action":"s3:GetObject","Resource":"*"}]})";
constexpr const char* kReadWrite = "arn:aws:iam::aws:policy/readwrite";
constexpr const char* kReadOnly = "arn:aws:iam::aws:policy/readonly";
constexpr UnixMs kHourMs = 3'600'000;

using Edit = std::function<Result<>(Transaction&)>;

UnixMs now() { return system_clock_source().now_unix_ms(); }

/// A user whose access key has its name.
Result<> add_user(Transaction& transaction, const std::string& name) {
  Entity wanted{.account = std::string(kDefaultAccount), .name = name, .attached = {kReadWrite}};
  TRY_LET(const Entity user, transaction.put(std::move(wanted)));
  TRY(transaction.put(AccessKey{.id = name, .account = user.account, .user = user.id}));
  return {};
}

const Entity* user_in(const View& view, const std::string& name) {
  return view.entity(EntityKind::user, kDefaultAccount, name);
}

/// A directory on a real metadata node. Other sites read it as their upstream.
class Site final : public Upstream {
 public:
  Site() {
    EXPECT_TRUE(node.start());
    EXPECT_TRUE(node.run(node.node().raise_level()));
    restart();
  }

  void restart(const std::string& root_secret = "root-secret") {
    directory = std::make_unique<Directory>(node.client(), system_clock_source(), "root", root_secret);
    replication.emplace(*directory);
  }
  SnapshotPtr snapshot() { return node.run(directory->current()).value(); }
  Result<> change(Edit edit) { return node.run(directory->change(std::move(edit))); }
  Result<> add(const std::string& name) {
    return change([&](Transaction& transaction) { return add_user(transaction, name); });
  }
  Result<> remove(const std::string& name) {
    return change([&](Transaction& transaction) { return transaction.remove(*user_in(transaction, name), true); });
  }
  Result<> edit_user(const std::string& name, const std::function<void(Entity&)>& edit) {
    return change([&](Transaction& transaction) -> Result<> {
      Entity user = *user_in(transaction, name);
      edit(user);
      TRY(transaction.put(std::move(user)));
      return {};
    });
  }
  Result<> edit_key(const std::string& key_id, const std::function<void(AccessKey&)>& edit) {
    return change([&](Transaction& transaction) -> Result<> {
      AccessKey key = *transaction.key(key_id);
      edit(key);
      TRY(transaction.put(std::move(key)));
      return {};
    });
  }

  bool accepts(const std::string& key) { return snapshot()->signer(key, now()) != nullptr; }
  Result<SignerPtr> open(const TemporaryCredentials& credentials, UnixMs at = now()) {
    return snapshot()->session_signer(credentials.access_key, credentials.token, at);
  }
  TemporaryCredentials issue(Session session) {
    session.issued_ms = now();
    session.expires_ms = session.issued_ms + kHourMs;
    return node.run(directory->issue(std::move(session))).value();
  }
  TemporaryCredentials issue(const std::string& key) {
    return issue(snapshot()->signer(key, now())->principal->session);
  }

  Result<> lead(std::uint64_t term, std::vector<Uuid> readers = {}, std::vector<Uuid> former = {}) {
    return node.run(replication->manage({term, std::move(readers), std::move(former), true}));
  }
  Result<Standing> pull(Site& from, bool is_home = true) {
    return node.run(replication->pull({from.id, "other", is_home}, from));
  }
  Task<Delta> read(Cursor cursor) override { return replication->read(std::move(cursor)); }
  Task<> replay(std::vector<MissedRevocation> missed) override { return replication->replay(std::move(missed)); }

  const Uuid id = random_uuid();
  metadata::TestNode node{1, 0};
  std::unique_ptr<Directory> directory;
  std::optional<Replication> replication;
};

Edit many_users(int count) {
  return [count](Transaction& transaction) -> Result<> {
    for (int i = 0; i < count; ++i) TRY(add_user(transaction, "user-" + std::to_string(i)));
    return {};
  };
}

TEST(Directory, RejectsInvalidRecordsAndChangesNothing) {
  Site site;
  ASSERT_TRUE(site.add("alice"));
  EXPECT_EQ(site.add("ALICE").code(), Errc::entity_already_exists);
  EXPECT_EQ(site.add("root").code(), Errc::entity_already_exists);
  for (const char* name : {"", "a/b", "any*", " lead", "new\nline", "\xC0\xAF"}) {
    EXPECT_EQ(site.add(name).code(), Errc::validation_error) << name;
  }
  const auto edit = [&site](const std::function<void(Entity&)>& how) { return site.edit_user("alice", how).code(); };
  EXPECT_EQ(edit([](Entity& user) { user.inline_policies = {{"broken", "{"}}; }), Errc::malformed_policy);
  EXPECT_EQ(edit([](Entity& user) { user.attached = {"arn:aws:iam::aws:policy/none"}; }), Errc::no_such_entity);
  EXPECT_EQ(edit([](Entity& user) { user.groups = {user.id}; }), Errc::no_such_entity);
  const Edit remove = [](Transaction& transaction) {
    return transaction.remove(*user_in(transaction, "alice"), false);
  };
  EXPECT_EQ(site.change(remove).code(), Errc::delete_conflict);
  EXPECT_EQ(site.snapshot()->entities(EntityKind::user, kDefaultAccount).size(), 1U);
  EXPECT_EQ(site.snapshot()->signer("alice", now())->principal->policies.size(), 1U);
}

TEST(Directory, KeepsOldSnapshotsAndFollowsARename) {
  Site site;
  ASSERT_TRUE(site.add("alice"));
  const SnapshotPtr before = site.snapshot();
  ASSERT_TRUE(site.edit_user("alice", [](Entity& user) { user.name = "bob"; }));
  EXPECT_EQ(site.snapshot()->signer("alice", now())->principal->name, "bob");
  EXPECT_EQ(user_in(*site.snapshot(), "alice"), nullptr);
  EXPECT_EQ(before->signer("alice", now())->principal->name, "alice");
}

TEST(Directory, ShowsALargeTransactionWholeOrNotAtAll) {
  constexpr int kUsers = 2000;
  Site site;
  Directory other(site.node.client(), system_clock_source(), "root", "root-secret");
  auto done = begin_on(site.node.runtime().io(0), site.directory->change(many_users(kUsers)));
  for (bool is_done = false; !is_done;) {
    is_done = done.wait_for(std::chrono::seconds(0)) == std::future_status::ready;
    const std::size_t followed =
        site.node.run(other.current()).value()->entities(EntityKind::user, kDefaultAccount).size();
    const std::size_t loaded =
        site.node.run(load_directory(site.node.client())).value().records.list<AccessKey>("k/").size();
    for (const std::size_t seen : {followed, loaded}) ASSERT_TRUE(seen == kUsers || (seen == 0 && !is_done)) << seen;
  }
  EXPECT_TRUE(done.get());
}

TEST(Directory, LosesNoneOfConcurrentChanges) {
  constexpr int kChanges = 40;
  Site site;
  ASSERT_TRUE(site.add("alice"));
  Directory other(site.node.client(), system_clock_source(), "root", "root-secret");
  const Edit count = [](Transaction& transaction) -> Result<> {
    Entity user = *user_in(transaction, "alice");
    ++user.generation;
    TRY(transaction.put(std::move(user)));
    return {};
  };
  std::vector<std::future<Result<>>> changes;
  changes.reserve(kChanges);
  for (int i = 0; i < kChanges; ++i) {
    changes.push_back(begin_on(site.node.runtime().io(0), (i % 2 == 0 ? other : *site.directory).change(count)));
  }
  for (auto& change : changes) EXPECT_TRUE(change.get());
  site.restart();
  EXPECT_EQ(user_in(*site.snapshot(), "alice")->generation, kChanges);
}

TEST(Directory, ReloadsAndResyncsWhenTheLogHasAGap) {
  Site site, copy;
  ASSERT_TRUE(site.lead(1));
  ASSERT_TRUE(site.add("alice"));
  ASSERT_TRUE(copy.pull(site));
  Directory other(site.node.client(), system_clock_source(), "root", "root-secret");
  ASSERT_NE(site.node.run(other.current()).value()->key("alice"), nullptr);
  ASSERT_TRUE(site.remove("alice"));
  ASSERT_TRUE(site.add("bob"));
  metadata::ChangeEntries trim;
  trim.changes.push_back(
      {.action = metadata::EntryChange::Action::remove, .kind = "iam-log", .key = "0000000000000003"});
  ASSERT_TRUE(site.node.run(site.node.client().execute(trim)));
  ASSERT_TRUE(copy.pull(site));
  for (const SnapshotPtr& snapshot : {site.node.run(other.current()).value(), copy.snapshot()}) {
    EXPECT_EQ(snapshot->key("alice"), nullptr);
    EXPECT_NE(snapshot->key("bob"), nullptr);
  }
}

TEST(Session, IsShortAndWorksOnlyUnchangedWithItsKeyAndInTime) {
  Site site;
  ASSERT_TRUE(site.add("alice"));
  Session session = site.snapshot()->signer("alice", now())->principal->session;
  session.limits.push_back({.document = kAllow});
  const TemporaryCredentials issued = site.issue(session);
  EXPECT_LT(issued.token.size(), 256U);
  EXPECT_EQ(site.open(issued).value()->secret_key, issued.secret_key);
  EXPECT_EQ(site.open(issued).value()->principal->limits.size(), 1U);
  EXPECT_EQ(site.open(issued, issued.expires_ms).code(), Errc::expired_token);
  EXPECT_EQ(site.open({.access_key = site.issue("alice").access_key, .token = issued.token}).code(),
            Errc::invalid_token);
  for (std::size_t i = 0; i < issued.token.size(); ++i) {
    TemporaryCredentials changed = issued;
    changed.token[i] = changed.token[i] == 'A' ? 'B' : 'A';
    EXPECT_EQ(site.open(changed).code(), Errc::invalid_token) << i;
  }
  session.expires_ms = now() + kHourMs;
  session.context = {{"noise", random_text("abcdefghijklmnopqrstuvwxyz", 2 * kTokenBytesMax)}};
  EXPECT_EQ(site.node.run(site.directory->issue(session)).code(), Errc::packed_policy_too_large);
}

TEST(Session, EndsWithItsPrincipalAndItsParentKey) {
  Site site;
  const std::vector<std::function<Result<>(const std::string&)>> revocations{
      [&](const auto& name) { return site.edit_user(name, [](Entity& user) { user.enabled = false; }); },
      [&](const auto& name) { return site.edit_user(name, [](Entity& user) { ++user.generation; }); },
      [&](const auto& name) { return site.edit_key(name, [](AccessKey& key) { key.active = false; }); },
      [&](const auto& name) { return site.edit_key(name, [](AccessKey& key) { key.secret = "another-secret"; }); },
      [&](const auto& name) { return site.edit_key(name, [](AccessKey& key) { key.expires_ms = 1; }); },
      [&](const auto& name) { return site.node.run(site.replication->set_blocked(name, true)); },
      [&](const auto& name) { return site.remove(name) ? site.add(name) : Errc::internal; }};
  for (std::size_t i = 0; i < revocations.size(); ++i) {
    const std::string name = "user-" + std::to_string(i);
    ASSERT_TRUE(site.add(name));
    const TemporaryCredentials issued = site.issue(name);
    ASSERT_TRUE(site.open(issued));
    ASSERT_TRUE(revocations[i](name));
    EXPECT_EQ(site.open(issued).code(), Errc::access_denied) << i;
  }
}

TEST(Session, OfTheRootEndsWithItsSecretAndStaysAtItsSite) {
  Site site, copy;
  ASSERT_TRUE(site.lead(1));
  const TemporaryCredentials issued = site.issue(server_root()->session);
  ASSERT_TRUE(copy.pull(site));
  EXPECT_TRUE(copy.open(copy.issue(server_root()->session)));
  EXPECT_TRUE(site.open(issued));
  EXPECT_EQ(copy.open(issued).code(), Errc::invalid_token);
  site.restart("another-secret");
  EXPECT_EQ(site.open(issued).code(), Errc::invalid_token);

  const TokenKeys keys{.shared = "known to other sites", .local = "local"};
  const TemporaryCredentials forged = seal_token({.session = server_root()->session}, keys, false).value();
  EXPECT_EQ(open_token(forged.access_key, forged.token, keys).code(), Errc::invalid_token);
}

TEST(Session, OfAWebIdentityHasThePoliciesOfItsClaim) {
  Site site;
  WebIdentity web{.provider = {.account = std::string(kDefaultAccount), .url = "https://login.example.com"}};
  web.provider.policy_claim = "policy";
  ASSERT_TRUE(site.change([&web](Transaction& transaction) -> Result<> {
    TRY_LET(web.provider, transaction.put(web.provider));
    return {};
  }));
  web.claims = {{"policy", "unknown"}, {"other", "readwrite"}};
  EXPECT_EQ(web_identity_session(*site.snapshot(), web, now()).code(), Errc::access_denied);
  web.claims.emplace_back("policy", "readonly , writeonly,readonly");
  const TemporaryCredentials issued = site.issue(web_identity_session(*site.snapshot(), web, now()).value());
  EXPECT_EQ(site.open(issued).value()->principal->policies.size(), 2U);
  ASSERT_TRUE(site.change([&web](Transaction& transaction) { return transaction.remove(web.provider); }));
  EXPECT_EQ(site.open(issued).code(), Errc::access_denied);
}

TEST(Replication, CopiesManyPagesAndThenChanges) {
  Site home, copy;
  ASSERT_TRUE(home.change(many_users(3000)));
  ASSERT_TRUE(home.lead(1, {copy.id}));
  ASSERT_TRUE(copy.pull(home));
  EXPECT_EQ(copy.snapshot()->entities(EntityKind::user, kDefaultAccount).size(), 3000U);
  EXPECT_EQ(copy.add("alice").code(), Errc::read_only_replica);
  const TemporaryCredentials issued = copy.issue("user-1");
  EXPECT_TRUE(home.open(issued));
  ASSERT_TRUE(home.remove("user-2"));
  ASSERT_TRUE(copy.pull(home));
  EXPECT_FALSE(copy.accepts("user-2"));
  ASSERT_TRUE(home.lead(1, {}, {copy.id}));
  EXPECT_EQ(home.open(issued).code(), Errc::invalid_token);
}

TEST(Replication, KeepsASitesOwnIdentities) {
  Site home, other;
  ASSERT_TRUE(home.lead(1));
  ASSERT_TRUE(home.add("alice"));
  ASSERT_TRUE(other.add("bob"));
  EXPECT_EQ(other.pull(home).code(), Errc::site_conflict);
  EXPECT_TRUE(other.accepts("bob"));
  ASSERT_TRUE(other.remove("bob"));
  ASSERT_TRUE(other.pull(home));
  EXPECT_TRUE(other.accepts("alice"));
}

TEST(Replication, RepeatsTheRevocationsThatAPromotedSiteMissedAndNoGrants) {
  Site old, promoted, third;
  ASSERT_TRUE(old.lead(1));
  for (const char* name : {"deleted", "detached", "denied", "granted", "rotated", "reused"}) ASSERT_TRUE(old.add(name));
  ASSERT_TRUE(promoted.pull(old));
  ASSERT_TRUE(old.remove("deleted"));
  ASSERT_TRUE(old.remove("reused"));
  ASSERT_TRUE(old.edit_user("detached", [](Entity& user) { user.attached.clear(); }));
  ASSERT_TRUE(old.edit_user("denied", [](Entity& user) { user.inline_policies = {{"stop", kDeny}}; }));
  ASSERT_TRUE(old.edit_user("granted", [](Entity& user) { user.inline_policies = {{"more", kAllow}}; }));
  ASSERT_TRUE(old.edit_key("rotated", [](AccessKey& key) { key.secret = "another-secret"; }));
  ASSERT_TRUE(third.pull(old));

  ASSERT_TRUE(promoted.lead(2));
  ASSERT_TRUE(promoted.edit_user("detached", [](Entity& user) { user.attached.emplace_back(kReadOnly); }));
  ASSERT_TRUE(promoted.remove("reused"));
  ASSERT_TRUE(promoted.add("reused"));
  // Only the manager can repeat them, so a copy through another site must wait.
  EXPECT_EQ(third.pull(promoted, false).code(), Errc::replica_not_ready);
  ASSERT_TRUE(third.pull(promoted));
  ASSERT_TRUE(old.pull(promoted));
  for (Site* const site : {&old, &promoted, &third}) {
    const SnapshotPtr snapshot = site->snapshot();
    EXPECT_FALSE(site->accepts("deleted"));
    EXPECT_TRUE(site->accepts("reused"));
    EXPECT_EQ(user_in(*snapshot, "detached")->attached, std::vector<std::string>{kReadOnly});
    EXPECT_EQ(user_in(*snapshot, "denied")->inline_policies.size(), 1U);
    EXPECT_TRUE(user_in(*snapshot, "granted")->inline_policies.empty());
    EXPECT_EQ(snapshot->key("rotated")->secret, "another-secret");
  }
}

}  // namespace
}  // namespace firn::identity
