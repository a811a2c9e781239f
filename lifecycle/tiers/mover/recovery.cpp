// The job behind `firn tier recover`: docs/internals/decisions/0050.

#include <limits>
#include <map>
#include <set>

#include "contents.h"
#include "firn/base/log.h"
#include "firn/base/transfer_window.h"
#include "firn/metadata/binding_list.h"
#include "firn/metadata/sites.h"
#include "firn/objects/uncached_read.h"
#include "tier_job.h"
#include "transition.h"
#include "usage.h"
#include "version_bytes.h"

namespace firn::tiers {
namespace {

using metadata::AdvanceRecovery;
using metadata::Repointing;

constexpr std::size_t kBucketsPerPage = 1000;
constexpr int kRescanWalksMax = 5;

/// Whether a failed read says nothing about the bytes.
bool is_inconclusive(const Result<>& read) { return read.code() == Errc::cancelled || read.code() == Errc::slow_down; }

/// First indexes the tier objects that the restored metadata does not know. Then gives their bytes to the versions
/// that have lost theirs. Can start again at any point.
class Recovery {
 public:
  explicit Recovery(Lane& lane) : lane_(lane), services_(lane.services), tier_(lane.tier.name) {}

  Task<> run() {
    Result<> result = co_await index_objects();
    const bool has_restored = lane_.tier.queue(metadata::TierQueue::restored).length > 0;
    if (result && (indexed_ || has_restored)) result = co_await walk_buckets();
    if (lane_.stopping()) co_return error(Errc::cancelled, "stopping");
    if (!result && result.code() != Errc::tier_unavailable && result.code() != Errc::corrupt) co_return result;
    if (!result) report_.failure = std::string(to_string(result.error().code)) + ": " + result.error().detail;
    CO_TRY(co_await end());
    if (report_.failure.empty()) {
      log::info("tier {} is recovered: {} versions repointed", tier_, lane_.done);
    } else {
      log::error("the recovery of tier {} has failed: {}", tier_, report_.failure);
    }
    co_return Unit{};
  }

  /// A recovery without a new shard epoch, as after a rollback of the drives. Apply then rejects the commands of `run`,
  /// so the index is in memory, and found bytes are uploaded again as in a repack. Adds to `report`.
  Task<> rescan(metadata::RecoveryReport& report) {
    rescans_ = true;
    report_ = report;
    CO_TRY(co_await read_deletion_queue());
    CO_TRY(co_await index_objects());
    // A copy or a rename may have put a version behind the walk.
    walk_again_ = indexed_ || lane_.tier.queue(metadata::TierQueue::restored).length > 0;
    for (int walks = 0; std::exchange(walk_again_, false); ++walks) {
      if (walks == kRescanWalksMax) co_return error(Errc::tier_unavailable, "versions keep changing");
      CO_TRY(co_await walk_buckets());
    }
    report = report_;
    co_return Unit{};
  }

  /// For a tier that was added after the restore: it needs no recovery if its store holds nothing of this group.
  Task<> skip_if_empty() {
    std::optional<std::string> next;
    do {
      CO_TRY_LET(TierListing listing, co_await services_.remotes.list(tier_, lane_.group, next));
      if (!listing.objects.empty()) {
        lane_.finished_ms = lane_.now_ms();
        co_return Unit{};
      }
      next = std::move(listing.next);
    } while (next);
    const metadata::ChangeTier begin{lane_.scope(), tier_, metadata::ChangeTier::Action::begin_recovery};
    CO_TRY(co_await services_.metadata.execute(begin));
    co_return co_await end();
  }

 private:
  Task<bool> advance(AdvanceRecovery::Action action, std::vector<metadata::FoundPiece> pieces = {}) {
    return services_.metadata.execute(AdvanceRecovery{lane_.scope(), tier_, action, report_, std::move(pieces)});
  }

