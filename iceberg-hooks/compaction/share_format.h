#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "firn/base/clock.h"

/// The messages between a compaction and the nodes that work on its shares:
/// docs/internals/formats/compaction-shares.md. Members are stored by position: append only.
namespace firn::iceberg::compaction {

struct SharedId {
  std::uint64_t high = 0, low = 0;
};

struct SharedInput {
  SharedId file;
  bool must_rewrite = false;
};

struct SharedBin {
  std::vector<SharedInput> inputs;
};

struct ShareDescription {
  std::int64_t snapshot_id = 0;
  std::vector<std::uint64_t> manifests;  ///< The manifests with inputs, by the low half of their path's id.
  std::vector<SharedBin> bins;
  std::uint64_t target_file_bytes = 0;
  std::optional<std::int64_t> stitch_group_bytes;
  std::vector<std::string> cluster_by;
  bool manual = false;
  std::string layout_digest;  ///< Both nodes must compute the same.
};

struct SharedOutput {
  bool is_stitched = false, is_sorted = false;
  std::vector<SharedId> inputs, applied_positions, applied_equality;
  std::uint32_t pieces = 0;
};

/// Files that could not be compacted.
struct SharedFailure {
  std::vector<SharedId> files;
  std::string reason;
  UnixMs retry_at = 0;
};

/// One result file. Only a share's first one has more than pieces.
struct ShareResult {
  std::vector<SharedOutput> outputs;
  std::vector<std::string> pieces;  ///< The pieces of all outputs in order, each as the worker protocol's Rewritten.
  std::vector<SharedFailure> failures;
  std::string last_failure;
  std::uint64_t spilled_bytes = 0;
};

struct ShareResultFile {
  std::string path;
  std::uint64_t size_bytes = 0;
  std::string sha256;
};

struct ShareReceipt {
  std::vector<ShareResultFile> files;
};

}  // namespace firn::iceberg::compaction
