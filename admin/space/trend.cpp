#include "space/trend.h"

#include <algorithm>
#include <chrono>
#include <functional>
#include <utility>

#include "firn/admin/cluster_summary.h"
#include "firn/iceberg/table_commands.h"
#include "firn/jobs/records.h"
#include "space/bucket_space.h"

namespace firn::server {
namespace {

constexpr UnixMs kTrendDayMs = 24 * 3600 * 1000;
constexpr UnixMs kSamplePeriodMs = kTrendDayMs / 2;
constexpr std::size_t kTrendSamplesMax = 7, kSampledPartsMax = 50;

std::uint64_t daily_growth(std::uint64_t before, std::uint64_t after, UnixMs period_ms) {
  if (after <= before || period_ms <= 0) return 0;
  return static_cast<std::uint64_t>(static_cast<double>(after - before) * kTrendDayMs / static_cast<double>(period_ms));
}

Task<std::vector<SpaceTrend::Part>> largest_parts(metadata::Client& client, iceberg::TableCommands& tables) {
  constexpr std::size_t kPage = 1'000;
  CO_TRY_LET(const auto sums, co_await tables.sum_spaces());
  std::vector<SpaceTrend::Part> parts;
  std::string after;
  for (bool more = true; more;) {
    CO_TRY_LET(const auto page, co_await client.list_buckets(after, "", kPage));
    more = page.size() == kPage;
    for (const metadata::Bucket& bucket : page) {
      after = bucket.name;
      const auto used = co_await client.usage(bucket.id);
      if (used.code() == Errc::no_such_bucket) continue;
      if (!used) co_return used.error();
      CO_TRY_LET(const BucketSpace space, co_await split_bucket(client, bucket, *used, sums));
      for (std::uint32_t kind = 0; kind < space.size(); ++kind) {
        if (space[kind] > 0) parts.push_back({bucket.name, kind, space[kind]});
      }
    }
    std::ranges::sort(parts, std::greater(), &SpaceTrend::Part::bytes);
    parts.resize(std::min(parts.size(), kSampledPartsMax));
  }
  co_return parts;
}

Task<jobs::Outcome> sample_space(const ClusterSummary& summary, iceberg::TableCommands& tables, jobs::Run& run) {
  if (!summary.capacity) co_return jobs::Outcome{.reason = "the capacity is unknown"};
  SpaceTrend::Sample sample{.time_ms = run.context().clock.now_unix_ms(),
                            .used_bytes = summary.capacity->usable_bytes - summary.capacity->usable_free_bytes};
  metadata::Client& client = run.context().metadata;
  CO_TRY_LET(SpaceTrend trend, co_await jobs::load_record<SpaceTrend>(client, std::string(kSpaceTrendRow)));
  // These are from a clock that was ahead.
  std::erase_if(trend.samples, [&](const auto& each) { return each.time_ms > sample.time_ms + kSamplePeriodMs; });
  if (!trend.samples.empty() && sample.time_ms - trend.samples.back().time_ms < kSamplePeriodMs) {
    co_return jobs::Outcome{.reason = "no sample is due"};
  }
  CO_TRY_LET(sample.largest, co_await largest_parts(client, tables));
  if (trend.samples.size() >= kTrendSamplesMax) trend.samples.erase(trend.samples.begin());
  trend.samples.push_back(std::move(sample));
  CO_TRY(co_await jobs::store_record(client, std::string(kSpaceTrendRow), trend));
  co_return jobs::Outcome{jobs::Outcome::Kind::worked, "recorded the use of the drives"};
}

}  // namespace

std::uint64_t SpaceTrend::bytes_per_day(std::uint64_t used_bytes, UnixMs now) const {
  std::optional<std::uint64_t> lowest;
  for (const Sample& sample : samples) {
    if (now - sample.time_ms < kTrendDayMs) continue;
    const std::uint64_t growth = daily_growth(sample.used_bytes, used_bytes, now - sample.time_ms);
    lowest = std::min(lowest.value_or(growth), growth);
  }
  return lowest.value_or(0);
}

std::optional<SpaceTrend::Part> SpaceTrend::fastest_part() const {
  if (samples.empty()) return std::nullopt;
  const Sample &first = samples.front(), &last = samples.back();
  std::optional<Part> fastest;
  for (const Part& part : last.largest) {
    const auto before = std::ranges::find_if(
        first.largest, [&part](const Part& each) { return each.bucket == part.bucket && each.kind == part.kind; });
    const std::uint64_t growth =
        daily_growth(before == first.largest.end() ? 0 : before->bytes, part.bytes, last.time_ms - first.time_ms);
    if (growth > (fastest ? fastest->bytes : 0) && part.kind < kSpaceParts.size()) {
      fastest = Part{part.bucket, part.kind, growth};
    }
  }
  return fastest;
}

jobs::Job space_trend_job(const ClusterSummary& summary, iceberg::TableCommands& tables) {
  return {.name = "space-trend",
          .scope = jobs::Scope::cluster_leader,
          .interval = std::chrono::seconds(10),  // An idle step is one small read.
          .step = std::bind_front(sample_space, std::cref(summary), std::ref(tables)),
          .fenced = false};
}

}  // namespace firn::server
