#include "firn/metadata/versions.h"

#include "firn/base/numbers.h"
#include "firn/metadata/entry_value.h"

namespace firn::metadata {
namespace {

constexpr std::string_view kNullVersion = "null";
constexpr std::string_view kHexDigits = "0123456789abcdef";
constexpr std::size_t kNumberDigits = 16;
constexpr std::string_view kMarkerDetail = "delete marker ";

void append_hex(std::string& out, std::uint64_t number) {
  for (int shift = 60; shift >= 0; shift -= 4) out.push_back(kHexDigits[number >> shift & 0xF]);
}

std::uint64_t parse_hex(std::string_view digits) { return parse_leading_number<std::uint64_t, 16>(digits).value_or(0); }

}  // namespace

std::string to_string(const VersionId& version) {
  if (version.is_null()) return std::string(kNullVersion);
  std::string text;
  text.reserve(2 * kNumberDigits);
  append_hex(text, version.sequence);
  append_hex(text, version.nonce);
  return text;
}

std::optional<VersionId> parse_version_id(std::string_view text) {
  if (text == kNullVersion) return VersionId{};
  if (text.size() != 2 * kNumberDigits || text.find_first_not_of(kHexDigits) != std::string_view::npos) {
    return std::nullopt;
  }
  const VersionId version{parse_hex(text.substr(0, kNumberDigits)), parse_hex(text.substr(kNumberDigits))};
  return version.is_null() ? std::nullopt : std::optional(version);
}

Error delete_marker_error(const VersionId& marker) {
  return error(Errc::no_such_key, std::string(kMarkerDetail) + to_string(marker));
}

std::optional<VersionId> delete_marker_of(const Error& failure) {
  if (failure.code != Errc::no_such_key || !failure.detail.starts_with(kMarkerDetail)) return std::nullopt;
  return parse_version_id(std::string_view(failure.detail).substr(kMarkerDetail.size()));
}

Task<Versioning> read_versioning(Client& client, BucketId bucket) {
  GetEntry query{.scope = bucket, .kind = std::string(kVersioningKind)};
  CO_TRY_LET(const std::optional<Entry> entry, co_await client.read(std::move(query)));
  if (!entry) co_return Versioning{};
  co_return decode_value<Versioning>(entry->value);
}

ExpectedVersion expect_unchanged(const KeyedVersion& found) {
  return {.key = found.key,
          .version = found.object.version,
          .order = found.object.order,
          .changed = found.object.changed,
          .latest = found.latest,
          .noncurrent_since_ms = found.object.noncurrent_since_ms};
}

}  // namespace firn::metadata