  Task<> end() {
    const auto action = report_.failure.empty() ? AdvanceRecovery::Action::finish : AdvanceRecovery::Action::fail;
    for (bool done = false; !done;) {
      if (lane_.stopping()) co_return error(Errc::cancelled, "stopping");
      if (report_.failure.empty()) CO_TRY(co_await recheck());
      CO_TRY_LET(done, co_await advance(action));
    }
    co_return Unit{};
  }

  /// Handles a page of the versions that copies and renames have created since the recovery began.
  Task<> recheck() {
    CO_TRY_LET(const auto page, co_await lane_.list(metadata::TierQueue::rechecks, 0, metadata::kPageRowsMax));
    metadata::RepointVersions done{.scope = lane_.scope(), .tier = tier_};
    for (const metadata::TierWork& work : page.rows) {
      done.rechecked.push_back(work.position);
      auto found = co_await find_referred(services_, work.version);
      if (found.code() == Errc::precondition_failed) continue;
      if (!found) co_return found.error();
      const std::vector<metadata::KeyedVersion> rows(1, {work.version.key, std::move(found->object)});
      CO_TRY(co_await repoint(work.version.bucket, rows));
    }
    if (!page.rows.empty()) CO_TRY(co_await services_.metadata.execute(std::move(done)));
    co_return Unit{};
  }

  Task<> index_objects() {
    std::optional<std::string> next;
    do {
      CO_TRY_LET(TierListing listing, co_await services_.remotes.list(tier_, lane_.group, next));
      next = std::move(listing.next);
      const metadata::FilterTierObjects filter{lane_.scope(), std::move(listing.objects), true};
      CO_TRY_LET(auto unknown, co_await services_.metadata.read(filter));
      for (const Uuid& object : filter.objects) {
        if (queued_.contains(object) && std::ranges::count(unknown, object) == 0) unknown.push_back(object);
      }
      const std::function<Task<>(std::size_t)> index = [&](std::size_t i) { return index_object(unknown[i]); };
      Budget window(kTransferWindowBytes);
      CO_TRY(co_await run_in_window(window, unknown.size(), kStreamCostBytes, index));
    } while (next);
    co_return Unit{};
  }

  Task<> index_object(Uuid object) {
    if (lane_.stopping()) co_return error(Errc::cancelled, "stopping");
    const auto contents = co_await services_.remotes.read_contents(tier_, object);
    using Items = Result<std::vector<ContentsItem>>;
    const Items items =
        contents ? decode_contents(contents->contents, contents->payload_bytes) : Items(contents.error());
    if (items.code() == Errc::corrupt || items.code() == Errc::unsupported_version) {
      // It may hold the only copy of a version, so the recovery must not finish and let the sweep delete it.
      log::error("tier {}: cannot read object {}: {}", tier_, to_string(object), items.error().detail);
      ++report_.objects_unreadable;
      report_.failure = "object " + to_string(object) + " is unreadable; repair or remove it in the remote store";
      co_return Unit{};
    }
    if (!items) co_return items.error();
    std::vector<metadata::FoundPiece> pieces;
    for (const ContentsItem& item : *items) {
      pieces.push_back(
          {item.content, item.version_offset, {object, contents->payload_bytes, item.object_offset, item.length}});
    }
    ++report_.objects_read;
    indexed_ = true;
    if (rescans_) {
      for (const metadata::FoundPiece& piece : pieces) index_[{piece.content, piece.version_offset}] = piece.slice;
    } else {
      CO_TRY(co_await advance(AdvanceRecovery::Action::report, std::move(pieces)));
    }
    co_return Unit{};
  }

  Task<> walk_buckets() {
    for (std::string after;;) {
      CO_TRY_LET(const auto buckets, co_await services_.metadata.list_buckets(after, std::string(), kBucketsPerPage));
      if (buckets.empty()) co_return co_await walk_hidden_buckets();
      for (const metadata::Bucket& bucket : buckets) {
        if (metadata::group_of(bucket.id) != lane_.group) continue;
        const auto walked = co_await walk_bucket(bucket.id);
        if (!walked && walked.code() != Errc::no_such_bucket) co_return walked;
      }
      after = buckets.back().name;
    }
  }

