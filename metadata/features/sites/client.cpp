// The functions of sites.h and retired_buckets.h that run in the caller.
#include <algorithm>
#include <cctype>
#include <iterator>
#include <tuple>
#include <utility>

#include "apply/leap.h"
#include "firn/base/retry.h"
#include "firn/metadata/binding_list.h"
#include "firn/metadata/former_replicas.h"
#include "firn/metadata/recovered_buckets.h"
#include "firn/metadata/retired_buckets.h"
#include "firn/metadata/sites.h"
#include "sites/commands.h"

namespace firn::metadata {
namespace {

using Kind = Relation::Kind;

/// S3's limit.
constexpr std::size_t kNameBytesMax = 63;
/// Each further attempt means that another bucket of the group was deleted just before.
constexpr int kBindingAttemptsMax = 10;

bool is_same_term(const Term& a, const Term& b) {
  return std::tie(a.number, a.writer.id, a.kind, a.start, a.start_ms) ==
         std::tie(b.number, b.writer.id, b.kind, b.start, b.start_ms);
}

/// Where one copy leaves the last term that two copies share.
struct Exit {
  Position position;
  const Term* next = nullptr;  ///< Null if the copy is still in that term.
};

Exit exit_after(const BoundBucket& copy, std::vector<Term>::const_iterator term) {
  if (++term == copy.binding.terms.end()) return {.position = copy.head};
  return {.position = term->start, .next = &*term};
}

std::optional<std::pair<Exit, Exit>> find_exits(const BoundBucket& own, const BoundBucket& source) {
  const std::vector<Term>& theirs = source.binding.terms;
  for (auto term = own.binding.terms.end(); term != own.binding.terms.begin();) {
    --term;
    const auto same = std::ranges::find_if(theirs, [&](const Term& each) { return is_same_term(each, *term); });
    if (same != theirs.end()) return std::pair(exit_after(own, term), exit_after(source, same));
  }
  return std::nullopt;
}

/// A site can be promoted before it has applied a switchover to itself. Both terms have the same rank.
bool supersedes(const Term* promotion, const Term* switchover) {
  return promotion != nullptr && switchover != nullptr && promotion->kind == Term::Kind::promotion &&
         switchover->kind == Term::Kind::switchover;
}

BoundBucket as_copy(const DeletedBucket& deleted) {
  return {.binding = {.uuid = deleted.uuid, .terms = deleted.terms}, .head = deleted.last};
}

Task<BoundBucket> read_bound(Client& client, BucketId bucket) {
  const GetBinding query{bucket};
  CO_TRY_LET(std::optional<BoundBucket> bound, co_await client.read(query));
  if (!bound) co_return Errc::no_such_bucket;
  co_return *std::move(bound);
}

/// Points the name in group 0 at the bucket that has it in the group of `bucket`. If there is none and the name still
/// leads to `bucket`, it is freed.
Task<> update_name(Client& client, std::string name, BucketId bucket) {
  const GroupId group = group_of(bucket);
  if (group.value == 0) co_return Unit{};
  const auto assigned = co_await client.group(GroupId{}).find_bucket(name);
  if (assigned.code() == Errc::no_such_bucket) co_return Unit{};
  CO_TRY(assigned);
  if (group_of(assigned->id) != group || assigned->id > bucket) co_return Unit{};
  const auto actual = co_await client.group(group).find_bucket(name);
  if (!actual && actual.code() != Errc::no_such_bucket) co_return actual.error();
  if (actual && actual->id <= assigned->id) co_return Unit{};
  const NameBucket command{.name = name, .id = actual ? actual->id : BucketId{}, .instead_of = assigned->id};
  const Result<> named = co_await client.execute(command);
  if (named.code() == Errc::bucket_already_owned_by_you) co_return Unit{};  // Another node was first.
  co_return named;
}

Task<> retire(Client& client, RetireBucket command) {
  CO_TRY_LET(std::string name, co_await client.execute(command));
  co_return co_await update_name(client, std::move(name), command.bucket);
}

}  // namespace

bool outranks(const Term& a, const Term& b) {
  return std::tie(a.number, a.writer.id) > std::tie(b.number, b.writer.id);
}

// Each term has one history, because a restored writer begins a new term. So two copies are equal up to the point at
// which the first of them leaves their last common term.
Relation relate(const BoundBucket& own, const BoundBucket& source) {
  if (own.binding.uuid != source.binding.uuid || own.binding.terms.empty() || source.binding.terms.empty()) {
    return {Kind::diverged};
  }
  const bool own_is_higher = outranks(own.binding.terms.back(), source.binding.terms.back());
  const auto exits = find_exits(own, source);
  if (!exits) return {own_is_higher ? Kind::ahead : Kind::diverged};
  const auto& [mine, theirs] = *exits;
  const std::uint64_t fork = std::min(mine.position.sequence, theirs.position.sequence);
  // Only a copy of the drives that was put back can do this. It is unknown where the histories part.
  if (mine.position.sequence == theirs.position.sequence && mine.position != theirs.position) {
    if (own_is_higher) return {Kind::ahead};
    return {outranks(source.binding.terms.back(), own.binding.terms.back()) ? Kind::forked : Kind::diverged};
  }
  const bool own_is_prefix = mine.next == nullptr && mine.position.sequence == fork;
  const bool source_is_prefix = theirs.next == nullptr && theirs.position.sequence == fork;
  if (own_is_prefix) return {source_is_prefix ? Kind::equal : Kind::behind};
  if (source_is_prefix || own_is_higher) return {Kind::ahead};
  if (theirs.next != nullptr && theirs.next->kind == Term::Kind::restore) return {Kind::diverged, fork};
  if (outranks(source.binding.terms.back(), own.binding.terms.back())) return {Kind::forked, fork};
  if (supersedes(mine.next, theirs.next)) return {Kind::ahead};
  return {supersedes(theirs.next, mine.next) ? Kind::forked : Kind::diverged, fork};
}

bool is_deleted_by(const BoundBucket& copy, const DeletedBucket& deleted) {
  const Kind kind = relate(copy, as_copy(deleted)).kind;
  if (kind == Kind::ahead || kind == Kind::diverged) return false;
  return !copy.binding.fence || !outranks(*copy.binding.fence, deleted.terms.back());
}

Task<std::vector<BoundBucket>> read_bindings(Client& client, std::optional<GroupId> only) {
  std::vector<BoundBucket> all;
  for (GroupId group; group.value < client.groups(); ++group.value) {
    ListBindings query{.scope = group_scope(group)};
    for (bool more = !only || *only == group; more;) {
      CO_TRY_LET(auto page, co_await client.read(query));
      more = page.truncated && !page.rows.empty();
      if (more) query.after_bucket = page.rows.back().binding.bucket;
      std::ranges::move(page.rows, std::back_inserter(all));
    }
  }
  co_return all;
}

Task<BucketDuties> read_duties(Client& client, BucketId bucket) {
  const GetBinding query{bucket};
  CO_TRY_LET(const std::optional<BoundBucket> bound, co_await client.read(query));
  const bool writes = !bound || bound->binding.role == Binding::Role::writer;
  if (!writes || (bound && bound->binding.maintenance_paused)) {
    co_return BucketDuties{.writes = writes, .deletes_table_files = false};
  }
  const GetEntry mark{.scope = bucket, .kind = std::string(kDetachedKind)};
  const auto detached = co_await client.read(mark);
  if (!detached && detached.code() != Errc::no_such_bucket) co_return detached.error();
  co_return BucketDuties{.deletes_table_files = !detached || !*detached};
}

Error read_only_error(const Binding& binding) {
  const SiteRef& writer = binding.fence ? binding.fence->writer : binding.terms.back().writer;
  return client_error(Errc::read_only_replica, "Bucket " + binding.name + " is a read-only replica. Write to site " +
                                                   writer.name + " (" + writer.url + ").");
}

Task<> check_writable(Client& client, const Bucket& bucket) {
  if (bucket.access == BucketAccess::writable) co_return Unit{};
  // `access` may be out of date on this node, just after a switchover.
  const GetBinding query{bucket.id};
  CO_TRY_LET(const std::optional<BoundBucket> bound, co_await client.read(query));
  if (!bound || bound->binding.role == Binding::Role::writer) co_return Unit{};
  if (bound->binding.sync || bound->binding.is_hidden()) co_return Errc::replica_not_ready;
  co_return read_only_error(bound->binding);
}

Task<BoundBucket> create_replica(Client& client, std::string name, Uuid self, SyncStart start) {
  const auto existing = co_await client.find_bucket(name);
  if (!existing && existing.code() != Errc::no_such_bucket) co_return existing.error();
  const CreateReplica command{
      .bucket = existing ? existing->id : BucketId{}, .name = std::move(name), .self = self, .start = std::move(start)};
  CO_TRY_LET(const Bucket bucket, co_await client.execute(command));
  co_return co_await read_bound(client, bucket.id);
}

Task<BoundBucket> create_shadow(Client& client, BucketId replica, SyncStart start, std::optional<std::uint64_t> fork) {
  const ReserveBucketId reserve{group_of(replica)};
  CreateShadow command{.bucket = replica, .start = std::move(start), .fork = fork};
  for (Retry retry(kBindingAttemptsMax);;) {
    CO_TRY_LET(command.shadow, co_await client.execute(reserve));
    Result<BoundBucket> shadow = co_await client.execute(command);
    if (!retry.again_on(shadow, Errc::conditional_request_conflict)) co_return shadow;
  }
}

Task<bool> RecoveredBuckets::contains(Client& client, BucketId bucket) {
  // Group 0 gives out all bucket ids, and each recovery skips kLeap of them.
  std::uint64_t recoveries = recoveries_.value_or(0);
  if (!recoveries_) {
    const ReserveBucketId reserve{};
    CO_TRY_LET(const BucketId next, co_await client.execute(reserve));
    recoveries = next.value / kLeap;
    recoveries_ = recoveries;
  }
  co_return within_group(bucket.value) / kLeap < recoveries;
}

Task<BoundBucket> swap_in_shadow(Client& client, BucketId shadow) {
  const SwapShadow command{shadow};
  CO_TRY_LET(BoundBucket bound, co_await client.execute(command));
  CO_TRY(co_await update_name(client, bound.binding.name, shadow));
  co_return bound;
}

Task<> discard_replica(Client& client, BucketId bucket) { return retire(client, {.bucket = bucket}); }

Task<> retire_deleted(Client& client, BucketId replica, DeletedBucket deleted) {
  return retire(client, {.bucket = replica, .deleted = std::move(deleted)});
}

Task<> release_name(Client& client, const Retirement& retirement) {
  return update_name(client, retirement.name, retirement.bucket);
}

std::string returned_name(const std::string& name, std::uint64_t number) {
  const std::string suffix = "-returned-" + std::to_string(number);
  std::string stem = name.substr(0, kNameBytesMax - suffix.size());
  while (!stem.empty() && std::isalnum(static_cast<unsigned char>(stem.back())) == 0) stem.pop_back();
  return stem + suffix;
}

Task<std::string> publish_returned(Client& client, const Retirement& retirement) {
  for (std::uint64_t number = 1;; ++number) {
    const AdvanceRetirement publish{.bucket = retirement.bucket,
                                    .returned_name = returned_name(retirement.name, number)};
    const NameBucket assign{.name = publish.returned_name, .id = retirement.bucket};
    if (group_of(retirement.bucket).value != 0) {
      const Result<> assigned = co_await client.execute(assign);
      if (assigned.code() == Errc::bucket_already_owned_by_you) continue;
      CO_TRY(assigned);
    }
    const auto published = co_await client.execute(publish);
    if (published.code() == Errc::bucket_already_owned_by_you) continue;
    CO_TRY(published);
    co_return publish.returned_name;
  }
}

}  // namespace firn::metadata
