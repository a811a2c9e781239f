#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "firn/bucket_backup/settings.h"
#include "firn/metadata/consumers.h"
#include "format/archive.h"

namespace firn::bucket_backup {

/// It is followed by the bucket's name.
inline constexpr std::string_view kConsumerPrefix = "backup/";
inline std::string consumer_name(std::string_view bucket) { return std::string(kConsumerPrefix).append(bucket); }

/// The state of a backup's consumer of the change log. Stored by member position (wire.h): append only.
struct Progress {
  Uuid id;                       ///< As in Settings.
  std::uint64_t generation = 0;  ///< The same.
  metadata::Position cursor;     ///< Differs from the consumer's if that was restarted.
  std::optional<ObjectRef> root;
  /// The index has every object. Otherwise the running comparison must end before the next point.
  bool is_complete = false;
  std::optional<std::string> compared_through;  ///< Set during a comparison. Empty at its start.
  std::uint64_t compared_objects = 0;
  UnixMs compared_ms = 0;  ///< The end of the last comparison.
  bool wants_point = false;
  UnixMs point_ms = 0;
  /// The time of the first change that the cursor has passed and that no point has. 0 if there is none.
  UnixMs unsaved_since_ms = 0;
  std::uint32_t skipped = 0;  ///< At most as many as the root lists.
  std::string first_skipped;  ///< A key and the reason.
  std::string expiry_problem;
  std::string error;  ///< Why the last step has failed.
  UnixMs failing_since_ms = 0;
  bool has_lost_index = false;  ///< The target's current root must not be taken over.

  /// A comparison that is under way starts again.
  void begin_comparison();
  /// An index that may lack objects or changes.
  void distrust_index(UnixMs now);
  bool is_comparison_due(UnixMs now) const;
};

Result<Progress> progress_of(const metadata::Consumer& consumer);
/// Adapts the stored progress to new settings and to a restart of the consumer, and begins a comparison that is due.
Result<Progress> open_progress(const metadata::Consumer& consumer, const Settings& settings, UnixMs now);
/// Errc::revision_mismatch or consumer_lost if the consumer has changed since it was read.
Task<> save_progress(metadata::Client& metadata, metadata::Consumer& consumer, Progress progress);

}  // namespace firn::bucket_backup