  /// Buckets that a resync fills or has replaced also refer to tier objects.
  Task<> walk_hidden_buckets() {
    CO_TRY_LET(const auto bindings, co_await metadata::read_bindings(services_.metadata, lane_.group));
    for (const metadata::BoundBucket& bound : bindings) {
      if (bound.binding.role <= metadata::Binding::Role::replica) continue;
      const auto walked = co_await walk_bucket(bound.binding.bucket);
      if (!walked && walked.code() != Errc::no_such_bucket) co_return walked;
    }
    co_return Unit{};
  }

  Task<> walk_bucket(BucketId bucket) {
    metadata::ScanVersions scan{.bucket = bucket};
    for (bool more = true; more;) {
      if (lane_.stopping()) co_return error(Errc::cancelled, "stopping");
      CO_TRY_LET(const auto page, co_await services_.metadata.read(scan));
      if (rescans_) {
        CO_TRY(co_await move_lost(bucket, page.rows));
      } else {
        CO_TRY(co_await repoint(bucket, page.rows));
      }
      more = page.truncated;
      if (more) scan.after = metadata::ScanPoint{page.rows.back().key, page.rows.back().object.version.sequence};
    }
    co_return Unit{};
  }

  Task<> repoint(BucketId bucket, const std::vector<metadata::KeyedVersion>& rows) {
    constexpr std::size_t kSlicesPerCommand = 10'000;
    metadata::FindTierCopies find{.scope = lane_.scope(), .tier = tier_};
    for (const auto& row : rows) find.contents.emplace_back(content_id(row.object), row.object.stored_bytes());
    CO_TRY_LET(const auto copies, co_await services_.metadata.read(std::move(find)));
    metadata::RepointVersions command{.scope = lane_.scope(), .tier = tier_};
    std::size_t slices = 0;
    for (std::size_t i = 0; i < rows.size(); ++i) {
      const metadata::Object& object = rows[i].object;
      const bool has_other_copy = !copies[i].empty() && (!object.tiered || object.tiered->slices != copies[i]);
      const bool is_restored = object.tiered && object.tiered->tier == tier_ && !object.is_remote();
      if (has_other_copy || is_restored) {
        Repointing wanted{.version = {bucket, rows[i].key, object.version, object.order}};
        if (has_other_copy) wanted.found = copies[i];
        CO_TRY_LET(const bool needed, co_await decide(wanted));
        if (needed) slices += command.versions.emplace_back(std::move(wanted)).found.size();
      }
      if (command.versions.empty() || (slices < kSlicesPerCommand && i + 1 < rows.size())) continue;
      CO_TRY_LET(const std::uint64_t repointed, co_await services_.metadata.execute(command));
      lane_.done += repointed;
      command.versions.clear();
      slices = 0;
    }
    co_return Unit{};
  }

  /// A sweep may have taken a needed object for an orphan.
  Task<> read_deletion_queue() {
    constexpr UnixMs kEver = std::numeric_limits<UnixMs>::max() - 1;
    for (std::optional<metadata::TierQueuePosition> after;;) {
      CO_TRY_LET(const auto page,
                 co_await lane_.list(metadata::TierQueue::deletions, kEver, metadata::kPageRowsMax, after));
      for (const metadata::TierWork& work : page.rows) queued_.insert(work.object);
      if (!page.truncated) co_return Unit{};
      after = page.rows.back().position;
    }
  }

