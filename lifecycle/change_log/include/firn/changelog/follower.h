#pragma once

#include <cstdint>
#include <span>

#include "firn/metadata/changes.h"
#include "firn/metadata/client.h"

namespace firn::changelog {

/// Receives a bucket's history. Each call must make its work durable before it returns, and may be repeated.
class Sink {
 public:
  virtual ~Sink() = default;
  /// Consecutive changes. During a scan, those of versions that the scan has not reached are left out. The scan covers
  /// no uploads, entries or catalog rows, so their changes always arrive.
  virtual Task<> apply_changes(std::span<const metadata::Change> changes) = 0;
  /// A page of the scan. All changes up to its position have been applied, and no later one. The page replaces all
  /// that the sink has in its range, which may be left from an interrupted call or an earlier scan.
  virtual Task<> apply_page(const metadata::ScanPage& page) = 0;
};

/// Passes a bounded amount of work to `sink`, and then advances `consumer`, in the metadata and in place. A lost
/// consumer starts a new scan. Returns whether work is left.
/// Errc::revision_mismatch: another worker advanced the consumer, or it was restarted or removed. After any error,
/// read the consumer again. `page_rows` limits each call of the sink.
Task<bool> follow(metadata::Client& metadata, metadata::Consumer& consumer, Sink& sink,
                  std::uint32_t page_rows = metadata::kPageRowsMax);

}  // namespace firn::changelog
