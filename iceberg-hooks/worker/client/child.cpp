#include "child.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <pthread.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <csignal>
#include <ctime>
#include <filesystem>
#include <fstream>
#include <string>
#include <system_error>

#include "firn/iceberg/worker_protocol.h"

namespace firn::iceberg {
namespace {

std::filesystem::path installed_worker() {
  std::error_code ignored;
  const auto server = std::filesystem::read_symlink("/proc/self/exe", ignored);
  return server.parent_path().parent_path() / "lib/firn/firn-table-worker";
}

/// The same number on x86-64 and arm64. The kernel headers of glibc 2.28 lack it.
constexpr long kCloseRangeCall = 436;

void close_descriptors_from(int first) {
  if (syscall(kCloseRangeCall, first, ~0U, 0) == 0) return;
  rlimit open_files{};
  getrlimit(RLIMIT_NOFILE, &open_files);
  for (auto each = static_cast<rlim_t>(first); each < open_files.rlim_cur; ++each) close(static_cast<int>(each));
}

/// Also clears close-on-exec if `from` is `to` already, which dup2 does not.
bool pass_descriptor(int from, int to) { return from >= 0 && dup2(from, to) == to && fcntl(to, F_SETFD, 0) == 0; }

/// Runs after vfork, in the server's memory and with all signals blocked, so it makes only system calls.
/// Returns an errno value if the program did not start.
int become_worker(char* const* arguments, const Child& ends) {
  if (!pass_descriptor(ends.errors, STDERR_FILENO) || !pass_descriptor(ends.socket, protocol::kWorkerDescriptor)) {
    return errno;
  }
  close_descriptors_from(protocol::kWorkerDescriptor + 1);
  const int nothing = open("/dev/null", O_RDWR | O_CLOEXEC);
  if (!pass_descriptor(nothing, STDIN_FILENO) || !pass_descriptor(nothing, STDOUT_FILENO)) return errno;
  if (setpgid(0, 0) != 0) return errno;  // Keeps a terminal's Ctrl-C from the worker.

  // No handler of the server may run here. The server also ignores SIGPIPE, which the worker must not inherit.
  for (int number = 1; number < NSIG; ++number) {
    struct sigaction action{};
    if (sigaction(number, nullptr, &action) != 0 || (action.sa_handler == SIG_IGN && number != SIGPIPE)) continue;
    action = {};
    sigaction(number, &action, nullptr);
  }
  sigset_t none;
  sigemptyset(&none);
  sigprocmask(SIG_SETMASK, &none, nullptr);
  // Arrow's jemalloc would start a thread before `main`, and Landlock binds only the thread that asks for it.
  const std::array<char*, 2> environment{const_cast<char*>("JE_ARROW_MALLOC_CONF=background_thread:false"), nullptr};
  execve(arguments[0], arguments, environment.data());
  return errno;
}

/// Returns an errno value. posix_spawn can close the server's other descriptors only from glibc 2.34 on.
int spawn(std::string program, std::uint64_t memory_bytes, const Child& ends, pid_t& pid) {
  std::string memory = fmt::format("--memory-bytes={}", memory_bytes);
  const std::array<char*, 3> arguments{program.data(), memory.data(), nullptr};
  sigset_t all, before;
  sigfillset(&all);
  pthread_sigmask(SIG_SETMASK, &all, &before);
  volatile int failure = 0;  // The child writes it.
  const pid_t child = vfork();
  if (child == 0) {
    failure = become_worker(arguments.data(), ends);
    _exit(127);
  }
  if (child < 0) failure = errno;
  if (child > 0 && failure != 0) waitpid(child, nullptr, 0);
  pthread_sigmask(SIG_SETMASK, &before, nullptr);
  pid = child;
  return failure;
}

std::chrono::nanoseconds duration_of(const timeval& time) {
  return std::chrono::seconds(time.tv_sec) + std::chrono::microseconds(time.tv_usec);
}

}  // namespace

Result<Child> spawn_worker(const WorkerOptions& options) {
  const std::filesystem::path program = options.program.empty() ? installed_worker() : options.program;
  std::array<int, 2> sockets{-1, -1}, errors{-1, -1};
  pid_t pid = 0;
  int failure = 0;
  if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, sockets.data()) != 0 ||
      pipe2(errors.data(), O_CLOEXEC | O_NONBLOCK) != 0) {
    failure = errno;
  } else {
    // A frame that fits needs one switch between the processes. The kernel may grant less.
    constexpr int kSocketBytes = 1 << 20;
    for (const int each : sockets) setsockopt(each, SOL_SOCKET, SO_SNDBUF, &kSocketBytes, sizeof kSocketBytes);
    failure = spawn(program, options.memory_bytes, {.socket = sockets[1], .errors = errors[1]}, pid);
  }
  close(sockets[1]);
  close(errors[1]);
  if (failure == 0) return Child{pid, sockets[0], errors[0]};
  close(sockets[0]);
  close(errors[0]);
  return client_error(Errc::internal, fmt::format("Cannot start the table worker {}: {}.", program.string(),
                                                  std::generic_category().message(failure)));
}

Exit reap(pid_t pid) {
  Exit exit;
  rusage usage{};
  while (wait4(pid, &exit.status, 0, &usage) < 0 && errno == EINTR) {
  }
  exit.cpu = duration_of(usage.ru_utime) + duration_of(usage.ru_stime);
  return exit;
}

std::chrono::nanoseconds cpu_time(pid_t pid) {
  clockid_t clock{};
  timespec used{};
  if (clock_getcpuclockid(pid, &clock) != 0 || clock_gettime(clock, &used) != 0) return {};
  return std::chrono::seconds(used.tv_sec) + std::chrono::nanoseconds(used.tv_nsec);
}

// Not rusage's ru_maxrss, which includes the server's memory from before the exec.
std::int64_t peak_resident_bytes(pid_t pid) {
  std::ifstream status(fmt::format("/proc/{}/status", pid));
  std::int64_t kibibytes = 0;
  for (std::string word; status >> word;) {
    if (word == "VmHWM:" && status >> kibibytes) break;
  }
  return kibibytes * 1024;
}

}  // namespace firn::iceberg
