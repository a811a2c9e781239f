#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "firn/replication/verification.h"
#include "verify/pages.h"

/// Compares a writer's page with a replica's older one. The writer's changes first bring the replica's rows to the same
/// position, so no key is exempt. The comparison ends with the shorter page.
namespace firn::replication {

struct ComparedPages {
  PageStart start;
  VerifiedPage writer, replica;
};

struct ComparedSettings {
  std::uint64_t rows = 0;
  std::vector<Difference> differences;
  std::optional<std::string> end;  ///< Unset after the last page.
};
ComparedSettings compare_settings(const ComparedPages& pages);

struct ComparedVersion {
  metadata::KeyedVersion version;  ///< The writer's, if it has one.
  std::string problem;             ///< Empty if the sites agree.
};
struct ComparedVersions {
  std::vector<ComparedVersion> rows;       ///< In the order of the scan, without holes.
  std::optional<metadata::ScanPoint> end;  ///< Unset after the last page.
};
ComparedVersions compare_versions(const ComparedPages& pages);

}  // namespace firn::replication
