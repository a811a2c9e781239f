#include "firn/iceberg/trash_layout.h"

#include <fmt/format.h>

#include "firn/base/digest.h"
#include "firn/base/numbers.h"
#include "firn/base/time_formats.h"
#include "firn/base/try.h"
#include "firn/objects/names.h"
#include "firn/objects/store.h"
#include "firn/objects/text_body.h"

namespace firn::iceberg::cleanup {
namespace {

constexpr std::size_t kStampBytes = 20;
constexpr std::size_t kSecondsBytes = 15;  // "20260212T093000"

}  // namespace

std::string trash_prefix(std::string_view uuid) { return fmt::format("{}{}/", kTrashRoot, uuid); }

std::string format_stamp(UnixMs time) {
  return fmt::format("{}.{:03}Z", amz_date(time).substr(0, kSecondsBytes), time % 1000);
}

std::optional<UnixMs> parse_stamp(std::string_view name) {
  if (name.size() < kStampBytes) return std::nullopt;
  const auto second = parse_amz_date(std::string(name.substr(0, kSecondsBytes)) + 'Z');
  if (!second) return std::nullopt;
  const UnixMs time = *second + parse_number<int>(name.substr(kSecondsBytes + 1, 3)).value_or(0);
  // The round trip rejects everything that is not a valid time in this form.
  if (time < 0 || format_stamp(time) != name.substr(0, kStampBytes)) return std::nullopt;
  return time;
}

std::string long_key_name(std::string_view key) { return to_hex(sha256(as_bytes(key))); }

TrashKey trash_key(std::string_view uuid, UnixMs time, std::string_view key) {
  const std::string folder = trash_prefix(uuid) + format_stamp(time);
  if (folder.size() + 1 + key.size() <= objects::kKeyBytesMax) return {fmt::format("{}/{}", folder, key)};
  return {fmt::format("{}{}{}", folder, kLongKeysSuffix, long_key_name(key)), true};
}

Task<> rename_into_trash(objects::Store& store, BucketId bucket, metadata::DeleteObject file, TrashKey target) {
  if (target.needs_key_file) {
    objects::PutRequest request{.bucket = bucket, .key = target.key + std::string(kKeyFileSuffix)};
    request.cause = file.cause;
    objects::TextBody body(file.key);
    CO_TRY(co_await store.put(std::move(request), body));
  }
  metadata::RenameObject rename{.bucket = bucket, .source_key = file.key, .key = target.key};
  rename.source_conditions.if_match = std::move(file.conditions.if_match);
  rename.conditions.if_none_match = "*";
  rename.cause = std::move(file.cause);
  CO_TRY(co_await store.rename(std::move(rename)));
  co_return Unit{};
}

}  // namespace firn::iceberg::cleanup
