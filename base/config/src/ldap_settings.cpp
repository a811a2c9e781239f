#include "ldap_settings.h"

#include <utility>

#include "firn/base/try.h"
#include "firn/config/quantities.h"
#include "text.h"

namespace firn::config {
namespace {

std::vector<std::string> ldap_bases(const Values& values, Key key) {
  std::vector<std::string> bases;
  for (const std::string& base : split_at(text_of(values, key), ";")) {
    if (!trim(base).empty()) bases.emplace_back(trim(base));
  }
  return bases;
}

Result<std::optional<Ldap>> read_ldap(const Values& values) {
  const auto is_on = parse_boolean(text_of(values, Key::ldap));
  if (!is_on) return bad_value(values, Key::ldap, "write on or off");
  if (!*is_on) return std::optional<Ldap>();
  Ldap ldap{.server = text_of(values, Key::ldap_server),
            .ca_path = text_of(values, Key::ldap_ca),
            .bind_dn = text_of(values, Key::ldap_bind_dn),
            .bind_password = text_of(values, Key::ldap_bind_password),
            .user_bases = ldap_bases(values, Key::ldap_user_base),
            .group_bases = ldap_bases(values, Key::ldap_group_base),
            .user_filter = text_of(values, Key::ldap_user_filter),
            .group_filter = text_of(values, Key::ldap_group_filter),
            .is_from_minio = has_minio_syntax(values, Key::ldap_server)};
  TRY_LET(ldap.start_tls, boolean_of(values, Key::ldap_starttls));
  TRY_LET(ldap.insecure, boolean_of(values, Key::ldap_insecure));
  TRY_LET(ldap.skip_verify, boolean_of(values, Key::ldap_skip_verify));
  constexpr std::uint64_t kIntervalSecondsMax = 24ULL * 3600;
  TRY_LET(const std::uint64_t interval, number_of(values, Key::ldap_sync_interval));
  if (interval == 0 || interval > kIntervalSecondsMax) {
    return bad_value(values, Key::ldap_sync_interval, "write a duration from 1s to 1d");
  }
  ldap.sync_interval = std::chrono::seconds(interval);
  return std::optional(std::move(ldap));
}

}  // namespace

Result<std::optional<Ldap>> understand_ldap(const Values& values, Warnings& warnings) {
  if (text_of(values, Key::ldap_server).empty()) return std::optional<Ldap>();
  auto ldap = read_ldap(values);
  if (ldap || !has_minio_syntax(values, Key::ldap_server)) return ldap;
  warnings.push_back("LDAP is off: " + ldap.error().message);
  return std::optional<Ldap>();
}

}  // namespace firn::config
