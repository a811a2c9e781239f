#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "firn/base/ids.h"

namespace firn::server {

/// An entry of the health list. Code and subject identify it.
struct HealthProblem {
  std::string code, severity, subject, message, remedy;
  std::int64_t since_ms = 0;
  bool local = false;  ///< Other nodes cannot find it by their own checks.
};

/// The part of a heartbeat that lets every node show the same health list.
struct NodeReport {
  static constexpr std::size_t kProblemsMax = 200;

  struct Drive {
    DriveIndex index;
    std::string path;
    std::string why;  ///< Empty unless the drive is missing or has failed.
  };
  std::vector<Drive> drives;
  std::vector<HealthProblem> problems;
};

}  // namespace firn::server
