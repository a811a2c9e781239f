#include "child.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <spawn.h>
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

/// Returns an errno value.
int spawn(std::string program, std::uint64_t memory_bytes, const Child& ends, pid_t& pid) {
  posix_spawn_file_actions_t actions;
  posix_spawn_file_actions_init(&actions);
  const std::array added{
      posix_spawn_file_actions_adddup2(&actions, ends.errors, STDERR_FILENO),
      posix_spawn_file_actions_adddup2(&actions, ends.socket, protocol::kWorkerDescriptor),
      posix_spawn_file_actions_addopen(&actions, STDIN_FILENO, "/dev/null", O_RDONLY, 0),
      posix_spawn_file_actions_addopen(&actions, STDOUT_FILENO, "/dev/null", O_WRONLY, 0),
      posix_spawn_file_actions_addclosefrom_np(&actions, protocol::kWorkerDescriptor + 1),
  };
  int failure = 0;
  for (const int each : added) failure = failure != 0 ? failure : each;

  // The server blocks and ignores signals. A separate process group keeps a terminal's Ctrl-C from the worker.
  posix_spawnattr_t attributes;
  posix_spawnattr_init(&attributes);
  sigset_t signals;
  sigemptyset(&signals);
  posix_spawnattr_setsigmask(&attributes, &signals);
  sigaddset(&signals, SIGPIPE);
  posix_spawnattr_setsigdefault(&attributes, &signals);
  posix_spawnattr_setflags(&attributes, POSIX_SPAWN_SETSIGMASK | POSIX_SPAWN_SETSIGDEF | POSIX_SPAWN_SETPGROUP);

  std::string memory = fmt::format("--memory-bytes={}", memory_bytes);
  const std::array<char*, 3> arguments{program.data(), memory.data(), nullptr};
  const std::array<char*, 1> environment{nullptr};
  if (failure == 0) {
    failure = posix_spawn(&pid, program.c_str(), &actions, &attributes, arguments.data(), environment.data());
  }
  posix_spawnattr_destroy(&attributes);
  posix_spawn_file_actions_destroy(&actions);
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
