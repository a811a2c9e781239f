#pragma once

#include <cstdint>
#include <filesystem>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "firn/base/result.h"
#include "firn/erasure/codec.h"
#include "firn/placement/placement.h"
#include "firn/volume/drive.h"

namespace firn::server {

/// Whether a drive's metadata log is a standalone server's or a cluster's. Only some drives of a machine have a log.
enum class MetadataKind : std::uint8_t { unknown, single, cluster };

/// A directory as it was found.
struct FoundDirectory {
  std::filesystem::path path;
  volume::DriveInspection inspection;
  /// Set when it could not be looked at, or its identity is damaged.
  std::optional<Error> failure;
  /// An empty mount point without its file system. Using it would fill the root file system.
  bool unmounted = false;
  /// The metadata tier has been on this drive: something may have been acknowledged.
  bool has_metadata = false;
  MetadataKind metadata = MetadataKind::unknown;
  bool for_metadata = false;  ///< It is listed in --metadata-drives.
};

/// Whether the directory has a readable drive identity.
bool is_drive(const FoundDirectory& directory);
/// Whether the directory may be formatted.
bool is_empty(const FoundDirectory& directory);
/// Whether the drive was added to its node later, and has not been promoted to a metadata drive.
bool was_added(const FoundDirectory& directory);

/// The planned action for each configured directory. Planning changes nothing on disk.
struct DrivePlan {
  enum class Action : std::uint8_t {
    open,     ///< A drive of this cluster.
    format,   ///< Empty: becomes the drive of this index.
    without,  ///< Absent or unreadable: start without it.
  };
  struct Place {
    DriveIndex index;
    Action action = Action::open;
    std::filesystem::path path;
    Uuid drive;          ///< For `open`.
    std::string why;     ///< The reason for `without`.
    bool added = false;  ///< As `was_added`.
    bool for_metadata = false;
  };
  bool first_start = false;
  /// The drives hold object records but no metadata. A fresh start would reuse their extent ids.
  bool metadata_is_lost = false;
  Uuid cluster;  ///< At the first start, `format_drives` sets it.
  erasure::Shape shape;
  std::uint16_t drives = 0;   ///< The cluster's drive count.
  std::vector<Place> places;  ///< One for each drive of the cluster, in index order.
  /// A cluster node's unformatted directories, which only the cluster map can match to drives.
  std::vector<Place> unplaced;
};

/// Why a drive is missing that none of the directories is, or stands for.
inline constexpr std::string_view kNotNamed = "in no directory of --drives";
/// Explains to the operator where a missing drive was expected, and what was found there.
std::string why_missing(const DrivePlan::Place& place);

/// Plans a directory's use as drive `index`. The first start creates a missing directory.
DrivePlan::Place place_of(DriveIndex index, const FoundDirectory& directory, bool first_start);

// These fail with Errc::invalid_argument and a message for the operator.
/// Rejects a directory that holds anything other than a drive.
Result<> check_contents(const FoundDirectory& directory);
/// Rejects a drive that belongs to a different cluster than `first`.
Result<> check_same_cluster(const FoundDirectory& directory, const FoundDirectory& first);
/// Rejects a first start with metadata drives that are too few for all `copies`.
Result<> check_metadata_drives(const std::vector<FoundDirectory>& found, std::size_t copies);
/// Rejects a configured coding that differs from the one that the drives were formatted with.
Result<> check_coding(std::optional<erasure::Shape> asked, erasure::Shape made_with);

/// Plans the use of the directories. Errc::invalid_argument, with a message for the operator, if a directory holds
/// foreign files, belongs to another cluster or duplicates a drive, or if too few drives are present.
Result<DrivePlan> plan_drives(const std::vector<FoundDirectory>& found, std::optional<erasure::Shape> asked);

}  // namespace firn::server
