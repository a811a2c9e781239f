#pragma once

// Helpers for the microbenchmarks: running a task or exiting on failure, CPU time, and objects like a table writer's.
#include <sys/resource.h>
#include <unistd.h>

#include <boost/asio/awaitable.hpp>
#include <chrono>
#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <string>
#include <vector>

#include "firn/base/digest.h"
#include "firn/base/runtime.h"
#include "firn/base/wait_on.h"
#include "firn/metadata/node.h"

namespace firn {

/// As many as a busy gateway has under way.
inline constexpr std::uint64_t kWriters = 256;

[[noreturn]] inline void fail(const char* what, const Error& why) {
  std::fprintf(stderr, "bench: %s: %s %s\n", what, std::string(to_string(why.code)).c_str(), why.detail.c_str());
  std::exit(1);
}

template <class T>
T value_of(Result<T> result, const char* what) {
  if (!result) fail(what, result.error());
  return std::move(*result);
}

template <class T>
T run(Runtime& runtime, Task<T> task, const char* what) {
  return value_of(wait_on(runtime.io(0), std::move(task)), what);
}

inline std::uint64_t bytes_under(const std::filesystem::path& directory) {
  std::uint64_t bytes = 0;
  for (const auto& entry : std::filesystem::recursive_directory_iterator(directory)) {
    if (entry.is_regular_file()) bytes += entry.file_size();
  }
  return bytes;
}

inline std::uint64_t resident_bytes() {
  std::ifstream file("/proc/self/statm");
  std::uint64_t all = 0, resident = 0;
  file >> all >> resident;
  return resident * static_cast<std::uint64_t>(sysconf(_SC_PAGESIZE));
}

class Stopwatch {
 public:
  double seconds() const { return std::chrono::duration<double>(std::chrono::steady_clock::now() - start_).count(); }

 private:
  std::chrono::steady_clock::time_point start_ = std::chrono::steady_clock::now();
};

inline double cpu_seconds() {
  rusage usage{};
  getrusage(RUSAGE_SELF, &usage);
  const auto seconds = [](const timeval& t) {
    return static_cast<double>(t.tv_sec) + static_cast<double>(t.tv_usec) / 1e6;
  };
  return seconds(usage.ru_utime) + seconds(usage.ru_stime);
}

inline metadata::MapRecord six_drives() {
  metadata::MapRecord map{.version = 1};
  metadata::SetRecord set{.id = SetId{1}, .epoch = SetEpoch{1}, .data_shards = 4, .parity_shards = 2};
  for (std::uint16_t i = 0; i < 6; ++i) {
    map.drives.push_back({DriveIndex{i}, {}, "drive-" + std::to_string(i + 1), false});
    set.members.push_back(DriveIndex{i});
  }
  map.sets.push_back(set);
  return map;
}

/// As a table's writer names its files: warehouse, table, partition, and a name of 60 characters.
inline std::string key_of(std::uint64_t number) {
  char text[128];
  std::snprintf(text, sizeof text,
                "warehouse/sales/orders/data/order_date=2026-%02d-%02d/%05llu-%012llx-%016llx.parquet",
                static_cast<int>(number % 12 + 1), static_cast<int>(number % 28 + 1),
                static_cast<unsigned long long>(number % 100'000), static_cast<unsigned long long>(number),
                static_cast<unsigned long long>(number * 0x9E3779B97F4A7C15ULL));
  return text;
}

inline boost::asio::awaitable<void> put_some(metadata::Client& client, BucketId bucket, LeaseId lease,
                                             std::uint64_t first, std::uint64_t objects) {
  for (std::uint64_t number = first; number < objects; number += kWriters) {
    const std::uint64_t bytes = 64 << 20;
    const ExtentId extent{lease, number + 1};
    metadata::PutObject put{.bucket = bucket, .key = key_of(number), .size_bytes = bytes};
    put.etag = to_hex(md5(as_bytes(put.key)));
    put.checksum = {.algorithm = metadata::ChecksumAlgorithm::crc64nvme, .value = "12345678"};
    put.attributes.content_type = "application/octet-stream";
    put.body.extents.push_back({.extent = extent, .set = SetId{1}, .epoch = SetEpoch{1}, .extent_bytes = bytes});
    put.body.slices.push_back({.extent = extent, .set = SetId{1}, .extent_bytes = bytes, .offset = 0, .length = bytes});
    const auto done = co_await client.put_object(std::move(put));
    if (!done) fail("put", done.error());
  }
}

}  // namespace firn
