#include "vector_state.h"

#ifdef __x86_64__
#include <cpuid.h>
#endif

namespace firn {

#ifdef __x86_64__

bool reports_upper_vector_halves() {
  constexpr unsigned kXsaveLeaf = 0xD, kHasXinuse = 1U << 2;
  unsigned features = 0, unused = 0;
  if (!__builtin_cpu_supports("avx") || __get_cpuid_count(kXsaveLeaf, 1, &features, &unused, &unused, &unused) == 0) {
    return false;
  }
  return (features & kHasXinuse) != 0 && leaves_upper_vector_halves_clear([] { asm volatile("vzeroupper"); });
}

bool leaves_upper_vector_halves_clear(const std::function<void()>& call) {
  constexpr unsigned kUpperHalves = 1U << 2 | 1U << 6;  // In XINUSE: ymm0-15, and zmm0-15.
  // After a context switch, a processor may count clear registers as used.
  for (int attempt = 0; attempt < 10; ++attempt) {
    call();
    unsigned in_use = 0, high = 0;
    asm volatile("xgetbv" : "=a"(in_use), "=d"(high) : "c"(1) : "memory");
    if ((in_use & kUpperHalves) == 0) return true;
  }
  return false;
}

#else

bool reports_upper_vector_halves() { return false; }

bool leaves_upper_vector_halves_clear(const std::function<void()>& /*call*/) { return false; }

#endif

}  // namespace firn
