#include "relocation.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdint>
#include <limits>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "firn/base/retry.h"
#include "firn/metadata/groups.h"
#include "firn/metadata/tiers.h"
#include "reader.h"

namespace firn::tiers {
namespace {

/// Transitions and deletions change the number of objects during a listing.
constexpr int kCountAttemptsMax = 3;

struct ObjectCount {
  std::uint64_t known = 0, found = 0;
  std::uint64_t listed = 0;  ///< Also those without a reference.
  bool needs_recovery = false;
};

/// Compares one metadata group's objects of a tier with a store. The metadata counts them, but cannot list them.
class GroupInventory {
 public:
  GroupInventory(Session& session, metadata::Client& metadata, metadata::GroupId group)
      : session_(session), metadata_(metadata), group_(group), scope_(metadata::group_scope(group)) {}

  Task<ObjectCount> count() {
    for (Retry retry(kCountAttemptsMax);;) {
      CO_TRY_LET(const metadata::TierState before, co_await read_state());
      ObjectCount count{.needs_recovery = before.needs_recovery()};
      if (before.objects == 0 && !count.needs_recovery) co_return count;
      CO_TRY(co_await list_store(count));
      CO_TRY_LET(const metadata::TierState after, co_await read_state());
      count.known = std::max(before.objects, after.objects);
      if (count.found >= count.known || before.objects == after.objects || !retry.again()) co_return count;
    }
  }

  Task<> abandon_uploads() {
    CO_TRY_LET(const metadata::TierState state, co_await read_state());
    // A tier that needs recovery commits no upload.
    if (state.name.empty() || state.needs_recovery()) co_return Unit{};
    std::set<Uuid> uploads;
    CO_TRY(co_await read_queue(metadata::TierQueue::uploads, uploads));
    for (const Uuid& object : uploads) {
      metadata::ChangeTierObjects command{
          .scope = scope_, .tier = state.name, .action = metadata::ChangeTierObjects::Action::abandon_upload};
      command.objects.push_back(object);
      CO_TRY(co_await metadata_.execute(std::move(command)));
    }
    co_return Unit{};
  }

 private:
  /// Without a name if the group has no such tier.
  Task<metadata::TierState> read_state() {
    const metadata::ListTiers query{scope_};
    CO_TRY_LET(const auto states, co_await metadata_.read(query));
    const auto found = std::ranges::find(states, session_.tier().name, &metadata::TierState::name);
    if (found == states.end() || found->retired) co_return metadata::TierState();
    co_return *found;
  }

  Task<> read_queue(metadata::TierQueue queue, std::set<Uuid>& objects) {
    metadata::ListTierWork query{.scope = scope_,
                                 .tier = session_.tier().name,
                                 .queue = queue,
                                 .until_ms = std::numeric_limits<UnixMs>::max() - 1};
    while (true) {
      CO_TRY_LET(const auto page, co_await metadata_.read(query));
      for (const metadata::TierWork& work : page.rows) objects.insert(work.object);
      if (!page.truncated) co_return Unit{};
      query.after = page.rows.back().position;
    }
  }

  /// Lists current objects only, because reads name no version.
  Task<> list_store(ObjectCount& count) {
    std::set<Uuid> unreferenced;
    CO_TRY(co_await read_queue(metadata::TierQueue::uploads, unreferenced));
    CO_TRY(co_await read_queue(metadata::TierQueue::deletions, unreferenced));
    const std::string prefix = session_.group_prefix(group_);
    std::string last_key;
    for (outbound::S3Marker marker;;) {
      const auto page = co_await session_.writes().list_objects(prefix, marker);
      if (!page) co_return failed("list " + prefix, page.error());
      std::vector<Uuid> objects;
      for (const outbound::S3Entry& entry : page->entries) {
        Uuid object;
        // A key that is listed twice must not stand in for a missing one.
        if (entry.key <= last_key || !entry.key.starts_with(prefix)) continue;
        if (!parse(entry.key.substr(prefix.size()), object) || session_.key_of(object) != entry.key) continue;
        last_key = entry.key;
        ++count.listed;
        if (!unreferenced.contains(object)) objects.push_back(object);
      }
      CO_TRY_LET(const std::uint64_t found, co_await count_known(std::move(objects)));
      count.found += found;
      if (!page->next || page->next->token == marker.token) co_return Unit{};
      marker = *page->next;
    }
  }

  /// Counts the objects that have a row, and reads the end of one.
  Task<std::uint64_t> count_known(std::vector<Uuid> objects) {
    metadata::FilterTierObjects query{.scope = scope_, .objects = objects};
    CO_TRY_LET(const auto orphans, co_await metadata_.read(std::move(query)));
    for (const Uuid& orphan : orphans) std::erase(objects, orphan);
    if (objects.empty()) co_return std::uint64_t{0};
    const std::string key = session_.key_of(objects.front());
    const auto contents = co_await fetch_contents(session_.writes(), key, objects.front());
    if (!contents) co_return failed("read " + key, contents.error());
    co_return std::uint64_t{objects.size()};
  }

  static Error failed(const std::string& action, const Error& failure) {
    if (failure.code == Errc::cancelled) return failure;
    return client_error(Errc::invalid_request, fmt::format("Cannot {} at the new URL: {}", action, failure.detail));
  }

  Session& session_;
  metadata::Client& metadata_;
  const metadata::GroupId group_;
  const BucketId scope_;
};

}  // namespace

Task<> check_has_objects(Session& session, metadata::Client& metadata) {
  std::uint64_t known = 0, missing = 0, listed = 0;
  bool needs_recovery = false;
  for (metadata::GroupId group; group.value < metadata.groups(); ++group.value) {
    GroupInventory inventory(session, metadata, group);
    CO_TRY_LET(const ObjectCount count, co_await inventory.count());
    known += count.known;
    listed += count.listed;
    needs_recovery |= count.needs_recovery;
    if (!count.needs_recovery) missing += count.known - std::min(count.known, count.found);
  }
  const Tier& tier = session.tier();
  // A recovery at an empty store would find nothing, and later sweeps would take the real objects for orphans.
  if (needs_recovery && listed == 0) {
    co_return client_error(Errc::invalid_request, fmt::format("Tier {} needs recovery, and {} has none of its objects.",
                                                              tier.name, tier.record.settings.url));
  }
  if (missing == 0) co_return Unit{};
  co_return client_error(
      Errc::invalid_request,
      fmt::format(
          "{} of the {} objects of tier {} are missing at {}. Copy the prefix {} there, and repeat the command.",
          missing, known, tier.name, tier.record.settings.url, session.root()));
}

Task<> finish_relocation(Session& session, metadata::Client& metadata) {
  Result<> done;
  for (metadata::GroupId group; done && group.value < metadata.groups(); ++group.value) {
    GroupInventory inventory(session, metadata, group);
    done = co_await inventory.abandon_uploads();
  }
  if (done) done = co_await check_has_objects(session, metadata);
  if (done) co_return done;
  const Error& failure = done.error();
  co_return client_error(
      failure.code,
      fmt::format(
          "Tier {} now has the new URL, but objects that moved during the change may be only at the old one. {}",
          session.tier().name, failure.message.empty() ? failure.detail : failure.message));
}

}  // namespace firn::tiers
