#pragma once

#include <boost/asio/awaitable.hpp>
#include <deque>
#include <mutex>
#include <string>
#include <vector>

#include "firn/base/metrics.h"
#include "firn/base/runtime.h"
#include "firn/base/trace.h"
#include "firn/jobs/job.h"
#include "firn/outbound/client.h"

namespace firn::tracing {

/// Describes this process in each export.
struct Resource {
  std::string instance;  ///< "node-2", or the host's name.
  std::string version;
};

/// Posts spans to a collector, by OTLP over HTTP.
///
/// Threads: `accept` from any thread; the job and `flush` on io thread 0. Destroy it after the runtime has stopped.
/// Durability: none. Spans that do not fit into the queue, or that the collector does not take, are counted as dropped.
class Exporter final : public trace::Sink {
 public:
  struct Options {
    outbound::Url url;  ///< A path of "/" stands for "/v1/traces".
    std::string ca_pem;
    std::string authorization;  ///< The header's value, or a bearer token. Empty: none.
    Resource resource;
  };
  Exporter(Runtime& runtime, Options options);

  void accept(std::vector<trace::Record> spans) override;
  jobs::Job job();
  /// Sends the queue. Fails at the first batch that the collector does not take.
  Task<> flush();
  /// Aborts the export under way, and all later ones.
  void close() { client_.close(); }

 private:
  Task<jobs::Outcome> step();
  std::vector<trace::Record> take_batch();
  void requeue(std::vector<trace::Record> batch);
  /// Returns how many the collector rejected. Errc::slow_down if it asks for a retry.
  Task<std::size_t> send(const std::vector<trace::Record>& spans);

  Runtime& runtime_;
  const Options options_;
  outbound::Client client_;
  Counter& exported_;
  Counter& dropped_;
  std::mutex mutex_;
  std::deque<trace::Record> queue_;
};

}  // namespace firn::tracing
