// Holds that a job or an administrator takes.
#include <algorithm>

#include "firn/base/log.h"
#include "firn/iceberg/hold_property.h"
#include "firn/iceberg/hold_record.h"
#include "firn/iceberg/json_shape.h"
#include "firn/iceberg/table_commands.h"
#include "firn/metadata/sites.h"
#include "records.h"
#include "tables.h"

namespace firn::iceberg {

Task<json::object> TableCommands::hold(std::string table, std::string name, std::string duration) {
  constexpr std::size_t kRequestsMax = 100, kNameBytesMax = 100;
  CO_TRY_LET(const std::uint64_t seconds, parse_seconds("for", duration));
  if (seconds > kHoldMaxMs / 1000) co_return invalid("A hold lasts at most 30d.");
  if (name.size() > kNameBytesMax || std::ranges::any_of(name, [](char byte) { return byte < ' '; })) {
    co_return invalid("The name of a hold has at most {} printable ASCII characters.", kNameBytesMax);
  }
  CO_TRY_LET(const FoundTable found, co_await find_table(context_, table));
  if (found.row && seconds > 0) {  // Holds are not replicated, and jobs run at the writing site.
    CO_TRY_LET(const metadata::Bucket bucket, co_await context_.metadata.find_bucket(warehouse_of(*found.row)));
    CO_TRY(co_await metadata::check_writable(context_.metadata, bucket));
  }
  const UnixMs now = context_.now(), until = now + 1000 * static_cast<UnixMs>(seconds);
  bool existed = false;
  const auto edit = [&](HoldRecord& record) -> Result<> {
    std::erase_if(record.requests, [now](const RequestedHold& each) { return each.until_ms <= now; });
    existed = std::erase_if(record.requests, [&](const RequestedHold& each) { return each.name == name; }) > 0;
    if (seconds > 0) record.requests.push_back({name, until});
    if (record.requests.size() > kRequestsMax) return invalid("A table has at most {} requested holds.", kRequestsMax);
    return {};
  };
  CO_TRY(co_await edit_hold_record(context_.metadata, found.key.scope(), found.key.text(), edit));
  CO_TRY(co_await queue_tables(context_.metadata, found.key.scope(), std::vector(1, found.key.text())));
  log::info("table {}: hold \"{}\" ends in {} s", found.name, name, seconds);
  co_return json::object{
      {"table", found.name}, {"name", name}, {"held", seconds > 0}, {"existed", existed}, {"until_unix_ms", until}};
}

}  // namespace firn::iceberg
