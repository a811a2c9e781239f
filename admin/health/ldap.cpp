// The checks of LDAP's users and groups. Only the node that runs the sync job finds anything.
#include <fmt/format.h>

#include <algorithm>
#include <chrono>

#include "firn/base/try.h"
#include "firn/identity/edits.h"
#include "firn/ldap/entities.h"
#include "firn/ldap/sync_job.h"
#include "firn/node/background_jobs.h"
#include "firn/node/node.h"
#include "health/checks.h"

namespace firn::server::health {
namespace {

void add_ldap_users(const identity::View& view, const ldap::SyncStatus& status, Findings& findings) {
  std::vector<std::string_view> hidden;
  for (const auto& [id, last] : status.users) {
    const identity::Entity* const user = view.entity_by_id(id);
    if (user == nullptr || !user->enabled || ldap::entry_of(*user).is_absent) continue;
    if (last.is_state_hidden) hidden.push_back(user->name);
    if (std::chrono::steady_clock::now() - last.checked <= status.overdue_after) continue;
    findings.add("ldap_user_unchecked", user->name,
                 fmt::format("LDAP user {} keeps its rights, but has not passed a check for over {} seconds",
                             user->name, status.overdue_after.count()));
  }
  if (!hidden.empty()) {
    findings.add("ldap_state_unreadable", "",
                 fmt::format("The search account cannot read the account state or expiry of {}, such as {}",
                             count_of(hidden.size(), "LDAP user"), hidden.front()));
  }
  if (status.paused_removals != 0) {
    findings.add("ldap_removals_paused", "",
                 fmt::format("Most LDAP users are missing from the directory, so the removal of {} is paused",
                             count_of(status.paused_removals, "user")));
  }
}

void add_ldap_groups(const identity::View& view, Findings& findings) {
  for (const identity::Entity* const group : view.entities(identity::EntityKind::group, identity::kDefaultAccount)) {
    const bool has_policies = !group->attached.empty() || !group->inline_policies.empty();
    if (!group->enabled || !has_policies || !ldap::entry_of(*group).is_absent) continue;
    findings.add(
        "ldap_group_absent", group->name,
        fmt::format("LDAP no longer has group {}, or the group filter excludes it, so its Deny no longer applies",
                    group->name));
  }
  for (const identity::Entity* const group : ldap::incomplete_groups(view)) {
    findings.add("ldap_group_incomplete", group->name,
                 fmt::format("LDAP group {} lacks the users who are in it through their primary group", group->name));
  }
}

}  // namespace

Task<> check_ldap(const Context& context, Findings& findings) {
  const auto runs_here = [](const jobs::Status& job) {
    return job.name == ldap::kSyncJob && job.state != jobs::State::standby;
  };
  if (context.mounted.ldap == nullptr || std::ranges::none_of(context.node.jobs().runner().snapshot(), runs_here)) {
    co_return Unit{};
  }
  CO_TRY_LET(const identity::SnapshotPtr snapshot, co_await context.mounted.directory->current());
  add_ldap_users(*snapshot, context.mounted.ldap->sync_status, findings);
  add_ldap_groups(*snapshot, findings);
  co_return Unit{};
}

}  // namespace firn::server::health
