#include "firn/ldap/names.h"

#include <fmt/format.h>
#include <ldap.h>

#include <memory>

#include "firn/base/ascii.h"
#include "firn/identity/model.h"

namespace firn::ldap {
namespace {

using ParsedDn = std::unique_ptr<LDAPRDN, decltype(&ldap_dnfree)>;

std::string_view view_of(const berval& bytes) { return {bytes.bv_val, bytes.bv_len}; }

/// Null for an invalid or empty DN.
ParsedDn parse_dn(std::string_view text) {
  // A byte of a name may be written as three.
  const bool is_plausible = text.size() <= 3 * identity::kLdapNameBytesMax && text.find('\0') == std::string::npos;
  LDAPDN parsed = nullptr;
  if (!is_plausible || ldap_str2dn(std::string(text).c_str(), &parsed, LDAP_DN_FORMAT_LDAPV3) != LDAP_SUCCESS) {
    return {nullptr, ldap_dnfree};
  }
  return {parsed, ldap_dnfree};
}

bool is_control(char byte) { return static_cast<unsigned char>(byte) < ' ' || byte == '\x7f'; }

void append_hex(std::string& out, char byte) { out += fmt::format("\\{:02x}", static_cast<unsigned char>(byte)); }

/// A backslash is written in hexadecimal, so that one before a comma always escapes it.
void append_dn_value(std::string& out, std::string_view value) {
  for (std::size_t at = 0; at < value.size(); ++at) {
    const char byte = value[at];
    const bool is_outer_space = byte == ' ' && (at == 0 || at + 1 == value.size());
    if (is_control(byte) || is_outer_space || std::string_view("\\/*?").find(byte) != std::string_view::npos) {
      append_hex(out, byte);
      continue;
    }
    if (std::string_view("\"+,;<>").find(byte) != std::string_view::npos || (byte == '#' && at == 0)) out += '\\';
    out += byte;
  }
}

}  // namespace

std::optional<std::string> normal_dn(std::string_view text) {
  const ParsedDn parsed = parse_dn(text);
  if (parsed == nullptr) return std::nullopt;
  std::string normal;
  for (LDAPRDN* name = parsed.get(); *name != nullptr; ++name) {
    for (LDAPAVA** part = *name; *part != nullptr; ++part) {
      if (((*part)->la_flags & LDAP_AVA_BINARY) != 0) return std::nullopt;
      if (!normal.empty()) normal += part == *name ? ',' : '+';
      normal += lower_case(view_of((*part)->la_attr)) + '=';
      append_dn_value(normal, view_of((*part)->la_value));
    }
  }
  if (normal.empty() || normal.size() > identity::kLdapNameBytesMax) return std::nullopt;
  return normal;
}

bool is_below(std::string_view dn, std::string_view base) {
  if (dn.size() < base.size() || !equal_ignoring_case(dn.substr(dn.size() - base.size()), base)) return false;
  dn.remove_suffix(base.size());
  return dn.empty() || (dn.ends_with(',') && !dn.ends_with("\\,"));
}

std::string first_value(std::string_view dn) {
  const ParsedDn parsed = parse_dn(dn);
  return parsed == nullptr || *parsed == nullptr ? std::string() : std::string(view_of((**parsed)->la_value));
}

std::string domain_of(std::string_view dn) {
  const std::string normal = lower_case(normal_dn(dn).value_or(""));
  for (std::size_t at = normal.find(",dc="); at != std::string::npos; at = normal.find(",dc=", at + 1)) {
    if (normal[at - 1] != '\\') return normal.substr(at + 1);
  }
  return {};
}

std::string strict_dn(std::string_view dn) {
  std::string strict;
  bool is_value = false, is_escaped = false;
  for (const char byte : dn) {
    if (byte == '=' && is_value && !is_escaped) {
      strict += "\\3D";
      continue;
    }
    if (!is_escaped && (byte == '=' || byte == ',' || byte == '+')) is_value = byte == '=';
    is_escaped = !is_escaped && byte == '\\';
    strict += byte;
  }
  return strict;
}

std::string binary_filter_value(std::string_view bytes) {
  std::string value;
  for (const char byte : bytes) append_hex(value, byte);
  return value;
}

std::string filter_value(std::string_view text) {
  std::string value;
  for (const char byte : text) {
    if (is_control(byte) || std::string_view("*()\\").find(byte) != std::string_view::npos) {
      append_hex(value, byte);
    } else {
      value += byte;
    }
  }
  return value;
}

std::string fill_filter(std::string_view filter, std::string_view login, std::string_view dn) {
  std::string filled;
  while (!filter.empty()) {
    const bool is_login = filter.starts_with("%s"), is_placeholder = is_login || filter.starts_with("%d");
    filled += !is_placeholder ? filter.substr(0, 1) : is_login ? login : dn;
    filter.remove_prefix(is_placeholder ? 2 : 1);
  }
  return filled;
}

std::vector<LoginAssertion> login_assertions(std::string_view filter) {
  constexpr auto kNone = std::string_view::npos;
  std::vector<LoginAssertion> assertions;
  for (std::size_t login = filter.find("%s"); login != kNone; login = filter.find("%s", login + 2)) {
    const std::size_t open = filter.rfind('(', login), close = filter.find(')', login);
    const std::size_t equals = filter.find('=', open);
    if (open == kNone || close == kNone || equals > login) continue;
    const std::string_view attribute = filter.substr(open + 1, equals - open - 1);
    assertions.push_back({std::string(attribute.substr(0, attribute.find_first_of(":~<>"))),
                          std::string(filter.substr(equals + 1, login - equals - 1)),
                          std::string(filter.substr(login + 2, close - login - 2))});
  }
  return assertions;
}

}  // namespace firn::ldap
