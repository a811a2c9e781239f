#include "writer/step.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdlib>
#include <optional>
#include <utility>
#include <vector>

#include "firn/base/invariant.h"
#include "firn/base/log.h"
#include "firn/import/report.h"
#include "writer/comparison.h"
#include "writer/log_pass.h"
#include "writer/progress.h"
#include "writer/target_bucket.h"

namespace firn::bucket_backup {
namespace {

using std::chrono::milliseconds;

constexpr std::size_t kSkippedListedMax = 100;
/// The consumer's state has 4 KiB.
constexpr std::size_t kMessageBytesMax = 500;

/// Keeps the root's summaries of the index true.
void summarize(Root& root, const std::vector<Row>& rows) {
  std::erase_if(root.skipped,
                [&rows](const auto& each) { return std::ranges::binary_search(rows, each.first, {}, &Row::key); });
  for (const Row& row : rows) {
    if (row.state == Row::State::stored) continue;
    const auto named = std::ranges::equal_range(root.catalog_files, hash_of_catalog_file(row.key));
    root.catalog_files.erase(named.begin(), named.end());
    if (row.state == Row::State::skipped && root.skipped.size() < kSkippedListedMax) {
      root.skipped.emplace_back(row.key, row.reason);
    }
  }
}

class Step {
 public:
  Step(const push::Link& link, const std::string& bucket, const Settings& settings)
      : link_(link),
        metadata_(link.store.metadata()),
        bucket_(bucket),
        settings_(settings),
        archive_(link.destination.s3()) {}

  Task<milliseconds> run() {
    CO_TRY_LET(const auto status, co_await metadata::find_consumer(metadata_, link_.bucket, consumer_name(bucket_)));
    if (!status) co_return interval();
    if (status->consumer.lost) {
      log::warn("the backup of bucket {} fell behind the change log; comparing it with the target", bucket_);
      CO_TRY(co_await metadata::restart_with_scan(metadata_, status->consumer));
      co_return milliseconds(0);
    }
    consumer_ = status->consumer;
    CO_TRY_LET(saved_, open_progress(consumer_, settings_, now()));
    has_changes_ = lag_changes(*status) > 0;
    if (!has_work()) co_return until_point();
    progress_ = saved_;
    const Result<> worked = co_await work();
    link_.sent_bytes.add(archive_.written_bytes());
    if (!worked) co_return co_await record_failure(worked.error());
    co_return has_work() ? milliseconds(0) : until_point();
  }

 private:
  static UnixMs now() { return system_clock_source().now_unix_ms(); }
  milliseconds interval() const { return std::chrono::seconds(settings_.interval_seconds); }
  milliseconds until_point() const {
    return interval() - std::min(interval(), milliseconds(std::abs(now() - saved_.point_ms)));
  }

  bool is_point_due() const {
    const bool has_news = has_changes_ || saved_.unsaved_since_ms != 0;
    return saved_.is_complete && (saved_.wants_point || (has_news && until_point().count() == 0));
  }
  bool has_work() const { return saved_.compared_through || is_point_due(); }

  Task<> work() {
    CO_TRY(co_await link_.destination.check_versioning());
    CO_TRY_LET(const Expiry expiry, co_await read_expiry(link_.destination, settings_.keep_days));
    progress_.expiry_problem = expiry.problem.substr(0, kMessageBytesMax);
    CO_TRY(co_await load_root());
    if (has_changes_ || is_point_due()) CO_TRY(co_await follow_log());
    if (progress_.compared_through) CO_TRY(co_await compare());
    co_return co_await retire_pages(archive_, root_);
  }

  /// Another root is current after a crash, after a restore of the metadata, and if someone else writes to the target.
  /// Versions that the index names may then be noncurrent.
  Task<> load_root() {
    CO_TRY_LET(std::optional<CurrentRoot> current, co_await read_current_root(archive_));
    root_ = {.owner = settings_.id, .bucket = bucket_};
    const bool is_own = current && progress_.root && current->object.version_id == progress_.root->version_id &&
                        current->object.xxh3 == progress_.root->xxh3;
    if (is_own) {
      root_ = std::move(current->root);
      co_return Unit{};
    }
    const bool is_first = !progress_.root && progress_.point_ms == 0;
    if (current && current->root.owner != settings_.id && !is_first) {
      co_return client_error(Errc::invalid_bucket_state,
                             "another backup has taken over the target. Remove this one, or add it again");
    }
    if (!progress_.compared_through) progress_.begin_comparison();
    if (progress_.root) {
      CO_TRY_LET(root_, co_await read_root(archive_, *progress_.root));
    } else if (current && !progress_.has_lost_index) {
      // A bucket that was restored from the target need not be sent again.
      root_ = std::move(current->root);
      root_.owner = settings_.id;
    }
    co_return Unit{};
  }

