#include "firn/iceberg/caller.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

#include "firn/base/try.h"
#include "firn/iceberg/json_shape.h"
#include "firn/metadata/request_client.h"

namespace firn::iceberg {
namespace {

Result<> check_part(std::string_view part) {
  if (part.empty() || part.size() > metadata::kCatalogNameBytesMax) {
    return invalid("A name must have 1 to {} bytes", metadata::kCatalogNameBytesMax);
  }
  if (std::ranges::any_of(part, [](unsigned char byte) { return byte < ' '; })) {
    return invalid("A name cannot contain control characters");
  }
  return {};
}

}  // namespace

Task<> Caller::may(KeyUse use) const {
  if (!authorize) co_return Unit{};
  co_return co_await authorize(use);
}

metadata::Client& Caller::client_or(metadata::Client& plain) const {
  return request_client != nullptr ? *request_client : plain;
}

metadata::ReadToken Caller::token() const {
  return request_client != nullptr ? request_client->token() : metadata::ReadToken();
}

void Caller::expire_token() const {
  if (request_client != nullptr) request_client->expire();
}

std::string display_name(const metadata::NamespaceName& levels) { return fmt::to_string(fmt::join(levels, ".")); }

std::string display_name(const metadata::TableName& name) { return display_name(name.levels) + "." + name.name; }

Result<> check_name(const metadata::NamespaceName& levels) {
  if (levels.empty() || levels.size() > metadata::kNamespaceLevelsMax) {
    return invalid("A namespace must have 1 to {} levels", metadata::kNamespaceLevelsMax);
  }
  for (const std::string& level : levels) TRY(check_part(level));
  return {};
}

Result<> check_name(const metadata::TableName& name) {
  TRY(check_name(name.levels));
  return check_part(name.name);
}

}  // namespace firn::iceberg
