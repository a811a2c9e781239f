#include "follower/bucket_follower.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/asio/as_tuple.hpp>
#include <boost/asio/use_awaitable.hpp>
#include <utility>

#include "control/site_view.h"
#include "firn/base/clock.h"
#include "firn/base/log.h"
#include "firn/base/retry.h"
#include "firn/base/sleep.h"
#include "firn/base/try.h"
#include "follower/body_fetcher.h"
#include "follower/feed_reader.h"
#include "follower/full_replica.h"

namespace firn::replication::follower {
namespace {

namespace asio = boost::asio;
using metadata::BoundBucket;
using metadata::Problem;
using metadata::Relation;
using std::chrono::milliseconds;

constexpr Backoff kFollowerBackoff{milliseconds(50), milliseconds(5'000)};
/// An ordinary failure becomes a problem after this long without progress.
constexpr milliseconds kFailureGrace{10'000};
/// Updates come every second while the source is reachable and this node leads the bucket's group.
constexpr milliseconds kUpdateTimeout{30'000};
/// Transfers are aborted for another source only when that has been the better one for this long.
constexpr milliseconds kSourceGrace{3'000};
/// The writer may still have the log that another replica has trimmed, so it gets this long to return.
constexpr milliseconds kWriterGrace{30'000};
/// A full replica begins a catch-up after the first of these times without progress. While deleted data may still give
/// its space back, it waits up to the second.
constexpr milliseconds kFullGrace{15'000}, kFullGraceMax{600'000};
/// From the removal of a shard until its segment is reused.
constexpr milliseconds kSpaceReturnTime{90'000};

/// A replica that was promoted with holes lacks versions from before its term, although its log has them.
bool may_have_what_writer_lacks(const BoundBucket& own, const BoundBucket& source) {
  const auto is_new_promotion = [&own](const metadata::Term& term) {
    return term.kind == metadata::Term::Kind::promotion && metadata::outranks(term, own.binding.terms.back());
  };
  return source.binding.holes > 0 && std::ranges::any_of(source.binding.terms, is_new_promotion);
}

/// Only the promoted site knows of its holes. A site that has copied the bucket from it has deletions in their place.
bool may_have_forgotten_holes(const BoundBucket& own, const BoundBucket& source, bool writes) {
  std::size_t promotions = 0;
  for (const metadata::Term& term : source.binding.terms) {
    if (term.kind != metadata::Term::Kind::promotion || !metadata::outranks(term, own.binding.terms.back())) continue;
    if (++promotions > 1 || (!writes && term.writer.id != source.binding.self)) return true;
  }
  return false;
}

bool is_lack_of_space(Errc code) { return code == Errc::insufficient_storage || code == Errc::drive_full; }

/// Problem::Kind::none if a retry will probably succeed.
Problem::Kind immediate_problem(Errc code) {
  switch (code) {
    case Errc::unreadable_source:
      return Problem::Kind::unreadable;
    case Errc::site_diverged:
      return Problem::Kind::diverged;
    case Errc::not_implemented:
    case Errc::unsupported_version:
      return Problem::Kind::unsupported;
    case Errc::object_locked:
      return Problem::Kind::locked;
    case Errc::bad_digest:
    case Errc::invalid_argument:
    case Errc::kms_not_configured:
      return Problem::Kind::failing;
    default:
      return Problem::Kind::none;
  }
}

std::string explain(const Error& failure, const std::string& site, const std::string& bucket,
                    const std::optional<VersionName>& version) {
  const std::string cause = describe(failure);
  const std::string subject =
      version ? fmt::format("version {} of {}", metadata::to_string(version->version), version->key) : "a page";
  switch (failure.code) {
    case Errc::unreadable_source:
      return fmt::format("site {} cannot read {}: {}. To continue without it, run: firn site skip --bucket {}", site,
                         subject, cause, bucket);
    case Errc::site_diverged:
      return fmt::format(
          "this replica has changes that site {} does not have. To keep them, run at this replica: firn site promote "
          "--force --bucket {}. To set them aside, run: firn site resync --bucket {}",
          site, bucket, bucket);
    case Errc::not_implemented:
    case Errc::unsupported_version:
      return fmt::format("a change from site {} is not supported: {}. Upgrade both sites to one release", site, cause);
    case Errc::object_locked:
      return fmt::format("site {} removed a version that is still locked by this site's clock: {}", site, cause);
    case Errc::tier_unavailable:
      return fmt::format(
          "a tier is unavailable: {}. If this site's tier is lost, run: firn site resync --bucket {} --refetch", cause,
          bucket);
    case Errc::bad_digest:
      return fmt::format("{} from site {} was damaged in transit: {}", subject, site, cause);
    case Errc::insufficient_storage:
    case Errc::drive_full:
      return fmt::format("this site is full: {}. Add drives here, or delete objects at site {}", cause, site);
    default:
      return fmt::format("cannot replicate from site {}: {}", site, cause);
  }
}

/// A shadow without a fork replaces the replica only if that moves no reader back.
bool is_ready(const Copies& copies) {
  if (!copies.shadow || copies.shadow->binding.sync) return false;
  return copies.shadow->binding.fork || copies.shadow->head.sequence >= copies.replica.head.sequence;
}

}  // namespace

BucketFollower::BucketFollower(Resources& resources, std::shared_ptr<Gate> gate, BucketId replica, bool may_have_pieces)
    : resources_(resources),
      metadata_(resources.services.metadata),
      gate_(std::move(gate)),
      replica_(replica),
      backoff_(resources.services.runtime.io(0)),
      may_have_pieces_(may_have_pieces) {}

void BucketFollower::update(const BoundBucket& own, const Member& source, const BoundBucket& theirs) {
  const bool new_term = source_.bucket.binding.terms.size() != theirs.binding.terms.size();
  const bool new_shadow = std::exchange(shadow_, own.binding.counterpart) != own.binding.counterpart;
  if (new_term || new_shadow || source.id != source_.member.id) backoff_.cancel();
  name_ = own.binding.name;
  source_ = {.member = source, .bucket = theirs};
  updated_ = SteadyClock::now();
  if (!pipeline_) return;
  const Member& used = pipeline_->plan.source;
  if (used.id == source.id && used.url == source.url) source_confirmed_ = updated_;
  const bool superseded = shadow_ != BucketId{} && shadow_ != pipeline_->bucket();
  if (superseded || updated_ - source_confirmed_ > kSourceGrace) pipeline_->abort();
}

void BucketFollower::stop() {
  backoff_.cancel();
  if (pipeline_) pipeline_->abort();
}

bool BucketFollower::is_wanted() const { return !gate_->closed() && SteadyClock::now() - updated_ < kUpdateTimeout; }

asio::awaitable<void> BucketFollower::run() {
  while (is_wanted()) {
    failed_version_.reset();
    failed_in_commit_ = false;
    const Result<Next> next = co_await advance();
    if (next && *next == Next::end) co_return;
    if (next) continue;
    if (gate_->closed()) co_return;
    if (next.code() != Errc::cancelled) {
      if (failures_++ == 0) failing_since_ = SteadyClock::now();
      resources_.failures.add();
      log::debug("bucket {}: replication failed: {} {}", name_, to_string(next.error().code), describe(next.error()));
      const Result<> reported = co_await report(next.error());
      if (!reported) log::debug("bucket {}: cannot record the failure: {}", name_, describe(reported.error()));
    }
    if (is_lack_of_space(next.error().code)) {
      const Result<bool> begun = co_await make_space();
      if (!begun) log::debug("bucket {}: cannot begin a catch-up: {}", name_, describe(begun.error()));
      if (begun.value_or(false)) continue;
    }
    if (gate_->closed()) co_return;
    backoff_.expires_after(kFollowerBackoff.after(failures_ + 1));
    co_await backoff_.async_wait(asio::as_tuple(asio::use_awaitable));
  }
}

Task<BucketFollower::Next> BucketFollower::advance() {
  CO_TRY_LET(const std::optional<Copies> copies, co_await read_copies(metadata_, replica_));
  if (!copies) co_return Next::end;
  problem_ = copies->replica.binding.problem;
  if (is_ready(*copies)) co_return co_await swap(*copies);

  const Source source = source_;
  const BoundBucket& target = copies->target();
  const Relation::Kind relation = metadata::relate(target, source.bucket).kind;
  if (relation == Relation::Kind::ahead) co_return Next::end;
  if (relation == Relation::Kind::diverged) co_return Errc::site_diverged;
  const bool lacks_versions = may_have_what_writer_lacks(target, source.bucket);
  if (relation == Relation::Kind::forked || (lacks_versions && source.writes())) {
    const Resync forked{.reason = Resync::Reason::forked};
    co_return co_await resync(*copies, source, forked);
  }
  CO_TRY_LET(const bool unchecked, co_await resources_.recovered.contains(metadata_, target.binding.bucket));
  if (unchecked && source.writes()) {
    const Resync recovered{.reason = Resync::Reason::recovered};
    co_return co_await resync(*copies, source, recovered);
  }
  CO_TRY_LET(const auto catch_up, co_await active_catch_up(metadata_, *copies));
  if (catch_up && !skips_bodies(*copies, *catch_up) && !copies->shadow && source.writes()) {
    const Resync incomplete{.reason = Resync::Reason::incomplete};
    co_return co_await resync(*copies, source, incomplete);
  }
  // A scan would copy a hole as a deletion.
  if (target.binding.sync && !source.writes() && source.bucket.binding.holes > 0) {
    co_return error(Errc::replica_not_ready, "it has skipped versions, so the scan waits for the writer");
  }
  const Result<> ran = co_await run_pipeline(*copies, source);
  if (ran.code() == Errc::consumer_lost || ran.code() == Errc::site_diverged) {
    co_return co_await handle_rejection(*copies, source, ran.error());
  }
  if (!ran) co_return ran.error();
  if (target.binding.sync && !copies->shadow) log::info("bucket {}: first sync finished", name_);
  if (target.binding.sync) co_return Next::again;
  co_return Next::end;
}

Task<BucketFollower::Next> BucketFollower::swap(const Copies& copies) {
  CO_TRY(co_await metadata::swap_in_shadow(metadata_, copies.shadow->binding.bucket));
  log::info("bucket {}: resync finished", name_);
  co_return Next::end;
}

Task<BucketFollower::Next> BucketFollower::resync(const Copies& copies, const Source& source, Resync resync) {
  resync.keeps_all = may_have_what_writer_lacks(copies.replica, source.bucket) ||
                     may_have_forgotten_holes(copies.replica, source.bucket, source.writes());
  CO_TRY(co_await begin_resync(resources_.services, copies, source.member, resync));
  co_return Next::again;
}

/// The source does not accept the target's position.
Task<BucketFollower::Next> BucketFollower::handle_rejection(const Copies& before, const Source& source,
                                                            Error rejection) {
  CO_TRY_LET(const std::optional<Copies> copies, co_await read_copies(metadata_, replica_));
  if (!copies) co_return Next::end;
  const BoundBucket& target = copies->target();
  if (target.binding.bucket != before.target().binding.bucket || target.head != before.target().head) {
    co_return Next::again;
  }
  const metadata::Term& term = source.bucket.binding.terms.back();
  const bool newer_term = metadata::outranks(term, target.binding.terms.back());
  // A trimmed log proves nothing about a history that is known to differ.
  if (rejection.code == Errc::site_diverged || problem_.kind == Problem::Kind::diverged) {
    if (!newer_term) co_return Errc::site_diverged;
    const Resync forked{.reason = Resync::Reason::forked, .hash_differs = true};
    co_return co_await resync(*copies, source, forked);
  }
  // After a switchover to this site, the former writer is the authority until this site has the new term.
  if (!source.writes() && term.writer.id != target.binding.self) {
    const bool waited = failures_ > 0 && SteadyClock::now() - failing_since_ > kWriterGrace;
    if (target.binding.sync || !waited) {
      co_return error(Errc::consumer_lost, "its change log is trimmed, and the writer is unreachable");
    }
  }
  const Resync trimmed{.reason = Resync::Reason::log_trimmed};
  co_return co_await resync(*copies, source, trimmed);
}

Task<Plan> BucketFollower::make_plan(const Copies& copies, const Source& source) {
  Plan plan{.source = source.member,
            .target = copies.target(),
            .unshared = unshared_,
            .cautious = failures_ > 0 || problem_.kind != Problem::Kind::none,
            .drops_abandoned_pieces = may_have_pieces_};
  CO_TRY_LET(plan.skipped, co_await read_skipped(metadata_, replica_));
  if (copies.shadow) {
    CO_TRY_LET(const bool refetch, co_await must_refetch(metadata_, replica_));
    if (!refetch) plan.old_bucket = replica_;
  }
  CO_TRY_LET(const auto catch_up, co_await metadata::read_catch_up(metadata_, replica_));
  if (catch_up && skips_bodies(copies, *catch_up)) {
    // Only the writer is sure to have the bodies later.
    if (!source.writes()) co_return error(Errc::replica_not_ready, "a full replica waits for the writer");
    if (copies.replica.binding.holes == 0) co_await async_sleep(metadata::kCatchUpDelay);
    plan.catch_up = catch_up;
  }
  co_return plan;
}

bool BucketFollower::has_recovered(const Progress& progress, const Source& source) const {
  if (is_unchecked(problem_) && !source.writes()) return false;
  // Only the writer can show that the histories agree.
  if (problem_.kind == Problem::Kind::diverged && !source.writes()) return false;
  if (problem_.kind == Problem::Kind::failing && progress.pieces > 0) return true;
  // The log still advances while a scan is stuck at a version.
  return progress.reached_head || (failed_in_scan_ ? progress.scan_commits : progress.commits) > 0;
}

Task<> BucketFollower::run_pipeline(const Copies& copies, const Source& source) {
  CO_TRY_LET(Plan plan, co_await make_plan(copies, source));
  if (gate_->closed()) co_return Errc::cancelled;
  if (!plan.target.binding.sync) failed_in_scan_ = false;
  const auto pipeline = std::make_shared<Pipeline>(resources_, gate_, std::move(plan));
  pipeline_ = pipeline;
  source_confirmed_ = SteadyClock::now();
  pipeline->spawn(read_feed(pipeline));
  pipeline->spawn(fetch_bodies(pipeline));

  bool recovered = false;
  const Progress& progress = pipeline->progress;
  const std::function<bool()> pause = [&] { return !recovered && has_recovered(progress, source); };
  Result<bool> paused = co_await pipeline->commit(pause);
  if (paused && *paused) {
    recovered = true;
    failures_ = 0;
    failed_in_scan_ = false;
    const Result<> cleared = co_await set_problem(Problem::Kind::none, std::string());
    paused = co_await pipeline->commit(pause);
    if (paused && !cleared) paused = cleared.error();
  }
  pipeline->abort();
  pipeline_.reset();

  const bool clean = !may_have_pieces_ || progress.dropped_abandoned_pieces;
  may_have_pieces_ = !paused || !clean || pipeline->plan.skipped;
  if (paused) co_return Unit{};
  if (const Step* step = pipeline->failed_step()) {
    failed_in_scan_ = step->scans();
    failed_in_commit_ = step->done;
    if (step->wanted) failed_version_ = step->wanted->name;
    if (paused.code() == Errc::source_changed) unshared_ = failed_version_;
  }
  co_return paused.error();
}

/// Returns whether a catch-up has begun.
Task<bool> BucketFollower::make_space() {
  const auto now = SteadyClock::now();
  CO_TRY_LET(const auto freed, co_await metadata_.group(metadata::group_of(replica_)).list_freed(0, 1));
  if (!freed.empty()) space_expected_ = now + kSpaceReturnTime;
  const Source source = source_;
  if (!source.writes() || now - failing_since_ < (now < space_expected_ ? kFullGraceMax : kFullGrace)) co_return false;
  CO_TRY_LET(const std::optional<Copies> copies, co_await read_copies(metadata_, replica_));
  if (!copies) co_return false;
  // A transfer fails on full drives, and a commit on full metadata.
  co_return co_await begin_catch_up(resources_.services, *copies, source.member, failed_in_commit_);
}

Task<> BucketFollower::report(const Error& failure) {
  Problem::Kind kind = immediate_problem(failure.code);
  if (kind == Problem::Kind::none) {
    // Without summaries the status already shows the source as unreachable.
    const auto now = SteadyClock::now();
    if (now - failing_since_ < kFailureGrace || now - updated_ > kSourceGrace) co_return Unit{};
    kind = Problem::Kind::failing;
  }
  // `diverged` also prevents an automatic resync, so no other problem replaces it. Ordinary failures differ in details.
  if (problem_.kind == Problem::Kind::diverged) co_return Unit{};
  if (problem_.kind != Problem::Kind::none && immediate_problem(failure.code) == Problem::Kind::none) co_return Unit{};
  if (kind == Problem::Kind::unreadable && failed_version_) {
    CO_TRY(co_await record_stuck(metadata_, replica_, *failed_version_));
  }
  co_return co_await set_problem(kind, explain(failure, source_.member.name, name_, failed_version_));
}

Task<> BucketFollower::set_problem(Problem::Kind kind, std::string message) {
  if (kind == problem_.kind && message == problem_.message) co_return Unit{};
  const bool continues = kind == problem_.kind;
  Problem problem{.kind = kind, .message = std::move(message)};
  if (kind != Problem::Kind::none)
    problem.since_ms = continues ? problem_.since_ms : system_clock_source().now_unix_ms();
  const metadata::ChangeBinding command{.bucket = replica_, .problem = problem};
  CO_TRY(co_await metadata_.execute(command));
  if (kind == Problem::Kind::none) {
    log::info("bucket {}: replication continues", name_);
  } else if (!continues) {
    log::error("bucket {}: replication is stalled: {}", name_, problem.message);
  }
  problem_ = std::move(problem);
  co_return Unit{};
}

}  // namespace firn::replication::follower
