#include "firn/ldap/sync_job.h"

#include <fmt/format.h>

#include <algorithm>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <utility>

#include "firn/base/log.h"
#include "firn/base/numbers.h"
#include "firn/base/try.h"
#include "firn/identity/edits.h"
#include "firn/ldap/entities.h"
#include "sync_notes.h"

namespace firn::ldap {
namespace {

using identity::Entity;
using identity::EntityKind;
using identity::Transaction;
using std::chrono::steady_clock;
using Entities = std::vector<const Entity*>;

/// One or two users who leave are no sign of a wrong setting, even if there are no others.
constexpr std::size_t kPausedRemovalsMin = 3;
/// A node of release 0.3.0 would not end a suspension when an administrator disables the key.
constexpr std::uint32_t kLevelOfSuspendedKeys = 4;
/// Groups are read for at least this long between two checks of the accounts.
constexpr std::chrono::seconds kGroupTimeMin{5};
constexpr int kOverdueIntervals = 3;
constexpr std::chrono::seconds kOverdueMin{20};

/// In the order of their ids.
Entities stored_entities(const identity::View& view, EntityKind kind) {
  Entities entities = view.entities(kind, identity::kDefaultAccount);
  std::erase_if(entities, [](const Entity* entity) { return !is_ldap(*entity); });
  std::ranges::sort(entities, {}, &Entity::id);
  return entities;
}

std::vector<Reference> next_batch(std::span<const Entity* const> rest) {
  std::vector<Reference> batch;
  for (const Entity* const entity : rest.first(std::min(rest.size(), kBatchEntriesMax))) {
    batch.push_back(reference_to(*entity));
  }
  return batch;
}

/// Null if it has changed since the snapshot: a sign-in may have seen a later state of the server.
const Entity* if_unchanged(const identity::View& view, const Entity& seen) {
  const Entity* const now = view.entity_by_id(seen.id);
  return now != nullptr && now->ldap == seen.ldap ? now : nullptr;
}

/// Whether the entry that was found for `entity` belongs to another stored one.
bool is_taken(const identity::View& view, const Entity& entity, const Reference& entry) {
  const bool is_unused = view.entity(entity.kind, entity.account, entry.dn) == nullptr;
  if (entry_of(entity).id == entry.id && is_unused) return false;
  const Entity* const owner = find_stored(view, entity.kind, entry);
  return owner != nullptr && owner->id != entity.id;
}

/// A check of all accounts, and then of all stored groups. It continues after a failure.
struct AccountPass {
  identity::SnapshotPtr snapshot;
  Entities users, groups;
  std::size_t users_done = 0, groups_done = 0;
  std::size_t present = 0;     ///< The users that had access, and for which the server responded.
  Entities deleted, filtered;  ///< The missing users among them.
  bool is_decided = false;
};

/// The job's state while this node runs it. An entry that fails does not stop a run.
class Sync {
 public:
  Sync(Server& server, identity::Directory& directory, metadata::Client& metadata, std::chrono::seconds interval)
      : server_(server), directory_(directory), metadata_(metadata), status_(server.sync_status), interval_(interval) {
    status_ = {.users = {}, .overdue_after = std::max(kOverdueIntervals * interval, kOverdueMin)};
  }

  Task<jobs::Outcome> step(jobs::Run& run) {
    using Kind = jobs::Outcome::Kind;
    const Result<> writable = co_await directory_.change([](Transaction&) { return Result<>(); });
    if (writable.code() == Errc::read_only_replica) {
      status_.users.clear();
      status_.paused_removals = 0;
      pass_.reset();
      co_return jobs::Outcome{Kind::idle, "another site manages identities"};
    }
    CO_TRY(writable);
    CO_TRY_LET(const identity::SnapshotPtr snapshot, co_await directory_.current());
    track(stored_entities(*snapshot, EntityKind::user));
    if (!pass_) {
      pass_ = {.snapshot = snapshot,
               .users = stored_entities(*snapshot, EntityKind::user),
               .groups = stored_entities(*snapshot, EntityKind::group)};
    }
    CO_TRY(co_await check_accounts(*pass_, run));
    pass_.reset();
    CO_TRY_LET(const bool is_finished, co_await read_memberships(run));
    if (!is_finished) co_return jobs::Outcome{Kind::more, "reading the users' groups"};
    co_return finish();
  }

 private:
  Result<jobs::Outcome> finish() {
    using Kind = jobs::Outcome::Kind;
    const std::size_t failed = std::exchange(failed_, {}).size(), changed = std::exchange(changed_, 0);
    const std::size_t users = status_.users.size();
    if (failed != 0)
      return error(failure_.code, fmt::format("cannot check {} LDAP entries; {}", failed, failure_.detail));
    if (status_.paused_removals != 0) {
      return jobs::Outcome{Kind::idle, fmt::format("paused the removal of {} users", status_.paused_removals)};
    }
    if (changed == 0) return jobs::Outcome{Kind::idle, fmt::format("{} users are unchanged", users)};
    return jobs::Outcome{Kind::worked, fmt::format("updated {} of {} users", changed, users)};
  }

