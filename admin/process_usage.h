#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>

#include "firn/base/clock.h"

// The process's use of the machine, from /proc. A value is absent if the kernel or a sandbox hides it.
namespace firn::server {

/// When the program was loaded.
UnixMs process_start_ms();
/// User and system time of all threads.
double process_cpu_seconds();
std::optional<std::uint64_t> process_resident_bytes();
/// Takes milliseconds with thousands of connections, so it belongs on the blocking pool.
std::optional<std::uint64_t> count_open_files();

/// The numbers of a file with lines such as "rchar: 12" or "MemFree: 34 kB", by name. Sizes are in bytes.
using ProcNumbers = std::map<std::string, std::uint64_t, std::less<>>;
ProcNumbers read_proc_numbers(const char* path);

}  // namespace firn::server
