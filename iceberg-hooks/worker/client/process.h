#pragma once

#include <sys/types.h>

#include <boost/asio/posix/stream_descriptor.hpp>
#include <chrono>
#include <memory>
#include <string>
#include <string_view>

#include "child.h"
#include "firn/base/result.h"
#include "firn/iceberg/table_job.h"
#include "firn/iceberg/worker_options.h"
#include "firn/iceberg/worker_protocol.h"

namespace firn::iceberg {

struct WorkerMessage {
  protocol::Kind kind = protocol::Kind::failure;
  std::string payload;
};

/// A running firn-table-worker and the connection to it. Charges the process's CPU time to the job, and calls the job's
/// checkpoint after each message and while it waits.
///
/// Threads: one coroutine. The destructor kills the process.
/// Errors: the checkpoint's, or Errc::unprocessable if the process ended, stalled or broke the protocol. The object is
/// unusable after an error.
class WorkerProcess {
 public:
  /// Returns when the process is ready for a task. Errc::internal, with a reason for operators, if it never is.
  static Task<std::unique_ptr<WorkerProcess>> start(Runtime& runtime, JobControl& control,
                                                    const WorkerOptions& options);
  ~WorkerProcess();

  Task<> send(protocol::Kind kind, std::string_view payload);
  Task<WorkerMessage> receive();

 private:
  using Socket = boost::asio::posix::stream_descriptor;
  WorkerProcess(Runtime& runtime, JobControl& control, const boost::asio::any_io_executor& executor, Child child);

  Task<> send_all(std::string_view bytes);
  Task<> receive_all(std::string& bytes);
  /// Waits briefly for the socket, and adds the time to `waited`.
  Task<> wait(Socket::wait_type direction, std::chrono::nanoseconds& waited);
  Task<> checkpoint();
  void charge(std::chrono::nanoseconds total);
  /// Reaps the process after its connection closed. Always an error.
  Task<> report_exit();

  Runtime& runtime_;
  JobControl& control_;
  pid_t pid_;                       // 0 once reaped.
  std::shared_ptr<Socket> socket_;  // A timer's handler may outlive this object.
  Socket errors_;
  std::chrono::milliseconds stall_timeout_{};
  std::chrono::nanoseconds charged_{};
};

/// Errc::unprocessable, for a message that the protocol does not allow.
Error protocol_violation(std::string_view problem);
/// Makes text from the worker valid UTF-8 on one line.
std::string printable(std::string_view text);

}  // namespace firn::iceberg
