#pragma once

#include <boost/json/object.hpp>
#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "firn/base/clock.h"
#include "firn/base/ids.h"
#include "firn/base/result.h"

// The names of the files at a backup location: docs/internals/formats/backups.md.

namespace firn::backup {

inline constexpr std::string_view kNamePrefix = "firn-";
/// The series of the backups that an operator requested. Retention ignores them.
inline constexpr std::string_view kManualSeries = "manual";

struct Name {
  Uuid cluster;
  std::uint64_t number = 0;  ///< Orders the backups of a cluster at one location, whatever the clocks say.
  UnixMs time_ms = 0;        ///< Whole seconds.
  std::string series;
  std::string id;  ///< Random, so that no backup overwrites another.

  std::string text() const;
};

/// Nothing for any other file.
std::optional<Name> parse_name(std::string_view text);
/// A new series or id.
std::string random_tag();
/// The empty file that ends retention in a series.
std::string closed_marker(const Uuid& cluster, std::string_view series);
/// The empty file that says that the drives no longer keep the data of this backup.
std::string released_marker(const Name& backup);

/// From this feature level, the drives keep the data of the newest scheduled backup, for at least this long.
inline constexpr std::uint32_t kLevelOfHolds = 5;
inline constexpr std::chrono::days kHoldMin{7};

struct StoredFile {
  std::string name;
  std::uint64_t bytes = 0;
};

struct StoredBackup {
  Name name;
  std::uint64_t bytes = 0;
};

/// The backups of `cluster`, or of all clusters. Oldest first within each cluster.
std::vector<StoredBackup> backups_in(const std::vector<StoredFile>& files, const std::optional<Uuid>& cluster);

/// The backup that a restore uses by default, from a result of `backups_in` that is not empty. Errc::invalid_argument
/// with the candidates if the backups are of several clusters, or if two stores wrote them at the same time.
Result<StoredBackup> newest_of(const std::vector<StoredBackup>& backups);

/// {"location": …, "backups": […]}
boost::json::object listing_json(const std::string& location, const std::vector<StoredBackup>& backups);

}  // namespace firn::backup
