#include "process.h"

#include <fmt/format.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <boost/asio/redirect_error.hpp>
#include <boost/asio/steady_timer.hpp>
#include <cerrno>
#include <csignal>
#include <functional>
#include <utility>

#include "firn/base/log.h"
#include "firn/base/metrics.h"
#include "firn/base/runtime.h"
#include "firn/objects/names.h"

namespace firn::iceberg {
namespace {

namespace asio = boost::asio;

/// A cancelled job notices it after at most this time.
constexpr std::chrono::milliseconds kWaitSlice{200};

void record_peak_memory(pid_t pid) {
  static Gauge& peak = metrics().gauge("firn_table_worker_peak_resident_bytes",
                                       "The largest resident set of a table worker since the server started");
  peak.set(std::max(peak.value(), peak_resident_bytes(pid)));
}

std::string describe_exit(int status) {
  if (!WIFSIGNALED(status)) return fmt::format("exited with status {}", WEXITSTATUS(status));
  if (WTERMSIG(status) == SIGKILL) return "was killed, possibly for lack of memory";
  return fmt::format("crashed with signal {}", WTERMSIG(status));
}

}  // namespace

Error protocol_violation(std::string_view problem) {
  return client_error(Errc::unprocessable, fmt::format("The table worker broke the protocol: {}.", problem));
}

std::string printable(std::string_view text) {
  std::string shown;
  while (!text.empty()) {
    const std::size_t bytes = objects::utf8_character_bytes(text);
    if (bytes == 0) {
      shown += '?';
    } else if (static_cast<unsigned char>(text.front()) < ' ' || text.front() == '\x7F') {
      shown += ' ';
    } else {
      shown += text.substr(0, bytes);
    }
    text.remove_prefix(std::max<std::size_t>(bytes, 1));
  }
  shown.erase(shown.find_last_not_of(' ') + 1);
  return shown;
}

WorkerProcess::WorkerProcess(Runtime& runtime, JobControl& control, const asio::any_io_executor& executor, Child child)
    : runtime_(runtime),
      control_(control),
      pid_(child.pid),
      socket_(std::make_shared<Socket>(executor, child.socket)),
      errors_(executor, child.errors) {}

WorkerProcess::~WorkerProcess() {
  if (pid_ == 0) return;
  kill(pid_, SIGKILL);
  asio::post(runtime_.blocking(), [pid = pid_] { reap(pid); });  // Freeing its memory takes a while.
}

Task<std::unique_ptr<WorkerProcess>> WorkerProcess::start(Runtime& runtime, JobControl& control,
                                                          const WorkerOptions& options) {
  static Counter& starts = metrics().counter("firn_table_worker_starts_total", "Table worker processes started");
  const auto executor = co_await asio::this_coro::executor;
  // The worker dies with the thread that starts it. The pool's threads last as long as the server.
  const std::function<Result<Child>()> spawn = [&options] { return spawn_worker(options); };
  CO_TRY_LET(const Child child, co_await run_blocking(runtime, spawn));
  starts.add();
  std::unique_ptr<WorkerProcess> process(new WorkerProcess(runtime, control, executor, child));
  process->stall_timeout_ = options.stall_timeout;
  auto first = co_await process->receive();
  if (first && first->kind != protocol::Kind::ready) first = protocol_violation("unexpected message");
  if (first.code() == Errc::unprocessable) {
    co_return client_error(Errc::internal, "Cannot start firn-table-worker. " + first.error().message);
  }
  if (!first) co_return first.error();
  co_return process;
}

Task<> WorkerProcess::send(protocol::Kind kind, std::string_view payload) {
  if (payload.size() > protocol::payload_bytes_max(kind)) {
    co_return client_error(Errc::unprocessable, "The task is too large for the table worker.");
  }
  const std::string header = protocol::encode_header(kind, payload);
  CO_TRY(co_await send_all(header));
  co_return co_await send_all(payload);
}

Task<WorkerMessage> WorkerProcess::receive() {
  std::string head(protocol::kHeaderBytes, '\0');
  CO_TRY(co_await receive_all(head));
  const auto header = protocol::decode_header(head);
  if (header.code() == Errc::not_implemented) {
    co_return client_error(Errc::unprocessable, "The table worker is from another release. Restart firnd.");
  }
  if (!header) co_return protocol_violation(header.error().message);
  WorkerMessage message{header->kind, std::string(header->payload_bytes, '\0')};
  CO_TRY(co_await receive_all(message.payload));
  if (!protocol::checksum_matches(*header, message.payload)) co_return protocol_violation("checksum mismatch");
  if (message.kind == protocol::Kind::result || message.kind == protocol::Kind::failure) record_peak_memory(pid_);
  CO_TRY(co_await checkpoint());
  co_return message;
}

Task<> WorkerProcess::send_all(std::string_view bytes) {
  for (std::chrono::nanoseconds waited{}; !bytes.empty();) {
    const ssize_t sent = ::send(socket_->native_handle(), bytes.data(), bytes.size(), MSG_DONTWAIT | MSG_NOSIGNAL);
    if (sent > 0) {
      bytes.remove_prefix(static_cast<std::size_t>(sent));
      waited = {};
    } else if (errno == EAGAIN || errno == EINTR) {
      CO_TRY(co_await wait(Socket::wait_write, waited));
    } else if (errno == EPIPE) {
      break;  // The next `receive` gets the worker's last message, or reports its exit.
    } else {
      co_return co_await report_exit();
    }
  }
  co_return Unit{};
}

Task<> WorkerProcess::receive_all(std::string& bytes) {
  std::size_t filled = 0;
  for (std::chrono::nanoseconds waited{}; filled < bytes.size();) {
    const ssize_t got = recv(socket_->native_handle(), bytes.data() + filled, bytes.size() - filled, MSG_DONTWAIT);
    if (got > 0) {
      filled += static_cast<std::size_t>(got);
      waited = {};
    } else if (got < 0 && (errno == EAGAIN || errno == EINTR)) {
      CO_TRY(co_await wait(Socket::wait_read, waited));
    } else {
      co_return co_await report_exit();
    }
  }
  co_return Unit{};
}

Task<> WorkerProcess::wait(Socket::wait_type direction, std::chrono::nanoseconds& waited) {
  if (waited >= stall_timeout_) {
    co_return client_error(Errc::unprocessable,
                           fmt::format("The table worker made no progress for {} s.", stall_timeout_.count() / 1000));
  }
  asio::steady_timer timer(socket_->get_executor(), kWaitSlice);
  timer.async_wait([socket = socket_](boost::system::error_code failure) {
    if (!failure) socket->cancel(failure);
  });
  boost::system::error_code expired;
  co_await socket_->async_wait(direction, asio::redirect_error(asio::use_awaitable, expired));
  timer.cancel();
  if (!expired) co_return Unit{};
  waited += kWaitSlice;  // Not the clock's time: a pause of firnd or of the job is not the worker's stall.
  co_return co_await checkpoint();
}

Task<> WorkerProcess::checkpoint() {
  charge(cpu_time(pid_));
  co_return co_await control_.checkpoint();
}

void WorkerProcess::charge(std::chrono::nanoseconds total) {
  if (total > charged_) control_.charge(total - std::exchange(charged_, total));
}

Task<> WorkerProcess::report_exit() {
  const pid_t pid = std::exchange(pid_, 0);
  kill(pid, SIGKILL);  // A process that is already exiting keeps its status.
  const std::function<Result<Exit>()> collect = [pid] { return reap(pid); };
  CO_TRY_LET(const Exit exit, co_await run_blocking(runtime_, collect));
  charge(exit.cpu);
  std::array<char, 500> output{};
  const ssize_t bytes = std::max<ssize_t>(read(errors_.native_handle(), output.data(), output.size()), 0);
  const std::string diagnostics = printable({output.data(), static_cast<std::size_t>(bytes)});
  const std::string reason =
      fmt::format("The table worker {}{}{}.", describe_exit(exit.status), diagnostics.empty() ? "" : ": ", diagnostics);
  log::warn("{}", reason);
  co_return client_error(Errc::unprocessable, reason);
}

}  // namespace firn::iceberg
