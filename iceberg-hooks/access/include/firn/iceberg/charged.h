#pragma once

#include <chrono>
#include <functional>
#include <utility>

#include "firn/base/clock.h"
#include "firn/base/runtime.h"
#include "firn/iceberg/table_job.h"

namespace firn::iceberg {

/// Runs `work` on the blocking pool, and charges its CPU time to the job.
template <class T>
Task<T> run_charged(const FileReading& job, std::function<Result<T>()> work) {
  std::chrono::nanoseconds used{};
  std::function<Result<T>()> measured = [&] {
    const auto start = thread_cpu_time();
    Result<T> result = work();
    used = thread_cpu_time() - start;
    return result;
  };
  Result<T> result = co_await run_blocking<T>(job.runtime, std::move(measured));
  job.control.charge(used);
  co_return result;
}

}  // namespace firn::iceberg
