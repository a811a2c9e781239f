#include "firn/tracing/exporter.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <functional>
#include <iterator>
#include <utility>

#include "otlp_json.h"

namespace firn::tracing {
namespace {

/// About 10 MB.
constexpr std::size_t kQueuedSpansMax = 20'000;
/// About 500 KB of JSON. Collectors take 4 MiB or more.
constexpr std::size_t kBatchSpansMax = 1'000;
constexpr std::chrono::milliseconds kExportInterval{500}, kExportTimeout{10'000};
/// As OTLP/HTTP lists them.
constexpr std::array kRetryableStatuses{429U, 502U, 503U, 504U};

}  // namespace

Exporter::Exporter(Runtime& runtime, Options options)
    : runtime_(runtime),
      options_(std::move(options)),
      client_(runtime.io(0).get_executor(), {.origin = options_.url.origin,
                                             .ca_pem = options_.ca_pem,
                                             .connections_max = 2,
                                             .stall_timeout = kExportTimeout,
                                             .timeout = kExportTimeout,
                                             .obeys_retry_after = true}),
      exported_(metrics().counter("firn_trace_spans_exported_total", "Spans that the collector accepted")),
      dropped_(metrics().counter("firn_trace_spans_dropped_total", "Spans that were not delivered")) {}

void Exporter::accept(std::vector<trace::Record> spans) {
  const std::lock_guard lock(mutex_);
  if (queue_.size() + spans.size() > kQueuedSpansMax) return dropped_.add(spans.size());
  std::ranges::move(spans, std::back_inserter(queue_));
}

jobs::Job Exporter::job() {
  return {.name = "trace-export",
          .interval = kExportInterval,
          .step = [this](jobs::Run&) { return step(); },
          .retry_max = kExportTimeout};
}

/// Always idle: a step that has worked is a span, which the next step would have to export.
Task<jobs::Outcome> Exporter::step() {
  CO_TRY(co_await flush());
  co_return jobs::Outcome{};
}

std::vector<trace::Record> Exporter::take_batch() {
  const std::lock_guard lock(mutex_);
  const auto end = queue_.begin() + static_cast<std::ptrdiff_t>(std::min(queue_.size(), kBatchSpansMax));
  std::vector<trace::Record> batch(std::make_move_iterator(queue_.begin()), std::make_move_iterator(end));
  queue_.erase(queue_.begin(), end);
  return batch;
}

void Exporter::requeue(std::vector<trace::Record> batch) {
  const std::lock_guard lock(mutex_);
  if (queue_.size() + batch.size() > kQueuedSpansMax) return dropped_.add(batch.size());
  queue_.insert(queue_.begin(), std::make_move_iterator(batch.begin()), std::make_move_iterator(batch.end()));
}

Task<> Exporter::flush() {
  for (std::size_t taken = 0; taken < kQueuedSpansMax; taken += kBatchSpansMax) {
    std::vector<trace::Record> batch = take_batch();
    if (batch.empty()) break;
    const Result<std::size_t> rejected = co_await send(batch);
    if (rejected.code() == Errc::slow_down) {
      requeue(std::move(batch));
      co_return rejected.error();
    }
    dropped_.add(rejected ? *rejected : batch.size());
    if (!rejected) co_return rejected.error();
    exported_.add(batch.size() - *rejected);
    if (batch.size() < kBatchSpansMax) break;
  }
  co_return Unit{};
}

Task<std::size_t> Exporter::send(const std::vector<trace::Record>& spans) {
  const std::string& path = options_.url.path;
  outbound::Request request{.method = "POST", .path = path == "/" ? "/v1/traces" : path, .idempotent = true};
  request.headers.emplace_back("Content-Type", "application/json");
  if (const std::string& secret = options_.authorization; !secret.empty()) {
    request.headers.emplace_back("Authorization", secret.find(' ') == std::string::npos ? "Bearer " + secret : secret);
  }
  const std::function<Result<std::string>()> encode = [&] { return encode_spans(options_.resource, spans); };
  CO_TRY_LET(request.body, co_await run_blocking(runtime_, encode));
  const Result<outbound::Response> response = co_await client_.send(request);
  if (!response) co_return error(response.error().code, response.error().message);
  if (response->status / 100 == 2) co_return std::min<std::size_t>(rejected_spans(response->body), spans.size());
  const Errc code = std::ranges::count(kRetryableStatuses, response->status) != 0 ? Errc::slow_down : Errc::io_error;
  co_return error(code, fmt::format("{} returned status {}", options_.url.origin.text(), response->status));
}

}  // namespace firn::tracing
