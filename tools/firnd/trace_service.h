#pragma once

#include <memory>

#include "firn/config/config.h"
#include "firn/config/services.h"
#include "firn/jobs/runner.h"
#include "firn/tracing/exporter.h"

namespace firn::server {

/// The exporter's options, or nothing if tracing is off. Fails for an invalid setting.
Result<std::optional<tracing::Exporter::Options>> trace_options(const config::Config& config,
                                                                const config::Tracing& settings);

/// Turns tracing on until `stop`. Destroy it after the runtime has stopped.
///
/// Threads: the main thread.
class TraceService {
 public:
  TraceService(Runtime& runtime, jobs::Runner& runner, tracing::Exporter::Options options, unsigned percent);
  /// Gives the last spans a moment. Before the job runner stops.
  void stop();

 private:
  Runtime& runtime_;
  tracing::Exporter exporter_;
};

}  // namespace firn::server
