#include "firn/events/target.h"
#include "firn/metadata/sealed_entries.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <utility>

#include "firn/metadata/entry_value.h"

namespace firn::events {

std::string_view type_name(Target::Type type) { return row_of(kTargetTypes, type).name; }

Result<Target::Type> parse_type(std::string_view name) {
  std::string message = "the type of a target must be one of:";
  for (const TargetType& row : kTargetTypes) {
    if (row.name == name) return row.type;
    message.append(" ").append(row.name);
  }
  return client_error(Errc::invalid_argument, std::move(message));
}

bool is_target_name(std::string_view name) {
  constexpr std::size_t kNameBytesMax = 48;
  constexpr std::string_view kLetters = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-";
  return !name.empty() && name.size() <= kNameBytesMax && name.find_first_not_of(kLetters) == std::string_view::npos;
}

std::optional<Arn> parse_arn(std::string_view text) {
  std::array<std::string_view, 5> parts;
  for (std::string_view& part : parts) {
    const std::size_t colon = text.find(':');
    if (colon == std::string_view::npos) return std::nullopt;
    part = text.substr(0, colon);
    text.remove_prefix(colon + 1);
  }
  const auto& [scheme, partition, service, region, name] = parts;
  if (scheme != "arn" || (partition != "firn" && partition != "minio") || !is_target_name(name)) return std::nullopt;
  if (service != "sqs" && service != "sns" && service != "lambda") return std::nullopt;
  return Arn{std::string(region), std::string(name), std::string(text)};
}

std::string format_arn(std::string_view name, Target::Type type) {
  return fmt::format("arn:firn:sqs::{}:{}", name, type_name(type));
}

Task<std::optional<Target>> read_target(metadata::Client& metadata, std::string name) {
  const metadata::GetEntry query{metadata::kClusterScope, std::string(kTargetKind), std::move(name)};
  CO_TRY_LET(const auto entry, co_await metadata::read_sealed(metadata, query));
  std::optional<Target> target;
  if (!entry) co_return target;
  CO_TRY_LET(target, metadata::decode_value<Target>(entry->value));
  co_return target;
}

}  // namespace firn::events
