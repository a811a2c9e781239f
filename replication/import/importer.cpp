#include "firn/import/importer.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <mutex>
#include <utility>

#include "buckets.h"
#include "firn/base/log.h"
#include "firn/base/try.h"
#include "firn/import/report.h"
#include "firn/import/responses.h"
#include "firn/import/session.h"
#include "firn/outbound/url.h"

namespace firn::importing {
namespace {

constexpr std::uint64_t kTransfersMax = 128;
constexpr std::uint64_t kTimeoutSecondsDefault = 30;
constexpr std::uint64_t kTimeoutSecondsMax = 300;

Error invalid(std::string message) { return client_error(Errc::invalid_argument, std::move(message)); }

/// Validates the options, and fills in the defaults.
Result<outbound::Origin> complete(Options& options) {
  TRY_LET(const outbound::Url url, outbound::parse_url(options.url));
  if (url.path != "/") return invalid("The URL must have no path. Name buckets with --bucket.");
  TRY(outbound::check_s3_access(url.origin, options.access_key, options.secret_key, options.access));
  if (!options.region.empty() && !is_region_name(options.region)) return invalid("The region is not a region name.");
  if (options.force && !options.is_final) return invalid("--force needs --final.");
  if (options.transfers > kTransfersMax) return invalid("At most 128 transfers can run at once.");
  if (options.timeout_seconds > kTimeoutSecondsMax) return invalid("The timeout is at most 300 seconds.");
  for (const std::string& bucket : options.buckets) {
    if (bucket.empty() || bucket.find('/') != std::string::npos) return invalid("--bucket takes a bucket's name.");
  }
  options.url = url.origin.text();
  if (options.region.empty()) options.region = "us-east-1";
  if (options.timeout_seconds == 0) options.timeout_seconds = kTimeoutSecondsDefault;
  std::ranges::sort(options.buckets);
  options.buckets.erase(std::ranges::unique(options.buckets).begin(), options.buckets.end());
  return url.origin;
}

}  // namespace

struct Importer::State {
  State(Runtime& given_runtime, objects::Store& given_store, RunKind given_kind)
      : runtime(given_runtime), store(given_store), kind(given_kind) {}

  Task<jobs::Outcome> step() {
    if (!session) co_return jobs::Outcome{};
    log::info("{} from {} started", kind.noun, session->options.url);
    Result<> result;
    try {
      result = co_await work(*session);
    } catch (const std::exception& thrown) {
      result = error(Errc::internal, thrown.what());
    }
    const std::string summary = fmt::format("{} from {} {}", kind.noun, session->options.url,
                                            result ? "finished" : "stopped: " + describe(result.error()));
    log::info("{}", summary);
    report->end(result);
    const std::scoped_lock lock(mutex);
    session.reset();
    co_return jobs::Outcome{.kind = jobs::Outcome::Kind::worked, .reason = summary};
  }

  void abort(std::string reason) {
    const std::scoped_lock lock(mutex);
    if (session) session->abort(client_error(Errc::cancelled, std::move(reason)));
  }

  Runtime& runtime;
  objects::Store& store;
  const RunKind kind;
  jobs::Runner* runner = nullptr;
  Work work;
  std::unique_ptr<Report> report;
  std::mutex mutex;  // Held to change the members below, and to read them from the main thread.
  std::unique_ptr<Session> session;
  bool stopped = false;
};

Importer::Importer(Runtime& runtime, objects::Store& store, RunKind kind)
    : state_(std::make_unique<State>(runtime, store, kind)) {}

Importer::~Importer() = default;

void Importer::start(jobs::Runner& runner) {
  state_->runner = &runner;
  runner.add({.name = std::string(state_->kind.job),
              .scope = jobs::Scope::node,
              .interval = std::chrono::hours(1),
              .step = [state = state_.get()](jobs::Run&) { return state->step(); }});
}

void Importer::stop() {
  {
    const std::scoped_lock lock(state_->mutex);
    state_->stopped = true;
  }
  state_->abort("the server is stopping");
}

Task<boost::json::object> Importer::begin(Options options, Work work) {
  State& state = *state_;
  CO_TRY_LET(outbound::Origin origin, complete(options));
  const metadata::GetFeatureLevel query;
  CO_TRY_LET(const std::uint32_t level, co_await state.store.metadata().read(query));
  if (level < 2) co_return error(Errc::feature_level_required);

  const std::scoped_lock lock(state.mutex);
  if (state.stopped || state.runner == nullptr) co_return error(Errc::slow_down, "the server is starting or stopping");
  if (state.session && state.session->options != options) {
    co_return client_error(Errc::invalid_request, std::string(state.kind.if_busy));
  }
  if (!state.session) {
    state.work = work ? std::move(work) : Work(import_buckets);
    state.report = std::make_unique<Report>(options, state.kind.noun);
    state.session =
        std::make_unique<Session>(state.runtime, state.store, *state.report, std::move(options), std::move(origin));
    state.runner->wake(state.kind.job);
  }
  co_return status();
}

boost::json::object Importer::status() const {
  if (!state_->report) return {{"state", "none"}};
  return state_->report->status();
}

void Importer::cancel() { state_->abort(fmt::format("the {} was cancelled", state_->kind.noun)); }

}  // namespace firn::importing