  /// Without slices unless the index has all of the version.
  metadata::Tiered find_in_index(const metadata::Object& object) const {
    const Uuid content = content_id(object);
    metadata::Tiered found{.tier = tier_};
    for (std::uint64_t offset = 0; offset != object.stored_bytes(); offset += found.slices.back().length) {
      const auto piece = index_.find({content, offset});
      if (piece == index_.end() || piece->second.length == 0) return {};
      found.slices.push_back(piece->second);
    }
    return found;
  }

  /// The local bytes of a rolled back store are as old as its metadata, so only versions in a tier can be lost.
  Task<> move_lost(BucketId bucket, const std::vector<metadata::KeyedVersion>& rows) {
    TransitionRequest request{.bucket = bucket, .tier = tier_, .for_table = true};
    request.stopping = [this] { return lane_.stopping(); };
    std::vector<metadata::Tiered> sources;
    for (const metadata::KeyedVersion& row : rows) {
      if (!row.object.tiered) continue;
      const bool is_here = row.object.tiered->tier == tier_;
      metadata::Tiered found = find_in_index(row.object);
      if (found.slices.empty() && (!is_here || row.object.is_remote())) continue;
      const Result<> remote = co_await probe(*row.object.tiered);
      if (remote) continue;
      if (remote.code() != Errc::corrupt && (is_here || is_inconclusive(remote))) co_return remote;
      if (found.slices.empty()) {
        const metadata::RecallVersion keep_local{.bucket = bucket, .expected = metadata::expect_unchanged(row)};
        const auto kept = co_await services_.metadata.execute(keep_local);
        note_move(row.key, kept ? std::nullopt : std::optional(kept.error().code));
      } else {
        request.versions.push_back(metadata::expect_unchanged(row));
        sources.push_back(std::move(found));
      }
    }
    if (sources.empty()) co_return Unit{};
    CO_TRY_LET(const auto results, co_await move_to_tier(services_, request, MoveReason::repack, std::move(sources)));
    for (std::size_t i = 0; i < results.size(); ++i) note_move(request.versions[i].key, results[i]);
    co_return Unit{};
  }

  void note_move(const std::string& key, std::optional<Errc> failure) {
    if (!failure) ++report_.versions_repointed;
    if (!failure || failure == Errc::precondition_failed) {
      walk_again_ = true;
    } else {
      report_.failure = "cannot recover " + key + ": " + std::string(to_string(*failure));
    }
  }

  /// Sets `wanted.keep`. Returns false if the version stays as it is.
  Task<bool> decide(Repointing& wanted) {
    const auto found = co_await find_referred(services_, wanted.version);
    if (found.code() == Errc::precondition_failed) co_return false;
    if (!found) co_return found.error();
    const metadata::Object& object = found->object;
    Result<> local = Errc::not_found;
    if (!object.is_remote())
      local = co_await read_whole(objects::read_uncached(services_.store, *found, {0, object.stored_bytes()}), object);
    if (is_inconclusive(local)) co_return local.error();
    if (local && (!object.tiered || object.tiered->tier != tier_)) co_return false;
    if (!object.tiered) co_return !wanted.found.empty();

    const Result<> remote = co_await probe(*object.tiered);
    if (remote) {
      wanted.keep = Repointing::Keep::tiered;
      co_return !local && !object.is_remote();
    }
    if (remote.code() != Errc::corrupt) {
      if (is_inconclusive(remote) || object.tiered->tier == tier_) co_return remote.error();
      // The other tier may be lost, or only down. Its copy is abandoned only for a verified one.
      if (wanted.found.empty()) co_return false;
      const metadata::Tiered location{.tier = tier_, .slices = wanted.found};
      CO_TRY(co_await read_whole(services_.remotes.read(location, {0, object.stored_bytes()}), object));
    }
    // Without another copy, the local one stays even if it is unreadable: its drives may only be down.
    if (local || wanted.found.empty()) wanted.keep = Repointing::Keep::local;
    co_return !object.is_remote() || !wanted.found.empty();
  }

