// Linked into firnd and firn. Without it, an older CPU ends them with "Illegal instruction".
#if defined(__x86_64__)
#include <cpuid.h>
#include <unistd.h>

namespace {

/// Runs before all static initializers, which may already use those instructions.
[[gnu::constructor(101), gnu::target("arch=x86-64")]] void require_x86_64_v2() {
  constexpr unsigned kNeeded = bit_SSE3 | bit_SSSE3 | bit_SSE4_1 | bit_SSE4_2 | bit_POPCNT | bit_CMPXCHG16B;
  unsigned eax = 0, ebx = 0, ecx = 0, edx = 0;
  __cpuid(1, eax, ebx, ecx, edx);
  if ((ecx & kNeeded) == kNeeded) return;
  static constexpr char kMessage[] =
      "Firn needs an x86-64-v2 CPU, with SSE4.2 and POPCNT. In a virtual machine, choose the CPU model host or "
      "x86-64-v2 instead of kvm64 or qemu64.\n";
  [[maybe_unused]] const auto written = write(STDERR_FILENO, kMessage, sizeof kMessage - 1);
  _exit(1);
}

}  // namespace
#endif
