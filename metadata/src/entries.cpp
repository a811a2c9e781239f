#include "firn/metadata/entries.h"

#include <span>

#include "firn/base/digest.h"

namespace firn::metadata {
namespace {

/// Each attempt waits for a leader by itself, so a few cover a failover.
constexpr int kAttemptsMax = 3;
constexpr std::size_t kTokenBytes = 16;

}  // namespace

Task<Revision> change_entries(Client& client, ChangeEntries command) {
  if (command.token.empty()) {
    command.token.resize(kTokenBytes);
    fill_random(std::as_writable_bytes(std::span(command.token)));
  }
  const Result<Revision> first = co_await client.execute(command);
  if (first.code() != Errc::ambiguous) co_return first;
  for (int attempt = 1; attempt < kAttemptsMax; ++attempt) {
    Result<Revision> repeated = co_await client.execute(command);
    // Only a result from apply resolves the first attempt. After other errors its outcome is still unknown.
    const std::optional<Errc> code = repeated.code();
    if (!code || code == Errc::revision_mismatch || code == Errc::stale_attempt) co_return repeated;
  }
  co_return first;
}

}  // namespace firn::metadata
