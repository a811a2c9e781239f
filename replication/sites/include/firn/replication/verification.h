#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "firn/metadata/replay.h"
#include "firn/replication/services.h"

/// Compares replicas with their writers while clients write: docs/internals/formats/site-protocol.md. It changes
/// nothing.
namespace firn::replication {

struct VerificationPlan {
  struct Replica {
    std::string bucket, writer, site;
    std::string cursor;  ///< For the first step.
  };
  std::vector<Replica> replicas;
  std::vector<std::string> problems;  ///< Why the list may be incomplete.
};

/// An empty `bucket` or `site` selects all. Errc::invalid_request if they select nothing.
Task<VerificationPlan> plan_verification(const Services& services, std::string bucket, std::string site);

struct Difference {
  enum class Kind : std::uint8_t { version, setting, history };
  Kind kind = Kind::version;
  std::string key;  ///< For a setting, its kind and key.
  std::optional<metadata::VersionId> version;
  std::string problem;
};

struct VerificationStep {
  std::uint64_t versions = 0, settings = 0;
  std::uint64_t hashed_bytes = 0;
  std::uint64_t unhashed_versions = 0;  ///< Equal, but not at both sites any more or yet when their bytes were read.
  std::vector<Difference> differences;
  std::vector<metadata::Hole> holes;  ///< Consecutive steps can list the same one.
  std::string cursor;                 ///< Empty after the last step.
};

/// Compares one page. Any node of this site can continue from any cursor.
Task<VerificationStep> verify_step(const Services& services, std::string_view cursor, bool deep);

}  // namespace firn::replication
