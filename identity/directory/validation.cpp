#include "validation.h"

#include <algorithm>
#include <cstdint>
#include <set>
#include <string>
#include <string_view>

#include "firn/base/ascii.h"
#include "firn/base/try.h"
#include "firn/identity/edits.h"
#include "firn/policy/policy.h"
#include "records.h"

namespace firn::identity {
namespace {

// AWS's limits, raised where a MinIO installation can exceed them.
constexpr std::size_t kNameBytesMax = 128;
constexpr std::size_t kPathBytesMax = 512;
constexpr std::size_t kDescriptionBytesMax = 1024;
constexpr std::size_t kUrlBytesMax = 255;
constexpr std::size_t kTagsMax = 50;
constexpr std::size_t kTagValueBytesMax = 256;
constexpr std::size_t kVersionsMax = 5;
constexpr std::size_t kListMax = 100;
constexpr std::size_t kGroupsMax = 1000;
constexpr std::size_t kThumbprintsMax = 5;
constexpr std::size_t kCertificateBytesMax = 32 << 10;
constexpr std::size_t kAccountDigits = 12;
constexpr std::size_t kKeyBytesMin = 3;
constexpr std::size_t kSecretBytesMin = 8;
constexpr std::uint32_t kSessionSecondsMin = 3600;
constexpr std::uint32_t kSessionSecondsMax = 43'200;

Error invalid(std::string message) { return client_error(Errc::validation_error, std::move(message)); }

/// The length of the UTF-8 character that begins `text`, or 0 if it is invalid.
std::size_t character_bytes(std::string_view text) {
  const auto first = static_cast<std::uint8_t>(text.front());
  if (first < 0x80) return 1;
  const std::size_t bytes = first >= 0xF0 ? 4 : first >= 0xE0 ? 3 : 2;
  if (first < 0xC2 || first > 0xF4 || text.size() < bytes) return 0;
  std::uint32_t point = first & (0x7FU >> bytes);
  for (const char next : text.substr(1, bytes - 1)) {
    if ((static_cast<std::uint8_t>(next) & 0xC0U) != 0x80) return 0;
    point = point << 6U | (static_cast<std::uint8_t>(next) & 0x3FU);
  }
  const bool is_overlong = (bytes == 3 && point < 0x800) || (bytes == 4 && point < 0x10000);
  const bool is_surrogate = point >= 0xD800 && point <= 0xDFFF;
  return is_overlong || is_surrogate || point > 0x10FFFF || point == 0xFFFE || point == 0xFFFF ? 0 : bytes;
}

/// Whether it is UTF-8 without control characters other than `allowed`.
bool is_text(std::string_view text, std::string_view allowed = {}) {
  while (!text.empty()) {
    const auto first = static_cast<std::uint8_t>(text.front());
    const bool is_control = first < ' ' || first == 0x7F;
    const std::size_t bytes = character_bytes(text);
    if (bytes == 0 || (is_control && allowed.find(text.front()) == std::string_view::npos)) return false;
    text.remove_prefix(bytes);
  }
  return true;
}

Result<> check_text(std::string_view text, const std::string& what, std::size_t bytes_min, std::size_t bytes_max) {
  if (text.size() >= bytes_min && text.size() <= bytes_max && is_text(text)) return {};
  return invalid("The " + what + " must be " + std::to_string(bytes_min) + " to " + std::to_string(bytes_max) +
                 " bytes of UTF-8 without control characters.");
}

/// A name becomes part of ARNs and, as a policy variable, of key prefixes.
Result<> check_name(std::string_view name, const std::string& what, std::size_t bytes_max = kNameBytesMax) {
  TRY(check_text(name, what, 1, bytes_max));
  if (name.find_first_of("/*?") == std::string_view::npos && name.front() != ' ' && name.back() != ' ') return {};
  return invalid("The " + what + " must not contain '/', '*' or '?', or begin or end with a space.");
}

Result<> check_path(std::string_view path) {
  const bool is_ascii = std::ranges::all_of(path, [](char letter) { return letter > ' ' && letter <= '~'; });
  if (is_ascii && path.size() <= kPathBytesMax && path.starts_with('/') && path.ends_with('/')) return {};
  return invalid("The path must begin and end with '/', and have at most 512 printable ASCII characters.");
}

Result<> check_description(std::string_view description) {
  if (description.size() <= kDescriptionBytesMax && is_text(description, "\t\r\n")) return {};
  return invalid("The description must be at most 1024 bytes of text.");
}

Result<> check_count(std::size_t count, std::size_t most, const std::string& what) {
  if (count <= most) return {};
  return client_error(Errc::limit_exceeded, "Cannot exceed the limit of " + std::to_string(most) + " " + what + ".");
}

Result<> check_tags(const NameValues& tags, bool ignores_case = true) {
  TRY(check_count(tags.size(), kTagsMax, "tags"));
  std::set<std::string> names;
  for (const auto& [name, value] : tags) {
    TRY(check_text(name, "tag key", 1, kNameBytesMax));
    TRY(check_text(value, "tag value", 0, kTagValueBytesMax));
    if (!names.insert(ignores_case ? lower_case(name) : name).second)
      return invalid("Duplicate tag keys found. Tag keys ignore case.");
  }
  return {};
}

Result<> check_document(std::string_view document, policy::Kind kind = policy::Kind::identity) {
  TRY(check_count(document.size(), policy::kDocumentBytesMax, "bytes in a policy"));
  TRY(policy::Policy::parse(document, kind));
  return {};
}

}  // namespace

bool is_valid_name(std::string_view name) { return check_name(name, "name").has_value(); }
bool is_valid_ldap_name(std::string_view name) { return check_name(name, "name", kLdapNameBytesMax).has_value(); }

Result<> validate(const Account& account) {
  if (account.id.size() != kAccountDigits || account.id.find_first_not_of("0123456789") != std::string::npos) {
    return invalid("An account id has twelve digits.");
  }
  TRY(check_name(account.name, "account name"));
  TRY(check_text(account.canonical_id, "canonical id", 1, kNameBytesMax));
  return check_text(account.email, "email address", 0, kUrlBytesMax);
}

Result<> validate(const Entity& entity) {
  if (entity.kind > EntityKind::role) return invalid("Unknown kind of entity.");
  TRY(check_name(entity.name, "name", is_ldap(entity) ? kLdapNameBytesMax : kNameBytesMax));
  TRY(check_path(entity.path));
  TRY(check_description(entity.description));
  TRY(check_tags(entity.tags));
  TRY(check_count(entity.attached.size(), kListMax, "attached policies"));
  TRY(check_count(entity.inline_policies.size(), kListMax, "inline policies"));
  TRY(check_count(entity.groups.size(), kGroupsMax, "groups for a user"));
  std::set<std::string_view> names;
  for (const auto& [name, document] : entity.inline_policies) {
    TRY(check_name(name, "policy name"));
    if (!names.insert(name).second) return invalid("Two inline policies have the name " + name + ".");
    TRY(check_document(document));
  }
  if (entity.kind != EntityKind::user && !entity.groups.empty()) return invalid("Only a user can be in a group.");
  if (entity.kind == EntityKind::group && !entity.boundary.empty()) return invalid("A group cannot have a boundary.");
  if (entity.kind != EntityKind::role) return {};
  if (entity.max_session_seconds < kSessionSecondsMin || entity.max_session_seconds > kSessionSecondsMax) {
    return invalid("The maximum session duration must be 3600 to 43200 seconds.");
  }
  return check_document(entity.trust_policy, policy::Kind::trust);
}

Result<> validate(const ManagedPolicy& managed) {
  TRY(check_name(managed.name, "policy name"));
  TRY(check_path(managed.path));
  TRY(check_description(managed.description));
  TRY(check_tags(managed.tags, false));
  TRY(check_count(managed.versions.size(), kVersionsMax, "versions of a policy"));
  std::set<std::uint32_t> numbers;
  for (const PolicyVersion& version : managed.versions) {
    if (!numbers.insert(version.number).second) return invalid("Two versions of the policy have the same number.");
    TRY(check_document(version.document));
  }
  if (!numbers.contains(managed.default_version)) return invalid("The policy's default version does not exist.");
  return {};
}

Result<> validate(const AccessKey& key) {
  TRY(check_text(key.id, "access key", kKeyBytesMin, kNameBytesMax));
  // These separate the parts of an Authorization header.
  if (key.id.find_first_of("/,= ") != std::string::npos) {
    return invalid("An access key must not contain '/', ',', '=' or a space.");
  }
  TRY(check_text(key.secret, "secret key", kSecretBytesMin, kTagValueBytesMax));
  TRY(check_text(key.name, "name of the key", 0, kNameBytesMax));
  TRY(check_description(key.description));
  if (key.expires_ms < 0) return invalid("The expiry of the key is before 1970.");
  return key.policy.empty() ? Result<>() : check_document(key.policy);
}

Result<> validate(const OidcProvider& provider) {
  TRY(check_text(provider.url, "provider's URL", 1, kUrlBytesMax));
  const std::string_view rest = without_scheme(provider.url);
  const bool has_scheme = provider.url.starts_with("https://") || provider.url.starts_with("http://");
  if (!has_scheme || rest.empty() || rest.front() == '/' || rest.find_first_of("?#* ") != std::string_view::npos ||
      rest.substr(0, rest.find('/')).find('@') != std::string_view::npos) {
    return invalid("The provider's URL must be https://HOST/PATH or http://HOST/PATH, without a query.");
  }
  TRY(check_count(provider.client_ids.size(), kListMax, "client ids"));
  for (const std::string& id : provider.client_ids) TRY(check_text(id, "client id", 1, kUrlBytesMax));
  TRY(check_count(provider.thumbprints.size(), kThumbprintsMax, "thumbprints"));
  for (const std::string& print : provider.thumbprints) TRY(check_text(print, "thumbprint", 1, kNameBytesMax));
  TRY(check_text(provider.policy_claim, "policy claim", 0, kUrlBytesMax));
  TRY(check_text(provider.group_claim, "group claim", 0, kUrlBytesMax));
  TRY(check_count(provider.ca_pem.size(), kCertificateBytesMax, "bytes of certificates"));
  TRY(check_count(provider.key_set.size(), kCertificateBytesMax, "bytes of keys"));
  TRY(check_text(provider.discovery_url, "discovery URL", 0, kDescriptionBytesMax));
  const std::string& discovery = provider.discovery_url;
  if (!discovery.empty() && !discovery.starts_with("https://") && !discovery.starts_with("http://")) {
    return invalid("The discovery URL must begin with https:// or http://.");
  }
  return check_tags(provider.tags);
}

}  // namespace firn::identity
