#include "firn/gateway/table_targets.h"

#include "firn/base/try.h"
#include "firn/gateway/table_files.h"

namespace firn::gateway {

std::vector<std::string> prefixes_within(const metadata::TableName& parent, bool of_tables) {
  if (!parent.name.empty()) return {};
  if (parent.levels.empty()) return {of_tables ? "table/" : "namespace/"};
  const std::string name = resource_name(parent), tables = "table" + name.substr(name.find('/'));
  if (!of_tables) return {name + '.'};
  return {tables + '/', tables + '.'};
}

Task<> check_target(Access& access, std::string_view action, std::string bucket, metadata::TableName target) {
  const std::string name = resource_name(target);
  const Resource resource{.bucket = bucket, .name = name};
  co_return co_await access.check(action, resource);
}

Task<> check_whole_target(Access& access, std::string_view action, std::string bucket, metadata::TableName target) {
  CO_TRY(co_await check_target(access, action, bucket, target));
  for (const std::string& prefix : prefixes_within(target, true)) {
    const Resource tables{.bucket = bucket, .name = prefix, .all_below = true};
    CO_TRY(co_await access.check(action, tables));
  }
  co_return Unit{};
}

}  // namespace firn::gateway