  Task<> follow_log() {
    LogPass pass(link_, bucket_, progress_.cursor);
    CO_TRY_LET(const bool is_at_head, co_await pass.read());
    std::optional<Point> point;
    if (is_at_head && is_point_due()) {
      CO_TRY_LET(point, co_await pass.take_point(root_.catalog_files));
    }
    CO_TRY_LET(const WorkList work, co_await pass.finish());
    CO_TRY(co_await store(work, false));
    progress_.cursor = pass.position();
    has_changes_ = !is_at_head;
    if (progress_.unsaved_since_ms == 0) progress_.unsaved_since_ms = pass.first_change_ms();
    if (point) CO_TRY(co_await write_point(*std::move(point)));
    co_return co_await save();
  }

  Task<> compare() {
    const std::string after = progress_.compared_through.value_or("");
    CO_TRY_LET(const ComparedSlice slice, co_await compare_slice(link_, archive_, root_, after));
    bool rewrites = false;
    if (!slice.last_key) {
      CO_TRY_LET(rewrites, co_await has_noncurrent_page(archive_, root_));
      progress_.is_complete = progress_.wants_point = true;
      progress_.compared_ms = now();
    }
    CO_TRY(co_await store(slice.work, rewrites));
    progress_.compared_through = slice.last_key;
    progress_.compared_objects += slice.objects;
    co_return co_await save();
  }

  Task<> store(const WorkList& work, bool rewrites_index) {
    CO_TRY_LET(std::vector<Row> rows, co_await send(link_, settings_, work));
    summarize(root_, rows);
    if (link_.stopping()) co_return Errc::cancelled;
    CO_TRY_LET(progress_.root, co_await append_rows(archive_, root_, std::move(rows), rewrites_index));
    progress_.has_lost_index = false;
    progress_.skipped = static_cast<std::uint32_t>(root_.skipped.size());
    progress_.first_skipped.clear();
    if (root_.skipped.empty()) co_return Unit{};
    const auto& first = root_.skipped.front();
    progress_.first_skipped = fmt::format("{}: {}", first.first.substr(0, kMessageBytesMax), first.second);
    co_return Unit{};
  }

  /// The delete markers start the expiry of the earlier points.
  Task<> write_point(Point point) {
    CO_TRY(FIRN_INVARIANT(progress_.is_complete && progress_.root && point.position == progress_.cursor.sequence));
    point.time_ms = std::max(point.time_ms, progress_.point_ms + 1);
    point.keep_days = settings_.keep_days;
    point.index = progress_.root.value_or(ObjectRef());
    CO_TRY_LET(std::string text, encode_point(point));
    const std::string key = point_key(point.time_ms), prefix(kPointPrefix), current;
    CO_TRY(co_await archive_.write(key, std::move(text)));
    const outbound::S3Marker start;
    CO_TRY_LET(const outbound::S3Page page, co_await archive_.s3().list_objects(prefix, start));
    for (const outbound::S3Entry& entry : page.entries) {
      if (entry.key.starts_with(prefix) && entry.key < key) CO_TRY(co_await archive_.s3().remove(entry.key, current));
    }
    progress_.point_ms = point.time_ms;
    progress_.unsaved_since_ms = 0;
    progress_.wants_point = false;
    co_return Unit{};
  }

  Task<> save() {
    progress_.error.clear();
    CO_TRY(co_await save_progress(metadata_, consumer_, progress_));
    saved_ = progress_;
    co_return Unit{};
  }

  Task<milliseconds> record_failure(Error failure) {
    const Errc code = failure.code;
    if (code == Errc::revision_mismatch || code == Errc::consumer_lost || code == Errc::cancelled) co_return failure;
    Progress next = saved_;
    next.error = importing::describe(failure).substr(0, kMessageBytesMax);
    if (saved_.error.empty()) next.failing_since_ms = now();
    // The comparison builds a new index from the objects that the target has.
    const bool loses_index = code == kDamagedAtTarget;
    if (loses_index) {
      next.root.reset();
      next.has_lost_index = true;
      next.distrust_index(now());
    }
    if (next.error == saved_.error && !loses_index) co_return failure;
    log::warn("the backup of bucket {} failed: {}", bucket_, next.error);
    CO_TRY(co_await save_progress(metadata_, consumer_, std::move(next)));
    co_return failure;
  }

  const push::Link& link_;
  metadata::Client& metadata_;
  const std::string& bucket_;
  const Settings& settings_;
  Archive archive_;
  metadata::Consumer consumer_;
  Progress saved_;     ///< As it is stored, or would be after a failure.
  Progress progress_;  ///< With the work since.
  Root root_;
  bool has_changes_ = false;  ///< The log has changes after the cursor.
};

}  // namespace

Task<milliseconds> run_step(const push::Link& link, const std::string& bucket, const Settings& settings) {
  Step step(link, bucket, settings);
  co_return co_await step.run();
}

}  // namespace firn::bucket_backup
