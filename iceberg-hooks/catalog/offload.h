#pragma once

#include <cstddef>
#include <functional>

#include "firn/base/runtime.h"

namespace firn::iceberg {

/// Parsing, copying and serializing this much JSON takes about half a millisecond.
inline constexpr std::size_t kInlineJsonBytesMax = 32 << 10;

/// Runs `work` on this thread if the JSON that it handles is small, otherwise on the blocking pool.
template <class T>
Task<T> offload(Runtime& runtime, std::size_t json_bytes, std::function<Result<T>()> work) {
  if (json_bytes <= kInlineJsonBytesMax) co_return work();
  co_return co_await run_blocking<T>(runtime, std::move(work));
}

}  // namespace firn::iceberg
