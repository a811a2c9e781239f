// Changes and removes members, and detaches this site.
#include <fmt/format.h>

#include <algorithm>
#include <functional>
#include <utility>

#include "control/contact.h"
#include "control/local_buckets.h"
#include "control/site_view.h"
#include "firn/base/log.h"
#include "firn/base/try.h"
#include "firn/replication/identities.h"
#include "firn/replication/peers.h"
#include "firn/replication/site_admin.h"
#include "relay/relay_setting.h"

namespace firn::replication {
namespace {

using metadata::BoundBucket;

Error conflict(std::string message) { return client_error(Errc::site_conflict, std::move(message)); }

Result<Member*> find_member(SiteSet& set, const std::string& name) {
  const Member* member = set.find(name);
  if (member == nullptr) return conflict("there is no site " + name);
  return &*std::ranges::find(set.members, member->id, &Member::id);
}

/// The sites in reach, and this one as the last.
Task<Views> read_views(const Services& services, const Membership& membership) {
  CO_TRY_LET(auto summaries, co_await read_summaries(services, membership));
  CO_TRY_LET(Summary own, co_await summarize(services, membership));
  Views views = views_of(std::move(summaries));
  views.push_back(std::make_shared<const SiteView>(membership.self, std::move(own)));
  co_return views;
}

/// Fails if `site` writes a bucket that another site has and that `site` would no longer take.
Result<> check_written_buckets(const SiteSet& set, const Views& views, const Member& site) {
  for (const auto& view : views) {
    const Member* holder = set.find(view->site());
    if (holder == nullptr || holder->id == site.id) continue;
    for (const BoundBucket& bucket : view->summary().buckets) {
      const std::string& name = bucket.binding.name;
      if (site.takes(name) || !holder->takes(name) || highest_term(bucket.binding, views).writer.id != site.id)
        continue;
      return conflict(
          fmt::format("site {} still writes bucket {}; first run firn site switchover, or firn site promote "
                      "--force if it is gone",
                      site.name, name));
    }
  }
  return {};
}

/// A site sees only the buckets that it takes, so it cannot tell which others `site` writes.
Result<> check_overview(const Membership& membership, const Member& site) {
  if (membership.own().all_buckets || site.id == membership.self) return {};
  for (const Member& peer : membership.peers()) {
    if (peer.all_buckets && peer.id != site.id)
      return conflict("run this command at site " + peer.name + ", which has all buckets");
  }
  return {};
}

/// A site with a bucket list grants no access while a site with all buckets is a member.
Result<> check_may_change_lists(const Membership& membership) {
  if (membership.own().all_buckets) return {};
  for (const Member& peer : membership.peers()) {
    if (peer.all_buckets) return conflict("change bucket lists at site " + peer.name + ", which has all buckets");
  }
  return {};
}

Result<> check_membership(const Membership& membership) {
  if (!membership.own().removed) return {};
  return conflict("this site was removed from its set; detach it with: firn site remove " + membership.own().name);
}

void apply_changes(const SiteChanges& changes, Member& member) {
  member.url = changes.url.value_or(member.url);
  member.ca_pem = changes.ca_pem.value_or(member.ca_pem);
  member.bytes_per_second = changes.bytes_per_second.value_or(member.bytes_per_second);
  ++member.revision;
  if (changes.forwards) {
    member.forwards = *changes.forwards;
    member.forwards_revision = member.revision;
  }
  if (changes.buckets) {
    member.buckets = *changes.buckets;
    member.all_buckets = member.buckets.empty();
    member.list_revision = member.revision;
  }
}

Task<> check_bucket_list(const Services& services, const Membership& membership, const Member& site) {
  if (site.id == membership.set.home.site) co_return conflict(site.name + " is the home site, and takes all buckets");
  CO_TRY_LET(const Views views, co_await read_views(services, membership));
  const Member& before = *membership.set.find(site.id);
  for (const std::string& name : site.buckets) {
    if (std::ranges::find(before.buckets, name) != before.buckets.end()) continue;
    if (!membership.own().all_buckets) co_return conflict("add buckets to the list at the home site");
    const auto bucket = co_await services.metadata.find_bucket(name);
    if (bucket.code() == Errc::no_such_bucket)
      co_return client_error(Errc::no_such_bucket, "there is no bucket " + name);
    if (!bucket) co_return bucket.error();
  }
  co_return check_written_buckets(membership.set, views, site);
}

/// Returns whether the bucket remains.
Task<bool> release(metadata::Client& client, const BoundBucket& bucket) {
  // A summary also shows an incomplete replica as syncing. That one is kept.
  const metadata::GetBinding query{.bucket = bucket.binding.bucket};
  const auto stored = co_await client.read(query);
  if (!stored && stored.code() != Errc::no_such_bucket) co_return stored.error();
  const bool syncs = stored && *stored ? (*stored)->binding.sync.has_value() : bucket.binding.sync.has_value();
  if (syncs || is_shadow(bucket)) {
    const Result<> discarded = co_await metadata::discard_replica(client, bucket.binding.bucket);
    if (!discarded && discarded.code() != Errc::no_such_bucket) co_return discarded.error();
    co_return false;
  }
  const metadata::ChangeBinding command{.bucket = bucket.binding.bucket, .unbind = true};
  CO_TRY(co_await client.execute(command));
  co_return true;
}

/// Shadows go first: a replica cannot be unbound during its resync.
Task<std::uint64_t> release_all(metadata::Client& client, std::vector<BoundBucket> buckets) {
  std::ranges::stable_partition(buckets, is_shadow);
  std::uint64_t kept = 0;
  for (const BoundBucket& bucket : buckets) {
    CO_TRY_LET(const bool remains, co_await release(client, bucket));
    kept += remains ? 1 : 0;
  }
  co_return kept;
}

Task<std::uint64_t> detach_bucket(const Services& services, const Membership& membership, const Detach& options) {
  CO_TRY_LET(const Views views, co_await read_views(services, membership));
  std::vector<BoundBucket> buckets = views.back()->summary().buckets;
  std::erase_if(buckets, [&options](const BoundBucket& each) { return each.binding.name != options.bucket; });
  const auto own = std::ranges::find_if_not(buckets, is_shadow);
  if (own == buckets.end() || is_writer(*own)) co_return conflict("this site has no replica " + options.bucket);
  const metadata::SiteRef& writer = highest_term(own->binding, views).writer;
  if (membership.own().takes(options.bucket) && membership.set.find(writer.id) != nullptr) {
    const SiteView* view = find_view(views, writer.id);
    if (view != nullptr && view->copy(own->binding.uuid) != nullptr) {
      co_return conflict("site " + writer.name +
                         " still replicates the bucket to this site; see firn site set --bucket");
    }
    if (view == nullptr && !options.force) {
      co_return conflict("site " + writer.name + " is unreachable; promote this site, or add --force");
    }
  }
  // Without the mark this site would replicate the bucket as a new one.
  metadata::ChangeEntries mark{.scope = own->binding.bucket};
  mark.changes.push_back({.action = metadata::EntryChange::Action::put, .kind = std::string(metadata::kLocalOnlyKind)});
  CO_TRY(co_await services.metadata.execute(mark));
  co_return co_await release_all(services.metadata, std::move(buckets));
}

Task<> check_detach(const Services& services, const Membership& membership, bool force) {
  if (membership.own().removed) co_return Unit{};
  CO_TRY_LET(const auto summaries, co_await read_summaries(services, membership));
  const auto has_removed = [&membership](const PeerSummary& each) {
    return each.summary && each.summary->set.find(membership.self) == nullptr;
  };
  if (std::ranges::any_of(summaries, has_removed)) co_return Unit{};
  for (const PeerSummary& each : summaries) {
    if (force && !each.summary) continue;
    co_return conflict(fmt::format("this site is still a member; first run at site {}: firn site remove {}{}",
                                   each.peer.name, membership.own().name,
                                   each.summary ? "" : " (or add --force if that site is gone)"));
  }
  co_return Unit{};
}

}  // namespace

Task<ChangedSite> change_member(const Services& services, std::string name, SiteChanges changes) {
  CO_TRY_LET(Membership membership, co_await require_membership(services.metadata));
  CO_TRY(check_membership(membership));
  CO_TRY_LET(const Member* before, find_member(membership.set, name));
  if (changes.buckets) CO_TRY(check_may_change_lists(membership));
  if (changes.forwards && !membership.own().all_buckets)
    co_return conflict("set --forward at a site that takes all buckets");
  ChangedSite changed{.site = *before};
  apply_changes(changes, changed.site);
  CO_TRY(check_member(changed.site));
  if (changes.buckets && !changed.site.all_buckets)
    CO_TRY(co_await check_bucket_list(services, membership, changed.site));
  if (changes.forwards == true) CO_TRY(co_await check_sites_can_forward(services, membership, changed.site.id));
  const std::function<Result<>(SiteSet&)> change = [&](SiteSet& set) -> Result<> {
    TRY_LET(Member* const member, find_member(set, name));
    // A site that was added with http:// must not prevent unrelated changes.
    const bool had_routes = check_routes(set).has_value();
    apply_changes(changes, *member);
    changed.site = *member;
    return had_routes || changes.forwards == true ? check_routes(set) : Result<>();
  };
  CO_TRY_LET(membership, co_await change_site_set(services.metadata, change));
  if (changes.forwards) {
    CO_TRY_LET(changed.problem, co_await await_setting(services, membership, changed.site));
  }
  if ((changes.url || changes.ca_pem) && changed.site.id != membership.self) {
    const ReadSummary request;
    const auto summary = co_await services.peers.call(changed.site, request);
    if (!summary) changed.problem = problem_text(summary.error());
  }
  co_return changed;
}

Task<> remove_member(const Services& services, const Membership& membership, std::string name) {
  CO_TRY(check_membership(membership));
  const Member* present = membership.set.find(name);
  if (present == nullptr) {
    // A repeated removal succeeds.
    if (std::ranges::count(membership.set.members, name, &Member::name) == 0)
      co_return conflict("there is no site " + name);
    co_return co_await enroll_buckets(services, membership);
  }
  Member site = *present;
  set_removed(site, true);
  CO_TRY(check_overview(membership, site));
  CO_TRY_LET(const Views views, co_await read_views(services, membership));
  CO_TRY(check_written_buckets(membership.set, views, site));
  const std::function<Result<>(SiteSet&)> change = [&](SiteSet& set) -> Result<> {
    TRY_LET(Member* const member, find_member(set, name));
    set_removed(*member, true);
    if (set.home.site == member->id) set.home = {.site = membership.self, .term = set.home.term + 1};
    return {};
  };
  CO_TRY_LET(const Membership after, co_await change_site_set(services.metadata, change));
  log::info("removed site {}", name);
  CO_TRY(co_await forget_contact(services.metadata, site.id));
  co_return co_await enroll_buckets(services, after);
}

Task<std::uint64_t> detach_site(const Services& services, const Membership& membership, Detach options) {
  if (!options.bucket.empty()) co_return co_await detach_bucket(services, membership, options);
  CO_TRY(co_await check_detach(services, membership, options.force));
  // As a removed site, this one binds no bucket meanwhile.
  const std::function<Result<>(SiteSet&)> change = [&membership](SiteSet& set) -> Result<> {
    const auto own = std::ranges::find(set.members, membership.self, &Member::id);
    if (own != set.members.end() && !own->removed) set_removed(*own, true);
    return {};
  };
  CO_TRY(co_await change_site_set(services.metadata, change));
  CO_TRY_LET(auto buckets, co_await list_bindings(services.metadata));
  CO_TRY_LET(const std::uint64_t kept, co_await release_all(services.metadata, std::move(buckets)));
  CO_TRY_LET(const auto records, co_await list_all_deleted(services.metadata));
  for (const DeletedRecord& record : records) CO_TRY(co_await forget_deleted(services.metadata, record));
  for (const Member& peer : membership.set.members) CO_TRY(co_await forget_contact(services.metadata, peer.id));
  CO_TRY(co_await detach_identities(services));
  CO_TRY(co_await delete_membership(services.metadata));
  log::info("this site has left its set");
  co_return kept;
}

}  // namespace firn::replication
