#include "firn/import/importer.h"

#include <algorithm>
#include <chrono>
#include <mutex>
#include <utility>

#include "buckets.h"
#include "firn/base/log.h"
#include "firn/base/try.h"
#include "firn/outbound/url.h"
#include "report.h"
#include "responses.h"
#include "session.h"

namespace firn::importing {
namespace {

constexpr std::string_view kJobName = "import";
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
  State(Runtime& given_runtime, objects::Store& given_store) : runtime(given_runtime), store(given_store) {}

  Task<jobs::Outcome> step() {
    if (!session) co_return jobs::Outcome{};
    log::info("import from {} started", session->options.url);
    Result<> result;
    try {
      result = co_await import_buckets(*session);
    } catch (const std::exception& thrown) {
      result = error(Errc::internal, thrown.what());
    }
    const std::string summary =
        "import from " + session->options.url + (result ? " finished" : " stopped: " + describe(result.error()));
    log::info("{}", summary);
    report->end(result);
    const std::scoped_lock lock(mutex);
    session.reset();
    co_return jobs::Outcome{.kind = jobs::Outcome::Kind::worked, .reason = summary};
  }

  void abort(const char* reason) {
    const std::scoped_lock lock(mutex);
    if (session) session->abort(client_error(Errc::cancelled, reason));
  }

  Runtime& runtime;
  objects::Store& store;
  jobs::Runner* runner = nullptr;
  std::unique_ptr<Report> report;
  std::mutex mutex;  // Held to change the members below, and to read them from the main thread.
  std::unique_ptr<Session> session;
  bool stopped = false;
};

Importer::Importer(Runtime& runtime, objects::Store& store) : state_(std::make_unique<State>(runtime, store)) {}

Importer::~Importer() = default;

void Importer::start(jobs::Runner& runner) {
  state_->runner = &runner;
  runner.add({.name = std::string(kJobName),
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

Task<boost::json::object> Importer::begin(Options options) {
  State& state = *state_;
  CO_TRY_LET(outbound::Origin origin, complete(options));
  const metadata::GetFeatureLevel query;
  CO_TRY_LET(const std::uint32_t level, co_await state.store.metadata().read(query));
  if (level < 2) co_return error(Errc::feature_level_required);

  const std::scoped_lock lock(state.mutex);
  if (state.stopped || state.runner == nullptr) co_return error(Errc::slow_down, "the server is starting or stopping");
  if (state.session && state.session->options != options) {
    co_return client_error(Errc::invalid_request,
                           "An import with other options is running. Wait for it, or run `firn import --cancel`.");
  }
  if (!state.session) {
    state.report = std::make_unique<Report>(options);
    state.session =
        std::make_unique<Session>(state.runtime, state.store, *state.report, std::move(options), std::move(origin));
    state.runner->wake(kJobName);
  }
  co_return status();
}

boost::json::object Importer::status() const {
  if (!state_->report) return {{"state", "none"}};
  return state_->report->status();
}

void Importer::cancel() { state_->abort("the import was cancelled"); }

}  // namespace firn::importing