  void track(const Entities& users) {
    std::map<std::string, SyncStatus::User> tracked;
    for (const Entity* const user : users) {
      tracked[user->id] = entry_of(*user).is_absent ? SyncStatus::User{} : status_.users[user->id];
    }
    status_.users = std::move(tracked);
  }

  void note_failure(const Entity& entity, const Error& failure) {
    if (failed_.empty()) failure_ = failure;
    failed_.insert(entity.id);
  }

  Task<> check_accounts(AccountPass& pass, jobs::Run& run) {
    if (pass.users_done == 0) closed_.clear();
    while (pass.users_done < pass.users.size()) {
      if (run.stopping()) co_return Errc::cancelled;
      const auto rest = std::span(pass.users).subspan(pass.users_done);
      CO_TRY_LET(const auto states, co_await server_.check_accounts(next_batch(rest)));
      for (std::size_t i = 0; i < states.size(); ++i) co_await apply_state(pass, *rest[i], states[i]);
      pass.users_done += states.size();
    }
    if (!std::exchange(pass.is_decided, true)) CO_TRY(co_await remove_missing(pass, run));
    while (pass.groups_done < pass.groups.size()) {
      if (run.stopping()) co_return Errc::cancelled;
      const auto rest = std::span(pass.groups).subspan(pass.groups_done);
      CO_TRY_LET(const auto found, co_await server_.read_groups(next_batch(rest)));
      CO_TRY(co_await apply_batch(rest, found));
      pass.groups_done += found.size();
    }
    co_return Unit{};
  }

  boost::asio::awaitable<void> apply_state(AccountPass& pass, const Entity& user, const Result<AccountState>& state) {
    if (!state) co_return note_failure(user, state.error());
    const bool had_access = !entry_of(user).is_absent || std::ranges::any_of(pass.snapshot->keys(user.account, user.id),
                                                                             &identity::AccessKey::active);
    if (had_access) ++pass.present;
    status_.users[user.id].is_state_hidden = *state == AccountState::hidden;
    if (is_open(*state)) co_return;
    closed_.insert(user.id);
    if (!had_access) co_return;
    if (*state == AccountState::deleted) co_return pass.deleted.push_back(&user);
    if (*state == AccountState::filtered) co_return pass.filtered.push_back(&user);
    co_await remove(user, *state == AccountState::expired ? "has expired" : "is disabled");
  }

  /// A wrong base makes most users look deleted. A wrong filter does not, so deletions still apply then.
  Task<> remove_missing(const AccountPass& pass, jobs::Run& run) {
    const auto is_most = [&pass](std::size_t count) { return count >= kPausedRemovalsMin && 2 * count > pass.present; };
    const std::size_t missing = pass.deleted.size() + pass.filtered.size();
    std::size_t paused = is_most(pass.deleted.size()) ? missing : is_most(missing) ? pass.filtered.size() : 0;
    CO_TRY_LET(const std::string confirmed, co_await read_note(metadata_, kConfirmedNote));
    if (paused <= parse_number<std::size_t>(confirmed).value_or(0)) paused = 0;
    for (const Entity* const user : pass.deleted) {
      if (paused < missing && !run.stopping()) co_await remove(*user, "is deleted or outside the user base");
    }
    for (const Entity* const user : pass.filtered) {
      if (paused == 0 && !run.stopping()) co_await remove(*user, "does not match the user filter");
    }
    CO_TRY(co_await write_note(metadata_, kPausedNote, paused == 0 ? "" : std::to_string(paused)));
    if (std::exchange(status_.paused_removals, paused) != paused && paused != 0) {
      log::warn("paused the removal of {} of {} LDAP users: check the settings, or run 'firn ldap confirm-removals'",
                paused, pass.present);
    }
    if (confirmed.empty()) co_return Unit{};
    co_return co_await write_note(metadata_, kConfirmedNote, "");
  }

  Result<> end_access(Transaction& changes, const Entity& user, std::string_view reason) {
    TRY(shut_out(changes, user,
                 metadata_.applied_feature_level() >= kLevelOfSuspendedKeys ? Keys::suspend : Keys::disable));
    log::info("ending the sessions and disabling the keys of {}: its LDAP entry {}", user.name, reason);
    ++changed_;
    return {};
  }

  boost::asio::awaitable<void> remove(const Entity& user, std::string_view reason) {
    const Result<> removed = co_await directory_.change([&](Transaction& changes) -> Result<> {
      const Entity* const now = if_unchanged(changes, user);
      return now == nullptr ? Result<>() : end_access(changes, Entity(*now), reason);
    });
    if (!removed) note_failure(user, removed.error());
  }

