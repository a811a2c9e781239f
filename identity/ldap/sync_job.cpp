#include "firn/ldap/sync_job.h"

#include <fmt/format.h>

#include <algorithm>
#include <functional>
#include <span>
#include <utility>

#include "firn/base/log.h"
#include "firn/base/try.h"
#include "firn/ldap/entities.h"

namespace firn::ldap {
namespace {

using identity::Entity;

constexpr std::size_t kUsersPerBatch = 200;

/// One comparison of all stored users with the server. A user that fails does not stop it.
class Sync {
 public:
  Sync(Server& server, identity::Directory& directory) : server_(server), directory_(directory) {}

  Task<jobs::Outcome> run(jobs::Run& run) {
    CO_TRY_LET(snapshot_, co_await directory_.current());
    const std::vector<const Entity*> users = stored_entities(identity::EntityKind::user);
    for (std::span rest(users); !rest.empty() && !run.stopping();) {
      const auto batch = rest.first(std::min(rest.size(), kUsersPerBatch));
      rest = rest.subspan(batch.size());
      const Result<> compared = co_await compare(batch);
      if (compared.code() == Errc::read_only_replica) co_return idle("another site manages identities");
      CO_TRY(compared);
    }
    const Result<> marked = co_await mark_groups();
    if (marked.code() != Errc::read_only_replica) CO_TRY(marked);
    if (failed_ != 0) {
      co_return error(failure_.code, fmt::format("cannot check {} LDAP users; {}", failed_, failure_.detail));
    }
    if (changed_ == 0) co_return idle(fmt::format("{} users are unchanged", users.size()));
    co_return jobs::Outcome{jobs::Outcome::Kind::worked, fmt::format("updated {} of {} users", changed_, users.size())};
  }

 private:
  static jobs::Outcome idle(std::string reason) { return {jobs::Outcome::Kind::idle, std::move(reason)}; }

  std::vector<const Entity*> stored_entities(identity::EntityKind kind) const {
    std::vector<const Entity*> entities = snapshot_->entities(kind, identity::kDefaultAccount);
    std::erase_if(entities, [](const Entity* entity) { return !is_ldap(*entity); });
    return entities;
  }

  static std::vector<std::string> names_of(std::span<const Entity* const> entities) {
    std::vector<std::string> names(entities.size());
    std::ranges::transform(entities, names.begin(), &Entity::name);
    return names;
  }

  /// A group that was renamed or deleted has no members, so its policies no longer apply, also those with a Deny.
  Task<> mark_groups() {
    const std::vector<const Entity*> groups = stored_entities(identity::EntityKind::group);
    CO_TRY_LET(const auto found, co_await server_.find_groups(names_of(groups)));
    for (std::size_t i = 0; i < groups.size(); ++i) {
      const identity::LdapEntry entry{.login = {}, .groups = {}, .is_absent = !found[i]};
      if (found[i].code() == Errc::identity_provider_unavailable || groups[i]->ldap == entry) continue;
      std::function<Result<>(identity::Transaction&)> edit = [&](identity::Transaction& changes) -> Result<> {
        const Entity* const now = changes.entity_by_id(groups[i]->id);
        if (now == nullptr) return {};
        Entity marked = *now;
        marked.ldap = entry;
        TRY(changes.put(std::move(marked)));
        return {};
      };
      CO_TRY(co_await directory_.change(std::move(edit)));
      if (entry.is_absent)
        log::warn("the policies of the group {} apply to nobody: LDAP no longer has it", groups[i]->name);
    }
    co_return Unit{};
  }

  Task<> compare(std::span<const Entity* const> users) {
    CO_TRY_LET(const std::vector<Result<Person>> people, co_await server_.find_users(names_of(users)));
    for (std::size_t i = 0; i < users.size(); ++i) {
      const Result<> applied = co_await apply(*users[i], people[i]);
      if (applied.code() == Errc::read_only_replica) co_return applied;
      if (!applied && failed_++ == 0) failure_ = applied.error();
    }
    co_return Unit{};
  }

  bool is_shut_out(const Entity& user) const {
    const auto is_active = [](const identity::AccessKey* key) { return key->active; };
    return user.ldap && user.ldap->is_absent && std::ranges::none_of(snapshot_->keys(user.account, user.id), is_active);
  }

  Task<> apply(const Entity& user, const Result<Person>& person) {
    const bool has_left = person.code() == Errc::no_such_entity || person.code() == Errc::limit_exceeded;
    if (!person && !has_left) co_return person.error();
    if (has_left ? is_shut_out(user) : is_current(user, *person)) co_return Unit{};
    std::function<Result<>(identity::Transaction&)> edit = [&](identity::Transaction& changes) -> Result<> {
      const Entity* const now = changes.entity_by_id(user.id);
      // A sign-in since the snapshot may have seen a later state of the server.
      if (now == nullptr || now->ldap != user.ldap) return {};
      if (has_left) return shut_out(changes, *now);
      Person stored = *person;
      stored.dn = user.name;
      TRY(put_user(changes, stored));
      return {};
    };
    CO_TRY(co_await directory_.change(std::move(edit)));
    if (has_left) log::info("ended the sessions and disabled the keys of an LDAP user. {}", person.error().message);
    ++changed_;
    co_return Unit{};
  }

  Server& server_;
  identity::Directory& directory_;
  identity::SnapshotPtr snapshot_;
  std::size_t changed_ = 0, failed_ = 0;
  Error failure_;
};

Task<jobs::Outcome> sync_once(Server& server, identity::Directory& directory, jobs::Run& run) {
  Sync sync(server, directory);
  co_return co_await sync.run(run);
}

}  // namespace

jobs::Job sync_job(Server& server, identity::Directory& directory, std::chrono::seconds interval) {
  return {.name = "ldap-sync",
          .scope = jobs::Scope::cluster_leader,
          .interval = interval,
          .step = [&server, &directory](jobs::Run& run) { return sync_once(server, directory, run); },
          .retry_max = std::min<std::chrono::milliseconds>(interval, std::chrono::minutes(1)),
          .fenced = false};
}

}  // namespace firn::ldap
