#pragma once

#include <array>
#include <boost/json/object.hpp>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "firn/iceberg/qualified_name.h"

// A grant is an inline policy that gives access to tables or to a prefix. Each target has its own. All is pure.
namespace firn::server {

enum class GrantLevel : std::uint8_t { read, write, admin };
inline constexpr auto kGrantLevels = std::to_array<std::string_view>({"read", "write", "admin"});

struct GrantTarget {
  std::string bucket;
  std::vector<std::string> levels = {};
  std::string table = {};
  std::optional<std::string> prefix = {};  ///< For plain objects. Empty, or with a final slash.

  iceberg::QualifiedName tables() const { return {bucket, {levels, table}}; }
};

struct Grant {
  GrantTarget target;
  GrantLevel level = GrantLevel::read;
  bool is_system_table = false;
  bool administers = false;  ///< It has the "firn:" actions, which an admin grant of release 0.3.0 lacks.
};

Result<GrantTarget> parse_grant_target(std::string text, const std::optional<std::string>& prefix);
/// The inverse.
std::string grant_target_text(const GrantTarget& target);
/// For a sentence.
std::string describe_grant(const GrantTarget& target);

/// In the characters that IAM allows. The digest tells targets with similar names apart.
std::string grant_policy_name(const GrantTarget& target);
boost::json::object grant_document(const Grant& grant);
/// Nothing unless the inline policy is exactly a grant's.
std::optional<Grant> read_grant(std::string_view name, std::string_view document);

}  // namespace firn::server
