// The background job that packs small objects.

#include <algorithm>
#include <map>
#include <string>
#include <utility>

#include "firn/base/log.h"
#include "firn/base/metrics.h"
#include "firn/jobs/records.h"
#include "firn/node/packing.h"
#include "packing/pack_rests.h"
#include "packing/pack_writer.h"

namespace firn::server {
namespace {

using std::chrono::milliseconds;
using TimePoint = std::chrono::steady_clock::time_point;

constexpr milliseconds kIntervalMax = std::chrono::hours(1);
/// In units of the age: how long a pack that is at least half full may keep deleted data before it is due.
constexpr int kRepackAges = 7;
/// Rate limits: at most 16 MiB of bodies and 100,000 records a second.
constexpr std::uint64_t kBytesPerMillisecond = 16 << 10;
constexpr milliseconds kPagePause{10};

struct Counters {
  Counter& versions = metrics().counter("firn_packed_versions_total", "Versions moved to a pack, repacking included.");
  Counter& scans = metrics().counter("firn_pack_scans_total", "Scans of a bucket for versions to pack.");
};

bool all_drives_in(const volume::ClusterMap& map) {
  return std::ranges::all_of(map.drives,
                             [&](const auto& drive) { return map.is_in(drive.first) || drive.second.for_metadata; });
}

jobs::Outcome idle(std::string reason) { return {jobs::Outcome::Kind::idle, std::move(reason)}; }

/// The job of one metadata group.
class Packer {
 public:
  Packer(milliseconds age, std::function<Task<>()> reconciled) : age_(age), reconciled_(std::move(reconciled)) {}

  Task<jobs::Outcome> operator()(jobs::Run& run) {
    if (age_.count() == 0) co_return idle("packing is off");
    if (run.first()) scans_.clear();
    // A start or a failover has more urgent work than a scan of every bucket.
    if (run.first()) co_return idle("waiting for the first pass");
    const metadata::GetFeatureLevel query;
    CO_TRY_LET(const std::uint32_t level, co_await run.context().metadata.group(run.group()).read(query));
    if (level < 2) co_return idle("packing needs feature level 2");
    const auto reconciled = co_await reconciled_();
    if (reconciled.code() == Errc::invalid_request) co_return idle("paused while a reconciliation is pending");
    CO_TRY(reconciled);
    if (!all_drives_in(*run.context().volumes.map())) co_return idle("paused while a drive is out");
    packed_ = resting_ = 0;
    CO_TRY(co_await pack_group(run));
    if (packed_ == 0 && resting_ > 0) co_return idle("large buckets between scans: " + std::to_string(resting_));
    if (packed_ == 0) co_return idle("nothing to pack");
    jobs::Outcome outcome{jobs::Outcome::Kind::worked, "packed " + std::to_string(packed_) + " versions"};
    co_return outcome;
  }

 private:
  /// The last scan of a bucket.
  struct Scan {
    TimePoint began;
    std::string usage;
    bool deferred = false;
    std::uint64_t pass = 0;  ///< The last one that listed the bucket.
  };

  bool is_due(const Scan& last, const metadata::PackBucket& bucket, TimePoint now) const {
    if (last.usage.empty()) return true;
    const bool has_work = last.deferred || last.usage != bucket.usage;
    return now - last.began >= (has_work ? age_ : kRescanAges * age_);
  }

  /// Continues after a bucket that fails, and returns the first failure.
  Task<> pack_group(jobs::Run& run) {
    ++pass_;
    CO_TRY_LET(rests_, co_await jobs::load_record<PackRests>(run.context().metadata, rests_row(run)));
    Result<> result;
    metadata::ListPackBuckets query{metadata::group_scope(run.group()), {}};
    for (bool more = true; more;) {
      CO_TRY_LET(const auto page, co_await run.context().metadata.read(query));
      for (const metadata::PackBucket& bucket : page.rows) {
        if (run.stopping()) co_return error(Errc::cancelled, "stopping");
        query.after = bucket.id;
        Scan& last = scans_[bucket.id];
        last.pass = pass_;
        if (!is_due(last, bucket, run.context().clock.steady_now())) continue;
        const Result<> packed = co_await pack_bucket(run, bucket, last);
        if (!packed && packed.code() != Errc::no_such_bucket && result) result = packed.error();
      }
      more = page.truncated;
    }
    std::erase_if(scans_, [this](const auto& scan) { return scan.second.pass != pass_; });
    co_return result;
  }

