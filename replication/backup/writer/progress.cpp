#include "writer/progress.h"

#include <chrono>
#include <cstdlib>
#include <utility>

#include "firn/base/try.h"
#include "firn/metadata/entry_value.h"

namespace firn::bucket_backup {
namespace {

/// Far below the shortest retention at the target after its rounding, so no version that a point needs can expire
/// unseen. Each comparison ends with a point, also in an idle bucket.
constexpr std::chrono::milliseconds kComparisonPeriod = std::chrono::hours(20);
/// A comparison retries the skipped objects.
constexpr std::chrono::milliseconds kSkippedRetryPeriod = std::chrono::hours(1);

}  // namespace

void Progress::begin_comparison() {
  compared_through = "";
  compared_objects = 0;
}

void Progress::distrust_index(UnixMs now) {
  is_complete = false;
  if (unsaved_since_ms == 0) unsaved_since_ms = now;
  begin_comparison();
}

bool Progress::is_comparison_due(UnixMs now) const {
  const std::chrono::milliseconds period = skipped > 0 ? kSkippedRetryPeriod : kComparisonPeriod;
  return !compared_through && std::abs(now - compared_ms) >= period.count();
}

Result<Progress> progress_of(const metadata::Consumer& consumer) {
  return consumer.state.empty() ? Progress() : metadata::decode_value<Progress>(consumer.state);
}

Result<Progress> open_progress(const metadata::Consumer& consumer, const Settings& settings, UnixMs now) {
  TRY_LET(Progress progress, progress_of(consumer));
  const bool is_new = progress.id != settings.id;
  if (is_new) progress = {.id = settings.id};
  if (is_new || progress.cursor != consumer.cursor) progress.distrust_index(now);
  if (std::exchange(progress.generation, settings.generation) != settings.generation ||
      progress.is_comparison_due(now)) {
    // The first copy of a large bucket must not start again with each run of a pipeline.
    if (!progress.compared_through) progress.begin_comparison();
  }
  progress.cursor = consumer.cursor;
  return progress;
}

Task<> save_progress(metadata::Client& metadata, metadata::Consumer& consumer, Progress progress) {
  metadata::AdvanceConsumer command{.bucket = consumer.bucket, .consumer = consumer};
  command.consumer.cursor = progress.cursor;
  // The flag keeps a consumer at the head of the log among those with work.
  command.consumer.scanning = progress.compared_through || progress.wants_point || progress.unsaved_since_ms != 0;
  command.consumer.state = metadata::encode_value(progress);
  CO_TRY_LET(consumer, co_await metadata.execute(std::move(command)));
  co_return Unit{};
}

}  // namespace firn::bucket_backup
