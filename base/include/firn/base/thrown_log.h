#pragma once

#include <exception>
#include <utility>

#include "firn/base/log.h"

namespace firn {

/// A completion handler for a detached coroutine. Logs any exception under the name `what`, which must outlive the
/// handler. Keeps `kept` alive until completion.
template <class... Kept>
auto logs_thrown(const char* what, Kept... kept) {
  return [what, ... kept = std::move(kept)](const std::exception_ptr& thrown) {
    if (!thrown) return;
    try {
      std::rethrow_exception(thrown);
    } catch (const std::exception& failure) {
      log::error("{} ended: {}", what, failure.what());
    }
  };
}

}  // namespace firn
