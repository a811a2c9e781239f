#include "registry.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "firn/base/try.h"
#include "firn/outbound/url.h"

namespace firn::tiers {
namespace {

constexpr std::size_t kNameBytesMax = 63;
constexpr std::size_t kPrefixBytesMax = 512;
constexpr std::size_t kPemBytesMax = 128 << 10;
constexpr std::uint32_t kTimeoutSecondsDefault = 10;
constexpr std::uint32_t kTimeoutSecondsMax = 300;

Error invalid(std::string message) { return client_error(Errc::invalid_argument, std::move(message)); }

bool is_upper(char letter) { return letter >= 'A' && letter <= 'Z'; }
bool is_lower(char letter) { return letter >= 'a' && letter <= 'z'; }

/// Whether it has only ASCII letters, digits and `punctuation`.
bool is_plain(std::string_view text, std::string_view punctuation) {
  return std::ranges::all_of(text, [punctuation](char letter) {
    return is_upper(letter) || is_lower(letter) || (letter >= '0' && letter <= '9') ||
           punctuation.find(letter) != std::string_view::npos;
  });
}

bool is_class_name(std::string_view name) {
  return !name.empty() && name.size() <= kNameBytesMax && is_upper(name.front()) && is_plain(name, "_-") &&
         std::ranges::none_of(name, is_lower);
}

/// Proxies and stores rewrite or reject empty segments, "." and "..".
bool is_valid_prefix(const std::string& prefix) {
  const std::string path = "/" + prefix;
  return prefix.size() <= kPrefixBytesMax && is_plain(prefix, "/._-=") && path.find("//") == std::string::npos &&
         path.find("/./") == std::string::npos && path.find("/../") == std::string::npos;
}

Result<> check_location(const TierSettings& settings) {
  const std::string& bucket = settings.bucket;
  if (bucket.size() < 3 || bucket.size() > kNameBytesMax || !is_plain(bucket, "._-")) {
    return invalid("A bucket's name has 3 to 63 letters, digits, dots, hyphens and underscores");
  }
  if (!is_valid_prefix(settings.prefix)) {
    return invalid(
        fmt::format("A prefix has up to {} letters, digits and the characters / . _ - =. No part between "
                    "slashes may be empty, . or ..",
                    kPrefixBytesMax));
  }
  if (settings.region.size() > kNameBytesMax || !is_plain(settings.region, "._-")) {
    return invalid("A region has up to 63 letters, digits, dots, hyphens and underscores");
  }
  const std::string& storage_class = settings.storage_class;
  if (!storage_class.empty() && !is_class_name(storage_class)) return invalid("The remote storage class is malformed");
  if (storage_class == "GLACIER" || storage_class == "DEEP_ARCHIVE") {
    return invalid(storage_class + " is an archive class, and a tier must be readable at once. Use GLACIER_IR");
  }
  return {};
}

}  // namespace

Result<TierSettings> normalize(std::string_view name, TierSettings settings) {
  if (!is_class_name(name)) {
    return invalid(
        "A tier's name has up to 63 upper-case letters, digits, hyphens and underscores, and starts with a "
        "letter");
  }
  if (name == "STANDARD") return invalid("STANDARD is the storage class of the local drives. Choose another name");
  TRY_LET(const outbound::Url url, outbound::parse_url(settings.url));
  if (url.path != "/") return invalid("The URL cannot have a path. Use --bucket and --prefix");
  settings.url = url.origin.text();
  if (!settings.prefix.empty() && !settings.prefix.ends_with('/')) settings.prefix += '/';
  if (settings.region.empty()) settings.region = "us-east-1";
  if (settings.timeout_seconds == 0) settings.timeout_seconds = kTimeoutSecondsDefault;
  TRY(check_location(settings));
  TRY(outbound::check_s3_access(url.origin, settings.access_key, settings.secret_key, settings.options));
  if (settings.ca_pem.size() > kPemBytesMax) return invalid(fmt::format("The CA file exceeds {} bytes", kPemBytesMax));
  if (!settings.ca_pem.empty() && !url.origin.tls) return invalid("A CA file needs an https URL");
  if (settings.timeout_seconds > kTimeoutSecondsMax) {
    return invalid(fmt::format("The timeout exceeds {} s", kTimeoutSecondsMax));
  }
  return settings;
}

Result<Tier> decode(const metadata::Entry& entry) {
  auto record = kTierRegistry.decode<TierRecord>(entry);
  if (record && (record->checksum > UploadChecksum::crc32c || !normalize(entry.key, record->settings))) {
    record = kTierRegistry.unreadable(entry.key);
  }
  if (!record) return error(Errc::tier_unavailable, record.error().detail);
  return Tier{entry.key, *std::move(record)};
}

}  // namespace firn::tiers
