#include "process_usage.h"

#include <unistd.h>

#include <chrono>
#include <ctime>
#include <filesystem>
#include <fstream>
#include <sstream>
#include <system_error>

namespace firn::server {
namespace {

const std::chrono::system_clock::time_point kLoaded = std::chrono::system_clock::now();

}  // namespace

UnixMs process_start_ms() {
  return std::chrono::duration_cast<std::chrono::milliseconds>(kLoaded.time_since_epoch()).count();
}

double process_cpu_seconds() { return static_cast<double>(std::clock()) / CLOCKS_PER_SEC; }

std::optional<std::uint64_t> process_resident_bytes() {
  std::uint64_t virtual_pages = 0, resident_pages = 0;
  if (!(std::ifstream("/proc/self/statm") >> virtual_pages >> resident_pages)) return std::nullopt;
  return resident_pages * static_cast<std::uint64_t>(sysconf(_SC_PAGESIZE));
}

std::optional<std::uint64_t> count_open_files() {
  std::error_code failure;
  std::uint64_t count = 0;
  for (std::filesystem::directory_iterator file("/proc/self/fd", failure), end; !failure && file != end;
       file.increment(failure)) {
    ++count;
  }
  if (failure || count == 0) return std::nullopt;
  return count - 1;  // The listing has one of its own.
}

ProcNumbers read_proc_numbers(const char* path) {
  ProcNumbers numbers;
  std::ifstream file(path);
  for (std::string line; std::getline(file, line);) {
    std::istringstream fields(line);
    std::string name;
    std::uint64_t value = 0;
    if (std::getline(fields, name, ':') >> value) numbers[name] = line.ends_with(" kB") ? value * 1024 : value;
  }
  return numbers;
}

}  // namespace firn::server