  static std::string rests_row(jobs::Run& run) { return "packs/rests/" + std::to_string(run.group().value); }

  Task<> pack_bucket(jobs::Run& run, const metadata::PackBucket& bucket, Scan& last) {
    const TimePoint began = run.context().clock.steady_now();
    CO_TRY_LET(const metadata::BucketUsage usage, co_await run.context().metadata.usage(bucket.id));
    const PackCandidate candidate{bucket.id.value, usage.objects + usage.noncurrent_versions + usage.delete_markers,
                                  run.context().clock.now_unix_ms(), age_};
    if (is_resting(rests_, candidate)) {
      ++resting_;
      co_return Unit{};
    }
    counters_.scans.add();
    PackWriter writer(run.context().store, run.group(), false);
    const auto found = co_await scan(run, bucket.id, writer);
    counters_.versions.add(writer.committed_versions());
    packed_ += writer.committed_versions();
    if (!found) co_return found.error();
    last = Scan{began, bucket.usage, found->has_deferred, pass_};
    const PackRests before = rests_;
    note_pack_scan(rests_, candidate, *found);
    if (rests_ == before) co_return Unit{};
    co_return co_await jobs::store_record(run.context().metadata, rests_row(run), rests_);
  }

  Task<PackScan> scan(jobs::Run& run, BucketId bucket, PackWriter& writer) {
    const UnixMs now = run.context().clock.now_unix_ms();
    metadata::FindPackable query{bucket, {}, now - age_.count(), now - kRepackAges * age_.count()};
    PackScan found;
    bool must_commit = false;
    for (bool more = true; more;) {
      CO_TRY_LET(const auto page, co_await run.context().metadata.read(query));
      std::uint64_t page_bytes = 0;
      for (const metadata::PackSlice& slice : page.slices) {
        if (run.stopping()) co_return error(Errc::cancelled, "stopping");
        const auto bytes = co_await read_slice(run.context().store, slice, page.next_freed);
        if (!bytes) {
          log::debug("cannot read {} to pack it: {}", slice.version.key, to_string(bytes.error().code));
          found.has_deferred = true;
          continue;
        }
        CO_TRY(co_await writer.add(slice, *bytes));
        must_commit |= slice.must_move;
        page_bytes += bytes->size();
        if (page_bytes < metadata::kPackBytesMax) continue;
        co_await run.pause(milliseconds(std::exchange(page_bytes, 0) / kBytesPerMillisecond));
      }
      found.add(page);
      run.set_progress({.done = packed_ + writer.committed_versions()});
      query.after = page.next;
      more = page.next.has_value();
      if (more) co_await run.pause(kPagePause + milliseconds(page_bytes / kBytesPerMillisecond));
      if (run.stopping()) co_return error(Errc::cancelled, "stopping");
    }
    // A small rest waits for more versions.
    if (must_commit || writer.pending_bytes() >= metadata::kPackPayloadBytesMin) CO_TRY(co_await writer.commit());
    found.versions += writer.committed_versions();
    co_return found;
  }

  milliseconds age_;
  std::function<Task<>()> reconciled_;
  Counters counters_;
  std::map<BucketId, Scan> scans_;
  PackRests rests_;
  std::uint64_t pass_ = 0;
  std::uint64_t packed_ = 0;   ///< Versions, in the current step.
  std::uint64_t resting_ = 0;  ///< Buckets, in the current step.
};

}  // namespace

jobs::Job pack_job(std::chrono::seconds age, std::function<Task<>()> reconciled) {
  return {.name = "pack",
          .scope = jobs::Scope::group_leader,
          .interval = age.count() == 0 ? kIntervalMax : std::min<milliseconds>(age, kIntervalMax),
          .step = Packer(age, std::move(reconciled)),
          .retry_max = kIntervalMax,
          .fenced = false};
}

}  // namespace firn::server
