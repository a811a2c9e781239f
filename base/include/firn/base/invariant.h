#pragma once

#include "firn/base/result.h"

namespace firn {

/// Counts the violation, logs it at most once a minute for each place, and returns Errc::internal. Threads: any.
[[gnu::cold]] Result<> invariant_violated(const char* expression, const char* file, int line);

}  // namespace firn

/// An invariant of a request or a job, as a Result<> for TRY or CO_TRY. A violation is a bug in Firn. It stops that
/// work, and the node keeps running. On in every build. Not for metadata apply, whose results must not vary by release.
#define FIRN_INVARIANT(...) \
  ((__VA_ARGS__) ? ::firn::Result<>() : ::firn::invariant_violated(#__VA_ARGS__, __FILE__, __LINE__))