  /// A removal may have reached only some drives, so a sample would prove nothing.
  Task<> read_whole(Result<std::unique_ptr<objects::ObjectReader>> reader, const metadata::Object& object) {
    if (!reader) co_return reader.error();
    const std::function<Result<>(ByteView)> discard = [this](ByteView) {
      return lane_.stopping() ? Result<>(Errc::cancelled) : Result<>();
    };
    co_return co_await read_verified(**reader, object, discard);
  }

  /// Reads one byte of each tier object.
  Task<> probe(const metadata::Tiered& location) {
    ByteRange range{0, 1};
    for (const metadata::TierSlice& slice : location.slices) {
      const auto reader = services_.remotes.read(location, range);
      CO_TRY(co_await reader->prepare());
      CO_TRY(co_await reader->next());
      range.offset += slice.length;
    }
    co_return Unit{};
  }

  Lane& lane_;
  const Services& services_;
  const std::string tier_;
  metadata::RecoveryReport report_;
  bool indexed_ = false;
  // For `rescan`.
  bool rescans_ = false, walk_again_ = false;
  std::set<Uuid> queued_;
  std::map<std::pair<Uuid, std::uint64_t>, metadata::TierSlice> index_;  ///< By content and offset in the version.
};

bool has_recovery_work(const Lane& lane) {
  const metadata::TierState& tier = lane.tier;
  return tier.recovering() || (tier.needs_recovery() && tier.admitted_epoch == tier.epoch && lane.finished_ms == 0);
}

Task<> recovery_pass(Lane& lane) {
  Recovery recovery(lane);
  if (lane.tier.recovering()) co_return co_await recovery.run();
  co_return co_await recovery.skip_if_empty();
}

Task<> rescan_and_claim(const Lane& lane, ClaimRequest& claim) {
  const Services& services = lane.services;
  for (metadata::GroupId group; claim.scans && group.value < services.metadata.groups(); ++group.value) {
    const metadata::ListTiers query{metadata::group_scope(group)};
    CO_TRY_LET(const auto tiers, co_await services.metadata.read(query));
    const auto tier = std::ranges::find(tiers, lane.tier.name, &metadata::TierState::name);
    if (tier == tiers.end()) continue;
    Lane of_group{.services = services, .group = group, .run = lane.run, .tier = *tier};
    Recovery recovery(of_group);
    CO_TRY(co_await recovery.rescan(claim.report));
  }
  if (claim.report.failure.empty())
    CO_TRY(co_await services.owners.visit(services, lane.tier.name, Owners::Action::claim));
  co_return Unit{};
}

}  // namespace

Task<> finish_claim(Lane& lane) {
  metadata::Client& client = lane.services.metadata;
  const std::string& tier = lane.tier.name;
  CO_TRY_LET(Ownership ownership, co_await load_ownership(client, tier));
  CO_TRY_LET(auto tiers, co_await summarize_tiers(client));
  ClaimRequest& claim = ownership.claim;
  if (!claim.running || tiers[tier].is_recovering) co_return Unit{};
  // Otherwise the recovery of a group has failed, and has its own report.
  if (!tiers[tier].is_restored) {
    const Result<> done = co_await rescan_and_claim(lane, claim);
    if (lane.stopping()) co_return error(Errc::cancelled, "stopping");
    if (!done && done.code() != Errc::tier_unavailable && done.code() != Errc::corrupt) co_return done;
    if (!done) claim.report.failure = std::string(to_string(done.error().code)) + ": " + done.error().detail;
    if (!claim.report.failure.empty()) log::error("the recovery of tier {} has failed: {}", tier, claim.report.failure);
  }
  claim.running = false;
  lane.done = claim.report.versions_repointed;
  co_return co_await store_claim(client, tier, claim);
}

TierJob recovery_job() {
  return {"tier-recover", jobs::Scope::group_leader, "versions repointed", has_recovery_work, recovery_pass};
}

}  // namespace firn::tiers
