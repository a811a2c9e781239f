#include "registry.h"

#include <algorithm>
#include <array>
#include <utility>

#include "firn/base/ascii.h"
#include "firn/base/try.h"
#include "firn/iceberg/json_shape.h"
#include "firn/outbound/url.h"
#include "responses.h"

namespace firn::iceberg::remote {
namespace {

constexpr std::size_t kNameBytesMax = 63;
constexpr std::size_t kTextBytesMax = 16 << 10;
constexpr std::size_t kFieldsMax = 16, kFieldBytesMax = 2048;
constexpr std::size_t kPemBytesMax = 128 << 10;
constexpr std::uint32_t kTimeoutSecondsMax = 300;

bool is_valid_name(std::string_view name) {
  constexpr std::string_view kPunctuation = "._-";
  return !name.empty() && name.size() <= kNameBytesMax && kPunctuation.find(name.front()) == std::string_view::npos &&
         name.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789._-") == std::string_view::npos;
}

Result<> check_auth(const CatalogSettings& settings) {
  if (settings.auth > CatalogAuth::oauth2) return invalid("Unknown kind of authentication");
  if (settings.auth == CatalogAuth::oauth2) {
    if (settings.client_id.empty() || settings.secret.empty()) return invalid("OAuth2 needs a client id and a secret");
    if (!settings.token_url.empty()) TRY(outbound::parse_url(settings.token_url));
    return {};
  }
  if (!settings.client_id.empty() || !settings.scope.empty() || !settings.token_url.empty() ||
      !settings.token_parameters.empty() || settings.basic_client_auth) {
    return invalid("A client id, a scope and the settings of the token request apply only to OAuth2");
  }
  if (settings.auth == CatalogAuth::bearer && !is_valid_token(settings.secret)) {
    return invalid("A bearer token must be printable ASCII without spaces");
  }
  if (settings.auth == CatalogAuth::none && !settings.secret.empty()) return invalid("A secret needs authentication");
  return {};
}

Result<> check_fields(const CatalogSettings::Fields& fields) {
  if (fields.size() > kFieldsMax) return invalid("At most {} headers and token parameters are allowed", kFieldsMax);
  for (const auto& [name, value] : fields) {
    const bool is_text = std::ranges::all_of(value, [](unsigned char byte) { return byte >= ' ' && byte <= '~'; });
    if (!is_valid_name(lower_case(name)) || !is_text || value.size() > kFieldBytesMax) {
      return invalid("A header or token parameter is NAME=VALUE in printable ASCII, with at most {} bytes",
                     kFieldBytesMax);
    }
  }
  return {};
}

Result<> check_headers(const CatalogSettings& settings) {
  constexpr std::array kOwn{"accept", "connection", "content-length",   "content-type",
                            "expect", "host",       "transfer-encoding"};
  for (const auto& header : settings.headers) {
    const std::string name = lower_case(header.first);
    if (std::ranges::count(kOwn, name) != 0 || (name == "authorization" && settings.auth != CatalogAuth::none)) {
      return invalid("Firn sets the header {} itself", name);
    }
  }
  return check_fields(settings.headers);
}

}  // namespace

RemoteCatalog CatalogEntry::summary() const {
  return {name, stored.id, stored.settings.url, stored.settings.warehouse, stored.added_ms, stored.settings.auth};
}

Result<> check_settings(std::string_view name, const CatalogSettings& settings) {
  if (!is_valid_name(name)) {
    return invalid(
        "A catalog's name has up to {} lower-case letters, digits, dots, hyphens and underscores, and starts "
        "with a letter or digit",
        kNameBytesMax);
  }
  TRY(outbound::parse_url(settings.url));
  for (const std::string* text : {&settings.warehouse, &settings.client_id, &settings.secret, &settings.scope}) {
    if (text->size() > kTextBytesMax) return invalid("A setting exceeds {} bytes", kTextBytesMax);
  }
  if (settings.ca_pem.size() > kPemBytesMax) return invalid("The CA certificates exceed {} bytes", kPemBytesMax);
  if (settings.timeout_seconds > kTimeoutSecondsMax) return invalid("The timeout exceeds {} s", kTimeoutSecondsMax);
  TRY(outbound::parse_proxy(settings.proxy));
  TRY(check_headers(settings));
  TRY(check_fields(settings.token_parameters));
  return check_auth(settings);
}

Result<CatalogEntry> decode_catalog(const metadata::Entry& entry) {
  TRY_LET(StoredCatalog stored, kCatalogRegistry.decode<StoredCatalog>(entry));
  if (!check_settings(entry.key, stored.settings)) return kCatalogRegistry.unreadable(entry.key);
  return CatalogEntry{entry.key, entry.revision, std::move(stored)};
}

Task<CatalogEntry> read_catalog(metadata::Client& client, std::string name) {
  CO_TRY_LET(const metadata::Entry entry, co_await kCatalogRegistry.read(client, std::move(name)));
  co_return decode_catalog(entry);
}

}  // namespace firn::iceberg::remote