  /// Continues at the stored cursor, until the accounts are due again. Returns whether it has reached the last user.
  Task<bool> read_memberships(jobs::Run& run) {
    const auto end = steady_clock::now() + std::max(interval_, kGroupTimeMin);
    CO_TRY_LET(const std::string cursor, co_await read_note(metadata_, kCursorNote));
    CO_TRY_LET(const identity::SnapshotPtr snapshot, co_await directory_.current());
    Entities users = stored_entities(*snapshot, EntityKind::user);
    const std::size_t total = users.size();
    std::erase_if(users, [&](const Entity* user) { return user->id <= cursor || closed_.contains(user->id); });
    for (std::span rest(users); !rest.empty();) {
      if (run.stopping() || steady_clock::now() >= end) co_return false;
      CO_TRY_LET(const auto people, co_await server_.read_users(next_batch(rest)));
      CO_TRY(co_await apply_batch(rest, people));
      const std::string& last = rest[people.size() - 1]->id;
      rest = rest.subspan(people.size());
      if (!rest.empty()) CO_TRY(co_await write_note(metadata_, kCursorNote, last));
      run.set_progress({total - rest.size(), total});
    }
    CO_TRY(co_await write_note(metadata_, kCursorNote, ""));
    co_return true;
  }

  /// In one transaction, because the move of a unit changes all its entries.
  template <class T>
  Task<> apply_batch(std::span<const Entity* const> seen, const std::vector<Result<T>>& found) {
    Entities checked;
    const identity::Edit edit = [&](Transaction& changes) -> Result<> {
      checked.clear();
      std::optional<GroupNames> names;
      for (std::size_t i = 0; i < found.size(); ++i) {
        const Entity* const now = if_unchanged(changes, *seen[i]);
        Result<> applied;
        if (found[i].code() == Errc::identity_provider_unavailable) {
          applied = found[i].error();
        } else if constexpr (std::is_same_v<T, Group>) {
          if (now != nullptr) applied = apply_group(changes, *now, found[i]);
        } else if (now != nullptr) {
          applied = apply_user(changes, *now, found[i], names ? *names : names.emplace(changes));
        }
        if (!applied) note_failure(*seen[i], applied.error());
        if (applied && found[i] && std::is_same_v<T, Person>) checked.push_back(seen[i]);
      }
      return {};
    };
    CO_TRY(co_await directory_.change(edit));
    for (const Entity* const user : checked) status_.users[user->id].checked = steady_clock::now();
    co_return Unit{};
  }

  static Result<> apply_group(Transaction& changes, Entity group, const Result<Group>& found) {
    const bool is_present = found && !is_taken(changes, group, *found);
    identity::LdapEntry entry = is_present ? group_entry(group, *found) : entry_of(group);
    entry.is_absent = !is_present;
    if (group.ldap == entry) return {};
    if (!is_present)
      log::warn("the policies of the group {} apply to nobody: LDAP no longer has it, or the group filter excludes it",
                group.name);
    group.ldap = std::move(entry);
    TRY(changes.put(std::move(group)));
    return {};
  }

  Result<> apply_user(Transaction& changes, Entity user, const Result<Person>& person, const GroupNames& names) {
    if (person.code() == Errc::no_such_entity) return {};  // The next check of the accounts decides.
    if (!person || is_taken(changes, user, *person)) {
      if (entry_of(user).is_absent) return {};
      return end_access(changes, user, person ? "belongs to another user" : "is unusable. " + person.error().message);
    }
    if (may_be_namesake(user, *person)) return {};
    identity::LdapEntry entry = names.entry_for(&user, *person);
    if (user.ldap == entry) return {};
    TRY(update_user(changes, std::move(user), std::move(entry)));
    ++changed_;
    return {};
  }

  Server& server_;
  identity::Directory& directory_;
  metadata::Client& metadata_;
  SyncStatus& status_;
  const std::chrono::seconds interval_;
  std::optional<AccountPass> pass_;
  std::set<std::string> closed_;  // The users without an open account in the last pass.
  std::set<std::string> failed_;
  std::size_t changed_ = 0;
  Error failure_;
};

}  // namespace

jobs::Job sync_job(Server& server, identity::Directory& directory, std::chrono::seconds interval) {
  // Shared, because a job's step must be copyable.
  const auto step = [&server, &directory, interval, sync = std::make_shared<std::optional<Sync>>()](jobs::Run& run) {
    if (run.first() || !*sync) sync->emplace(server, directory, run.context().metadata, interval);
    return (*sync)->step(run);
  };
  return {.name = std::string(kSyncJob),
          .scope = jobs::Scope::cluster_leader,
          .interval = interval,
          .step = step,
          .retry_max = std::min<std::chrono::milliseconds>(interval, std::chrono::minutes(1)),
          .fenced = false};
}

}  // namespace firn::ldap
