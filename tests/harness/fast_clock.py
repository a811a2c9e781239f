"""A wall clock that a test advances at once and as often as it likes. libfaketime takes a second for each step."""

import contextlib
import datetime
import mmap
import subprocess
import time
from unittest import mock

from harness import sigv4

# Adds the milliseconds in a shared file to CLOCK_REALTIME. Timeouts and CPU times are not affected.
LIBRARY = r"""
#include <dlfcn.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <time.h>

static const volatile long long* offset_ms;

__attribute__((constructor)) static void map_offset(void) {
  void* mapped = mmap(0, 8, PROT_READ, MAP_SHARED, open(getenv("FAST_CLOCK_FILE"), O_RDONLY | O_CLOEXEC), 0);
  if (mapped == MAP_FAILED) abort();
  offset_ms = mapped;
}

int clock_gettime(clockid_t clock, struct timespec* time) {
  static int (*real)(clockid_t, struct timespec*);
  if (!real) real = dlsym(RTLD_NEXT, "clock_gettime");
  const int status = real(clock, time);
  if (status == 0 && clock == CLOCK_REALTIME && offset_ms) time->tv_sec += *offset_ms / 1000;
  return status;
}
"""


class FastClock:
    """Servers with `environment` follow it. Within `signing()`, so do the signatures of Wire and boto3."""

    def __init__(self, folder):
        library, shared = folder / "fast_clock.so", folder / "fast_clock"
        subprocess.run(
            ["gcc", "-D_GNU_SOURCE", "-shared", "-fPIC", "-O2", "-xc", "-", "-o", library],
            input=LIBRARY.encode(),
            check=True,
        )
        shared.write_bytes(bytes(8))
        with shared.open("r+b") as file:
            self.mapped = mmap.mmap(file.fileno(), 8)
        self.offset_ms = memoryview(self.mapped).cast("q")
        self.environment = {"LD_PRELOAD": str(library), "FAST_CLOCK_FILE": str(shared)}

    def advance(self, seconds):
        self.offset_ms[0] += int(seconds) * 1000

    def now_ms(self):
        return int(time.time() * 1000) + self.offset_ms[0]

    def now(self, **_):
        return datetime.datetime.fromtimestamp(self.now_ms() / 1000, datetime.UTC)

    @contextlib.contextmanager
    def signing(self):
        with (
            mock.patch.object(sigv4, "now", self.now),
            mock.patch("botocore.auth.get_current_datetime", self.now),
            mock.patch("botocore.crt.auth.get_current_datetime", self.now),
        ):
            yield self
