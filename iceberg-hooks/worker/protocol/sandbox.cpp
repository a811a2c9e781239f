#include <linux/audit.h>
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <iterator>
#include <string>
#include <system_error>
#include <vector>

#include "firn/iceberg/worker_sandbox.h"

namespace firn::iceberg {
namespace {

#if defined(__x86_64__)
constexpr std::uint32_t kOwnArchitecture = AUDIT_ARCH_X86_64;
#else
constexpr std::uint32_t kOwnArchitecture = AUDIT_ARCH_AARCH64;
#endif

// clang-format off
/// None of these names a path or another process.
constexpr auto kAllowedCalls = std::to_array<std::uint32_t>({
    SYS_recvfrom, SYS_sendto, SYS_write, SYS_writev, SYS_close,
    SYS_brk, SYS_mmap, SYS_mremap, SYS_munmap, SYS_mprotect,
    SYS_futex, SYS_sched_yield, SYS_getpid, SYS_gettid, SYS_getrandom,
    SYS_clock_gettime, SYS_gettimeofday, SYS_clock_nanosleep, SYS_nanosleep,
    SYS_rt_sigaction, SYS_rt_sigprocmask, SYS_rt_sigreturn, SYS_sigaltstack, SYS_restart_syscall,
    SYS_exit, SYS_exit_group,
    __NR_rseq, SYS_set_robust_list,  // A library's thread may still be starting, and glibc aborts it without these.
#if defined(__SANITIZE_ADDRESS__) || defined(__SANITIZE_THREAD__)
    SYS_pipe2, SYS_read, SYS_fcntl, SYS_madvise,  // Sanitizers test an address by writing it to a pipe.
#endif
});
// clang-format on

std::vector<sock_filter> call_filter() {
  constexpr sock_filter kAllow{BPF_RET | BPF_K, 0, 0, SECCOMP_RET_ALLOW};
  // Not fatal, because glibc reads optional files, as when malloc trims a heap.
  constexpr sock_filter kDeny{BPF_RET | BPF_K, 0, 0, SECCOMP_RET_ERRNO | EPERM};
  const auto load = [](std::uint32_t offset) { return sock_filter{BPF_LD | BPF_W | BPF_ABS, 0, 0, offset}; };
  const auto skip = [](std::uint32_t value, std::uint8_t if_equal, std::uint8_t otherwise) {
    return sock_filter{BPF_JMP | BPF_JEQ | BPF_K, if_equal, otherwise, value};
  };
  // The 32-bit ABI has other numbers. Those of x32 have a high bit, and so match nothing below.
  std::vector code{load(offsetof(seccomp_data, arch)), skip(kOwnArchitecture, 1, 0), kDeny,
                   load(offsetof(seccomp_data, nr))};
  for (const std::uint32_t call : kAllowedCalls) code.insert(code.end(), {skip(call, 0, 1), kAllow});
  const auto allow_with = [&](std::uint32_t call, std::uint32_t argument, int value) {
    const auto offset = static_cast<std::uint32_t>(offsetof(seccomp_data, args) + argument * sizeof(std::uint64_t));
    code.insert(code.end(),
                {skip(call, 0, 4), load(offset), skip(static_cast<std::uint32_t>(value), 0, 1), kAllow, kDeny});
  };
  allow_with(SYS_tgkill, 0, getpid());  // For abort.
  allow_with(SYS_madvise, 2, MADV_DONTNEED);
  code.push_back(kDeny);
  return code;
}

/// The kernel reads the program only if it has filters, and no outer filter rejects the call.
bool has_seccomp() { return prctl(PR_SET_SECCOMP, long{SECCOMP_MODE_FILTER}, nullptr) != 0 && errno == EFAULT; }

bool is_only_thread() {
  std::error_code ignored;
  return std::distance(std::filesystem::directory_iterator("/proc/self/task", ignored), {}) == 1;
}

bool install_filter(bool is_alone) {
  std::vector<sock_filter> code = call_filter();
  const sock_fprog program{static_cast<unsigned short>(code.size()), code.data()};
  // prctl binds only its caller. It is preferred because systemd's @system-service lacks seccomp(2).
  if (is_alone) return prctl(PR_SET_SECCOMP, long{SECCOMP_MODE_FILTER}, &program) == 0;
  return syscall(SYS_seccomp, SECCOMP_SET_MODE_FILTER, SECCOMP_FILTER_FLAG_TSYNC, &program) == 0;
}

/// The same numbers on x86-64 and arm64. The kernel headers of glibc 2.28 lack Landlock.
constexpr long kCreateRulesetCall = 444, kRestrictSelfCall = 446;

/// Negative without Landlock.
long landlock_version() {
  constexpr unsigned kQueryVersion = 1;
  return syscall(kCreateRulesetCall, nullptr, std::size_t{0}, kQueryVersion);
}

/// A ruleset without rules denies every right that it names, and the tracing of other processes.
bool enter_landlock(long version) {
  const int file_rights = 13 + (version >= 2) + (version >= 3) + (version >= 5);
  const struct {
    std::uint64_t files, tcp, signals_and_abstract_sockets;
  } rights{(1U << file_rights) - 1, version >= 4 ? 0b11U : 0, version >= 6 ? 0b11U : 0};
  const long ruleset = syscall(kCreateRulesetCall, &rights, sizeof(rights), 0);
  if (ruleset < 0) return false;
  const bool entered = syscall(kRestrictSelfCall, ruleset, 0) == 0;
  close(static_cast<int>(ruleset));
  return entered;
}

Error sandbox_failure(const std::string& mechanism) {
  return client_error(Errc::internal, "cannot apply " + mechanism + ": " + std::generic_category().message(errno));
}

}  // namespace

Result<> enter_sandbox() {
  const bool filters = has_seccomp(), is_alone = is_only_thread();
  prctl(PR_SET_NO_NEW_PRIVS, 1L, 0L, 0L, 0L);  // Both mechanisms check this.
  const long version = landlock_version();
  if (version > 0 && !enter_landlock(version) && !filters) return sandbox_failure("Landlock");
  if (filters && !install_filter(is_alone)) return sandbox_failure("the seccomp filter");
  return Unit{};
}

std::string_view sandbox_warning() {
  if (has_seccomp()) return {};
  if (landlock_version() > 0) {
    return "the table worker has a partial sandbox: this host allows Landlock but no seccomp filter, so the worker "
           "can open sockets";
  }
  return "the table worker has no sandbox: this host allows neither seccomp filters nor Landlock, so the worker can "
         "open the drives and sockets";
}

}  // namespace firn::iceberg
