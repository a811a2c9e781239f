#include "firn/base/assert.h"

#include <cstdio>
#include <cstdlib>

namespace firn {

void assertion_failed(const char* expression, const char* file, int line) {
  // Write directly to stderr: the logger may be broken, and this message must not be lost.
  std::fprintf(stderr, "%s:%d: assertion failed: %s\n", file, line, expression);
  std::fflush(stderr);
  std::abort();
}

}  // namespace firn
