#include "buckets.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <boost/asio/this_coro.hpp>
#include <chrono>
#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "bucket_pass.h"
#include "firn/base/gather.h"
#include "firn/import/source.h"
#include "firn/import/transfer.h"
#include "firn/metadata/entry_value.h"
#include "firn/objects/names.h"
#include "settings.h"

namespace firn::importing {
namespace {

using SteadyClock = std::chrono::steady_clock;

constexpr const char* kRecordKey = "source";
constexpr std::size_t kBucketsPerPage = 1000;
/// The listing pages of a bucket take about as much memory as a stream.
constexpr std::int64_t kBucketsAtOnce = kTransferWindowBytes / kStreamCostBytes;

/// The entry (bucket, kImportKind, kRecordKey). Each run writes it again, and uses its revision as the fence.
struct ImportRecord {
  std::string url;
  bool cut_over = false;
};

struct Plan {
  SourceBucket source;
  BucketReport* report = nullptr;
  std::string location = {};
  metadata::Versioning versioning = {};
  bool runs = false;
};

Error conflict(std::string message) { return client_error(Errc::invalid_request, std::move(message)); }

Task<std::optional<ImportRecord>> read_record(Session& session, BucketId bucket) {
  const metadata::GetEntry query{bucket, std::string(kImportKind), kRecordKey};
  CO_TRY_LET(const auto entry, co_await session.store.metadata().read(query));
  std::optional<ImportRecord> record;
  if (!entry) co_return record;
  CO_TRY_LET(record, metadata::decode_value<ImportRecord>(entry->value));
  co_return record;
}

Task<metadata::EntryFence> write_record(Session& session, BucketId bucket, bool cut_over,
                                        std::optional<metadata::Revision> expected) {
  metadata::ChangeEntries command{.scope = bucket};
  command.changes.push_back({.action = metadata::EntryChange::Action::put,
                             .kind = std::string(kImportKind),
                             .key = kRecordKey,
                             .value = metadata::encode_value(ImportRecord{session.options.url, cut_over}),
                             .expected = expected});
  CO_TRY_LET(const auto revision, co_await metadata::change_entries(session.store.metadata(), std::move(command)));
  metadata::EntryFence fence{bucket, std::string(kImportKind), kRecordKey, revision};
  co_return fence;
}

Task<> drop_receipts(Session& session, BucketId bucket) {
  for (metadata::DropImportReceipts command{.bucket = bucket};;) {
    CO_TRY(session.running());
    CO_TRY_LET(std::optional<std::string> next, co_await session.store.metadata().execute(command));
    if (!next) co_return Unit{};
    command.after = *std::move(next);
  }
}

/// Whether the bucket at Firn has been cut over. An error if the import may not write to it.
Task<bool> check_destination(Session& session, const std::string& name) {
  const auto bucket = co_await session.store.find_bucket(name);
  if (bucket.code() == Errc::no_such_bucket) co_return false;
  if (!bucket) co_return bucket.error();
  if (bucket->access != metadata::BucketAccess::writable) {
    co_return conflict("it is a replica at this site. Run the import at the site that writes it");
  }
  CO_TRY_LET(const auto record, co_await read_record(session, bucket->id));
  if (record && record->url != session.options.url) co_return conflict("it was imported from " + record->url);
  if (record && record->cut_over && !session.options.is_final && !session.options.buckets.empty()) {
    co_return conflict("it has been cut over with --final, and takes no further import");
  }
  if (record) co_return record->cut_over;
  CO_TRY_LET(const metadata::BucketUsage usage, co_await session.store.metadata().usage(bucket->id));
  if (usage.objects + usage.noncurrent_versions + usage.delete_markers == 0) co_return false;
  co_return conflict("it exists at Firn with other contents. Empty it, or select the other buckets with --bucket");
}

Task<> inspect_source(Session& session, Plan& plan) {
  Source anywhere(session, plan.source);
  const auto location = co_await anywhere.document("location");
  if (!location && location.code() != Errc::access_denied) co_return location.error();
  if (location && *location) plan.location = parse_location(**location);
  if (!plan.location.empty()) plan.source.region = plan.location;

  Source source(session, plan.source);
  const auto sent = SteadyClock::now();
  CO_TRY(co_await source.ping());
  plan.report->timing.request = SteadyClock::now() - sent;
  CO_TRY_LET(plan.versioning, co_await read_source_versioning(session, source, plan.source.name));
  if (plan.versioning.state == metadata::Versioning::State::off) co_return Unit{};
  plan.source.lists_versions = true;
  Source versions(session, plan.source);
  const outbound::S3Marker start;
  const std::string any_prefix;
  const auto page = co_await versions.list(any_prefix, start, false);
  if (page) co_return Unit{};
  if (page.code() != Errc::not_implemented) co_return page.error();
  plan.source.lists_versions = false;
  session.report.note(plan.source.name, "The source does not list versions. Only current versions are imported.");
  co_return Unit{};
}

/// Reports the failure of one bucket. Returns it if it ends the run: if it is Firn's own, or the whole source's.
Task<> skip_bucket(Session& session, BucketReport& report, Error failure, bool has_others) {
  constexpr std::array kOfSource{Errc::access_denied,  Errc::invalid_request, Errc::io_error,
                                 Errc::no_such_bucket, Errc::not_implemented, Errc::request_timeout};
  if (!has_others || !session.running() || std::ranges::count(kOfSource, failure.code) == 0) co_return failure;
  const SourceBucket none{.region = session.options.region};
  Source source(session, none);
  CO_TRY_LET(const bool responds, co_await source.responds());
  if (!responds) co_return failure;
  report.state = "different";
  session.report.fail(report, {.reason = "the bucket is skipped: " + describe(failure)});
  co_return Unit{};
}

/// Sets `plan.runs` unless the bucket is skipped.
Task<> make_plan(Session& session, Plan& plan, bool has_others) {
  const std::string& name = plan.source.name;
  BucketReport& report = *plan.report;
  if (!objects::check_bucket_name(name)) {
    report.state = "different";
    session.report.fail(report, {.reason = "Firn rejects the bucket's name"});
    co_return Unit{};
  }
  CO_TRY_LET(const bool cut_over, co_await check_destination(session, name));
  if (cut_over) {
    report.state = "cut_over";
    session.report.note(name, "An earlier run has cut the bucket over. Nothing was copied.");
    co_return Unit{};
  }
  const Result<> inspected = co_await inspect_source(session, plan);
  if (!inspected) co_return co_await skip_bucket(session, report, inspected.error(), has_others);
  plan.runs = true;
  co_return Unit{};
}

Task<BucketId> find_or_create(Session& session, const Plan& plan) {
  auto bucket = co_await session.store.find_bucket(plan.source.name);
  if (bucket.code() == Errc::no_such_bucket) {
    std::vector<metadata::InitialEntry> none;
    bucket = co_await session.store.create_bucket(plan.source.name, plan.location, std::move(none));
  }
  if (!bucket) co_return bucket.error();
  if (!plan.location.empty() && bucket->location != plan.location) {
    session.report.note(plan.source.name,
                        "The bucket keeps its region at Firn. The source's is " + plan.location + ".");
  }
  co_return bucket->id;
}

/// Both listings start after the copy has ended, so that they notice clients that still write.
Task<> compare_bucket(Session& session, const Plan& plan, const Destination& destination) {
  BucketReport& report = *plan.report;
  const auto start = SteadyClock::now();
  const boost::asio::any_io_executor executor = co_await boost::asio::this_coro::executor;
  const auto here = [&executor](std::size_t) { return executor; };
  std::vector<Task<>> passes;
  passes.push_back(run_pass(session, plan.source, destination, Pass::compare));
  passes.push_back(run_pass(session, plan.source, destination, Pass::precheck));
  const auto results = co_await gather_on(here, std::move(passes));
  for (const Result<>& result : results) CO_TRY(result);
  report.timing.comparison = SteadyClock::now() - start;
  if (!report.needs_cross_check) co_return Unit{};
  // Only now is it known which keys the first listing has reported.
  const std::uint64_t compared = report.differences;
  CO_TRY(co_await run_pass(session, plan.source, destination, Pass::cross_check));
  if (report.differences != compared) {
    session.report.note(plan.source.name,
                        "ListObjectsV2 and ListObjectVersions disagree. Unless clients wrote to the source during the "
                        "run, one of its listings skips keys, and the copy is incomplete.");
  }
  co_return Unit{};
}

Task<> import_bucket(Session& session, const Plan& plan) {
  const auto start = SteadyClock::now();
  BucketReport& report = *plan.report;
  report.state = "copying";
  // Earlier buckets may have taken days since the first check.
  CO_TRY_LET(const bool cut_over, co_await check_destination(session, plan.source.name));
  if (cut_over) co_return error(Errc::stale_attempt);
  Destination destination{.object_lock = plan.versioning.object_lock, .report = &report};
  CO_TRY_LET(destination.bucket, co_await find_or_create(session, plan));
  CO_TRY_LET(destination.fence, co_await write_record(session, destination.bucket, false, std::nullopt));
  Source source(session, plan.source);
  Settings settings(session, source, destination);
  CO_TRY(co_await settings.copy(plan.versioning));
  report.timing.settings = SteadyClock::now() - start;
  const Result<> copied = co_await run_pass(session, plan.source, destination, Pass::copy);
  session.report.note_conversions(report);
  CO_TRY(copied);
  report.state = "comparing";
  CO_TRY(co_await compare_bucket(session, plan, destination));

  CO_TRY_LET(const bool lacks_policy, co_await settings.has_dropped_policy());
  if (session.options.is_final && lacks_policy) {
    session.report.differ(report, {.reason = "its policy is not imported. Set one at Firn, or add --force"});
  }

  const bool equal = report.failures + report.differences == 0;
  const bool cuts_over = session.options.is_final && (equal || session.options.force);
  // After a failure, the next run continues from the pieces.
  if (report.failures == 0 || cuts_over) CO_TRY(co_await abort_unfinished_copies(session.store, destination.bucket));
  if (!cuts_over) {
    report.state = equal ? "equal" : "different";
    co_return Unit{};
  }
  CO_TRY(co_await settings.enable_lifecycle());
  CO_TRY(co_await write_record(session, destination.bucket, true, destination.fence.revision));
  report.state = "cut_over";
  co_return Unit{};
}

/// Erases the receipts of buckets that are cut over, and names the buckets that the source no longer has.
Task<> review_own_buckets(Session& session, const std::vector<std::string>& names) {
  const std::string any_prefix;
  for (std::string after;;) {
    CO_TRY_LET(const auto buckets, co_await session.store.list_buckets(after, any_prefix, kBucketsPerPage));
    if (buckets.empty()) co_return Unit{};
    after = buckets.back().name;
    for (const metadata::Bucket& bucket : buckets) {
      const bool selected = std::ranges::binary_search(names, bucket.name);
      if (!selected && !session.options.buckets.empty()) continue;
      auto found = co_await read_record(session, bucket.id);
      if (found.code() == Errc::no_such_bucket) continue;
      CO_TRY_LET(const auto record, std::move(found));
      if (!record || record->url != session.options.url) continue;
      if (record->cut_over && session.options.is_final) CO_TRY(co_await drop_receipts(session, bucket.id));
      if (!record->cut_over && !selected) {
        session.report.note(bucket.name, "The source no longer has this bucket. It is kept at Firn.");
      }
    }
  }
}

Error explain(const std::string& bucket, const Error& failure, std::string_view advice) {
  std::string reason = failure.code == Errc::stale_attempt ? "another import has taken it over" : describe(failure);
  if (reason.ends_with('.')) reason.pop_back();
  if (!bucket.empty()) reason = "bucket " + bucket + ": " + reason;
  if (failure.code == Errc::access_denied) reason += ". Check FIRN_REMOTE_ACCESS_KEY and FIRN_REMOTE_SECRET_KEY";
  return client_error(failure.code, fmt::format("{}. {}", reason, advice));
}

Task<> import_or_skip(Session& session, const Plan& plan, bool has_others) {
  const Result<> imported = co_await import_bucket(session, plan);
  if (imported) co_return Unit{};
  co_return co_await skip_bucket(session, *plan.report, imported.error(), has_others);
}

/// The failure of one bucket ends the others too.
Task<> abort_on_failure(Session& session, const Plan& plan, Task<> task) {
  const Result<> result = co_await std::move(task);
  if (!result) session.abort(result.error(), plan.source.name);
  co_return result;
}

std::int64_t buckets_at_once(const Session& session) { return std::min(kBucketsAtOnce, session.transfers); }

void report_estimate(Session& session, const std::vector<Plan>& plans, SteadyClock::duration planning) {
  std::vector<BucketCost> costs;
  for (const Plan& plan : plans) {
    costs.push_back(plan.report->timing.cost(plan.report->compared, plan.versioning.object_lock));
  }
  session.report.set_estimate(estimate_final_run(planning, costs, {buckets_at_once(session), session.transfers}));
}

Task<> import_all(Session& session, bool& started) {
  const auto start = SteadyClock::now();
  std::vector<std::string> names = session.options.buckets;
  if (names.empty()) {
    const SourceBucket none{.region = session.options.region};
    Source source(session, none);
    CO_TRY_LET(names, co_await source.bucket_names());
    std::ranges::sort(names);
  }
  std::vector<Plan> plans;
  for (const std::string& name : names)
    plans.push_back({{name, session.options.region}, &session.report.add_bucket(name)});
  const bool has_others = names.size() > 1;
  Budget buckets(buckets_at_once(session));
  const std::function<Task<>(std::size_t)> plan = [&](std::size_t i) {
    return abort_on_failure(session, plans[i], make_plan(session, plans[i], has_others));
  };
  CO_TRY(co_await run_in_window(buckets, plans.size(), 1, plan));
  const SteadyClock::duration planning = SteadyClock::now() - start;
  std::erase_if(plans, [](const Plan& each) { return !each.runs; });
  started = true;
  const std::function<Task<>(std::size_t)> run = [&](std::size_t i) {
    return abort_on_failure(session, plans[i], import_or_skip(session, plans[i], has_others));
  };
  CO_TRY(co_await run_in_window(buckets, plans.size(), 1, run));
  if (!session.options.is_final && !plans.empty()) report_estimate(session, plans, planning);
  co_return co_await review_own_buckets(session, names);
}

}  // namespace

Task<> import_buckets(Session& session) {
  bool started = false;
  const Result<> result = co_await import_all(session, started);
  if (result) co_return result;
  const Result<> running = session.running();
  co_return explain(session.failed_bucket(), running ? result.error() : running.error(),
                    started ? "Repeat the command to continue." : "Nothing was changed.");
}

}  // namespace firn::importing
