#include "unused_variables.h"

#include <algorithm>
#include <string_view>
#include <utility>

#include "firn/base/numbers.h"
#include "firn/config/quantities.h"
#include "firn/minio/features.h"
#include "text.h"

namespace firn::config {
namespace {

const minio::Feature* find_variable(std::string_view name) {
  constexpr std::string_view kPrefix = "MINIO_";
  return name.starts_with(kPrefix) ? minio::find_feature(minio::Place::variable, name.substr(kPrefix.size())) : nullptr;
}

/// Empty if the variable requests no protection. A supported variable is unread only if its name is misspelt.
std::string_view requested_protection(std::string_view name, std::string_view value) {
  const bool is_default = parse_boolean(value) == (name == "MINIO_API_ROOT_ACCESS");
  const minio::Feature* const row = find_variable(name);
  if (row == nullptr || is_default) return {};
  if (row->treatment == minio::Treatment::refused) return row->note;
  return name.starts_with("MINIO_KMS_") ? "encryption" : "";
}

/// Kubernetes sets NAME_SERVICE_HOST, NAME_SERVICE_PORT*, NAME_PORT and NAME_PORT_9000_TCP* for each service.
bool is_service_link(std::string_view name, std::string_view value) {
  if (name.ends_with("_SERVICE_HOST") || name.find("_SERVICE_PORT") != std::string_view::npos) return true;
  if (name.ends_with("_PORT") && value.find("://") != std::string_view::npos) return true;
  const auto parts = split_at(name, "_");
  for (std::size_t i = 0; i + 2 < parts.size(); ++i) {
    const auto& protocol = parts[i + 2];
    const bool known = protocol == "TCP" || protocol == "UDP" || protocol == "SCTP";
    if (parts[i] == "PORT" && parse_number(parts[i + 1]) && known) return true;
  }
  return false;
}

bool is_unknown_to_firn(std::string_view name, std::string_view value) {
  // `firn` reads the endpoint and FIRN_REMOTE_*. Kubernetes sets the others for a service called firn.
  if (!name.starts_with("FIRN_") || name == "FIRN_ENDPOINT" || name.starts_with("FIRN_REMOTE_") ||
      name == "FIRN_PORT" || name.starts_with("FIRN_PORT_") || name.starts_with("FIRN_SERVICE_") ||
      is_service_link(name, value)) {
    return false;
  }
  return std::ranges::none_of(kSettings, [&](const Setting& row) {
    return name == row.variable || (row.kind == Kind::secret && name == std::string(row.variable) + "_FILE");
  });
}

}  // namespace

std::vector<std::string> unknown_variables(const char* const* environment) {
  std::vector<std::string> unknown;
  for (; *environment != nullptr; ++environment) {
    const std::string_view entry(*environment);
    const auto name = entry.substr(0, entry.find('='));
    if (is_unknown_to_firn(name, entry.substr(name.size()))) unknown.emplace_back(name);
  }
  return unknown;
}

void report_unused_variables(std::vector<std::string> names, Variables& variables, Config& config) {
  for (const auto& [name, value] : variables.from_file()) {
    names.push_back(name);
    if (!is_unknown_to_firn(name, value)) continue;
    config.warnings.push_back(name + " in MINIO_CONFIG_ENV_FILE: there is no such setting");
  }
  for (const auto& name : std::set(names.begin(), names.end())) {
    const auto canonical = to_upper(trim(name));
    const bool misspelt = canonical != name && canonical.starts_with("FIRN_");
    if ((!canonical.starts_with("MINIO_") && !misspelt) || variables.was_read(name)) continue;
    const auto value = variables.text(name);
    if (value.empty() || is_service_link(name, value)) continue;
    if (const auto protection = requested_protection(canonical, value); !protection.empty()) {
      config.unsupported.push_back(name + " requests " + std::string(protection) + ", which Firn does not provide");
    } else if (canonical != name) {
      config.warnings.push_back(name + " is ignored: the name must be spelled exactly " + canonical);
    } else if (const minio::Feature* row = find_variable(name);
               row == nullptr || row->treatment != minio::Treatment::harmless) {
      config.warnings.push_back(name + " is ignored: see docs/operations/minio-reference.md");
    }
  }
}

}  // namespace firn::config
