#pragma once

#include <boost/asio/io_context.hpp>
#include <memory>
#include <string>

#include "firn/base/result.h"
#include "firn/events/forwarder.h"
#include "firn/gateway/audit.h"
#include "firn/gateway/line_log.h"

namespace firn::audit {

/// Writes one JSON line for each request to a file, to an event target, or to both (docs/operations/audit.md).
///
/// Threads: `record` from any io thread; `reopen` from any thread; `open` and `stop` from the main thread.
/// Durability: none. A request never waits for its line; lines that do not fit are dropped and counted.
class AuditLog final : public gateway::AuditSink {
 public:
  struct Options {
    std::string path;                     ///< "-" is standard output. Empty: no file.
    std::string target;                   ///< The name of an event target. Empty: none.
    gateway::AuditSink* table = nullptr;  ///< Also receives each record. Must outlive the log.
  };
  /// `io` must be running, and `metadata` open, until `stop` returns.
  static Result<std::unique_ptr<AuditLog>> open(boost::asio::io_context& io, metadata::Client& metadata,
                                                Options options);

  void record(const gateway::AuditRecord& record) override;
  /// Continues in the file that has the path now, after a rotation.
  void reopen();
  /// Ends the delivery to the target. Call it after the gateway has stopped.
  void stop();

 private:
  AuditLog() = default;

  gateway::AuditSink* table_ = nullptr;
  std::unique_ptr<gateway::LineLog> file_;
  std::unique_ptr<events::Forwarder> forwarder_;
};

}  // namespace firn::audit
