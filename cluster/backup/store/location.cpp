#include <algorithm>
#include <utility>

#include "firn/base/refusal.h"
#include "firn/outbound/url.h"
#include "store/stores.h"

namespace firn::backup {
namespace {

constexpr std::string_view kS3Scheme = "s3://";
constexpr std::size_t kPrefixBytesMax = 800;

bool is_plain_word(std::string_view text) {
  return !text.empty() && std::ranges::all_of(text, [](unsigned char letter) {
    return std::isalnum(letter) != 0 || letter == '-' || letter == '_' || letter == '.';
  });
}

/// HTTP servers and proxies may rewrite a path with an empty or a dot segment.
bool is_valid_prefix(const std::string& prefix) {
  const std::string path = "/" + prefix;
  const auto has = [&path](std::string_view part) { return path.find(part) != std::string::npos; };
  return prefix.size() <= kPrefixBytesMax && !has("//") && !has("/./") && !has("/../") &&
         std::ranges::none_of(prefix, [](unsigned char letter) { return letter < ' '; });
}

}  // namespace

std::string Location::text() const {
  return is_s3() ? std::string(kS3Scheme) + bucket + "/" + prefix : (directory / "").string();
}

bool is_s3_url(std::string_view text) { return text.starts_with(kS3Scheme); }

Result<Location> parse_location(std::string_view text, S3Access access) {
  if (text.starts_with('/')) return Location{.directory = std::filesystem::path(text).lexically_normal()};
  if (!is_s3_url(text)) return refusal("a backup location is an absolute path or s3://BUCKET/PREFIX");
  text.remove_prefix(kS3Scheme.size());
  Location location{.bucket = std::string(text.substr(0, text.find('/'))), .access = std::move(access)};
  location.prefix = text.substr(std::min(text.size(), location.bucket.size() + 1));
  if (!location.prefix.empty() && !location.prefix.ends_with('/')) location.prefix += '/';
  if (!is_plain_word(location.bucket) || location.bucket.starts_with('.') || !is_valid_prefix(location.prefix)) {
    return refusal("invalid bucket or prefix in s3://BUCKET/PREFIX");
  }
  S3Access& given = location.access;
  const auto url = outbound::parse_url(given.url);
  if (!url || url->path != "/") {
    return refusal("the URL of the backup store must be http://HOST[:PORT] or https://HOST[:PORT]");
  }
  given.url = url->origin.text();
  if (given.region.empty()) given.region = "us-east-1";
  if (!is_plain_word(given.region)) return refusal("invalid region of the backup store");
  const bool is_printable = std::ranges::all_of(given.access_key, [](unsigned char letter) { return letter > ' '; });
  if (!is_printable || (given.options.role_arn.empty() && (given.access_key.empty() || given.secret_key.empty()))) {
    return refusal("the backup store needs an access key without spaces, and a secret key");
  }
  const Result<> checked = outbound::check_s3_access(url->origin, given.access_key, given.secret_key, given.options);
  if (!checked) return refusal(checked.error().message);
  return location;
}

std::unique_ptr<Store> open_store(Runtime& runtime, const Location& location, std::function<bool()> stopping) {
  return (location.is_s3() ? open_bucket : open_directory)(runtime, location, std::move(stopping));
}

}  // namespace firn::backup
