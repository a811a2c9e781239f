// Bucket routing: group 0 stores the names, and each bucket's own group stores everything else.
#include <algorithm>
#include <limits>

#include "groups/routing_client.h"
#include "sites/commands.h"

namespace firn::metadata {
namespace {

/// Each retry means that a concurrent request took the name or its id.
constexpr int kRoutingAttemptsMax = 10;

}  // namespace

Task<Bucket> RoutingClient::find_bucket(std::string_view name) {
  CO_TRY_LET(const Bucket assigned, co_await first().find_bucket(name));
  co_return co_await find_assigned(assigned);
}

/// If the bucket turns out to be in another group than expected, the token does not cover it, and its reads wait again.
Task<Bucket> RoutingClient::begin_request(std::string_view bucket, ReadToken& token) {
  const std::optional<Bucket> expected = first().known_bucket(bucket);
  if (expected && group_of(expected->id).value != 0) {
    CO_TRY(co_await first().barrier_with(of(expected->id)));
    token.add(group_of(expected->id));
  } else {
    CO_TRY(co_await first().barrier());
  }
  token.add(GroupId{});
  const std::optional<Bucket> assigned = first().known_bucket(bucket);
  if (!assigned) co_return Errc::no_such_bucket;
  co_return co_await find_assigned(*assigned);
}

Task<Bucket> RoutingClient::find_assigned(const Bucket& assigned) {
  if (group_of(assigned.id).value == 0) co_return assigned;
  LocalClient& group = of(assigned.id);
  // The name is removed before a deletion is acknowledged. So if the bucket has its name and is in the local state, no
  // deletion was acknowledged before this request. That saves a second read barrier.
  auto known = group.known_bucket(assigned.name);
  if (known && known->id == assigned.id && known->access != BucketAccess::unavailable) co_return *std::move(known);
  CO_TRY_LET(Bucket found, co_await group.find_bucket(assigned.name));
  // A higher id belongs to a shadow that has replaced the bucket. Group 0 is updated afterwards.
  if (found.id < assigned.id) co_return Errc::no_such_bucket;
  co_return found;
}

Task<std::vector<Bucket>> RoutingClient::list_buckets(std::string start_after, std::string prefix, std::size_t limit) {
  std::vector<Bucket> page;
  for (bool more = true; more && page.size() < limit;) {
    const std::size_t wanted = limit - page.size();
    CO_TRY_LET(const std::vector<Bucket> names, co_await first().list_buckets(start_after, prefix, wanted));
    more = names.size() == wanted;
    for (const Bucket& assigned : names) {
      start_after = assigned.name;
      const auto found = co_await find_assigned(assigned);
      if (!found && found.code() != Errc::no_such_bucket) co_return found.error();
      if (found) page.push_back(*found);
    }
  }
  co_return page;
}

Task<GroupId> RoutingClient::emptiest_group() {
  CO_TRY_LET(const std::vector<Bucket> all,
             co_await first().list_buckets({}, {}, std::numeric_limits<std::size_t>::max()));
  std::vector<std::size_t> buckets(groups_.size());
  for (const Bucket& bucket : all) ++buckets.at(group_of(bucket.id).value);
  co_return GroupId{static_cast<std::uint16_t>(std::ranges::min_element(buckets) - buckets.begin())};
}

Task<Bucket> RoutingClient::create_bucket_with_entries(std::string name, std::string location,
                                                       std::vector<InitialEntry> entries) {
  if (!entries.empty()) CO_TRY(co_await first().require_level(2));
  const CreateInGroup create = [&entries](LocalClient& group, const Bucket& bucket) {
    return group.create_assigned_bucket(bucket, entries);
  };
  co_return co_await create_in_any_group(std::move(name), std::move(location), create);
}

Task<TypedResponse> RoutingClient::create_replica(CreateReplica command) {
  const CreateInGroup create = [&command](LocalClient& group, const Bucket& bucket) {
    command.bucket = bucket.id;
    return group.execute(command);
  };
  CO_TRY_LET(Bucket bucket, co_await create_in_any_group(command.name, command.start.location, create));
  co_return TypedResponse{std::move(bucket)};
}

Task<Bucket> RoutingClient::create_in_any_group(std::string name, std::string location, const CreateInGroup& create) {
  const Bucket in_first_group{.name = name, .location = location};
  for (int attempt = 0; attempt < kRoutingAttemptsMax; ++attempt) {
    auto found = co_await first().find_bucket(name);
    if (!found && found.code() != Errc::no_such_bucket) co_return found;
    if (!found) {
      CO_TRY_LET(const GroupId group, co_await emptiest_group());
      if (group.value == 0) {
        found = co_await create(first(), in_first_group);
        if (found.code() != Errc::bucket_already_owned_by_you) co_return found;
        continue;  // The next attempt finds the name's current owner.
      }
      found = co_await first().assign_bucket(name, location, group, BucketId{});
      if (found.code() == Errc::bucket_already_owned_by_you) continue;
      if (!found) co_return found;
    }
    if (group_of(found->id).value == 0) co_return Errc::bucket_already_owned_by_you;
    found->location = location;  // The name's previous bucket may have had another location.
    auto made = co_await create(of(found->id), *found);
    if (made.code() != Errc::conditional_request_conflict) co_return made;
    // The bucket of that number was deleted, and its name outlived it.
    const auto again = co_await first().assign_bucket(name, location, group_of(found->id), found->id);
    if (!again && again.code() != Errc::bucket_already_owned_by_you) co_return again.error();
  }
  co_return error(Errc::slow_down, "too many concurrent creations and deletions of bucket " + name + "; try again");
}

Task<> RoutingClient::delete_bucket(std::string_view name) {
  CO_TRY_LET(const Bucket assigned, co_await first().find_bucket(name));
  if (group_of(assigned.id).value == 0) co_return co_await first().delete_assigned_bucket(assigned);
  CO_TRY_LET(const Bucket found, co_await find_assigned(assigned));
  CO_TRY(co_await of(found.id).delete_assigned_bucket(found));
  co_return co_await first().forget_bucket(assigned);
}

}  // namespace firn::metadata
