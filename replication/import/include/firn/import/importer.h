#pragma once

#include <boost/json/object.hpp>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "firn/base/runtime.h"
#include "firn/jobs/runner.h"
#include "firn/objects/store.h"
#include "firn/outbound/s3_options.h"

namespace firn::importing {

/// The flags of `firn import`: docs/import.md. An empty or zero value selects the default.
struct Options {
  std::string url, region, ca_pem;
  std::string access_key, secret_key;
  std::vector<std::string> buckets;
  std::uint64_t bytes_per_second = 0;
  std::uint64_t transfers = 0;
  std::uint64_t timeout_seconds = 0;
  bool refresh = false;
  bool accept_etag_mismatch = false;
  bool is_final = false;
  bool force = false;
  outbound::S3Options access = {};
  std::string request = {};  ///< Tells apart the runs of other Work.
  friend bool operator==(const Options&, const Options&) = default;
};

class Session;
/// The body of a run, on io thread 0.
using Work = std::function<Task<>(Session&)>;

/// A kind of run that reads another S3 store. The texts must outlive the Importer.
struct RunKind {
  std::string_view job = "import";
  std::string_view noun = "import";
  std::string_view if_busy = "An import with other options is running. Wait for it, or run `firn import --cancel`.";
};

/// Copies buckets from another S3 store, one run at a time, on the node that received the request.
///
/// Threads: io thread 0, except `stop`. Transfers use all io threads.
/// Durability: each version is committed with a receipt, from which a later run continues. The credential is only in
/// memory, until the run ends. The last run's report is only in memory too.
/// Memory: one transfer window, and a few listing pages for each bucket and key in progress, whatever its size.
class Importer {
 public:
  Importer(Runtime& runtime, objects::Store& store, RunKind kind = {});
  ~Importer();

  void start(jobs::Runner& runner);
  /// Aborts the transfers. From the main thread, before the job runner stops.
  void stop();

  /// Starts a run and returns its status. A run with the same options that is under way is joined.
  /// Errc::invalid_argument, feature_level_required; invalid_request if another run is under way.
  /// `work` replaces the import of the buckets.
  Task<boost::json::object> begin(Options options, Work work = {});
  /// The progress or the report of the last run.
  boost::json::object status() const;
  /// Asks the run to end.
  void cancel();

 private:
  struct State;
  std::unique_ptr<State> state_;
};

}  // namespace firn::importing
