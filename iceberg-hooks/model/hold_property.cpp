#include "firn/iceberg/hold_property.h"

#include "document.h"
#include "firn/base/time_formats.h"
#include "firn/config/quantities.h"

namespace firn::iceberg {

Result<> resolve_hold_property(json::object& table, const json::object& update, UnixMs now) {
  const auto value = optional_text(child(update, "updates"), kHoldProperty);
  if (!value || parse_rfc3339(*value)) return {};
  const auto seconds = config::parse_duration(*value);
  if (!seconds || *seconds > kHoldMaxMs / 1000 || value->back() < 'A') {
    return invalid("{} must be a duration of at most 30d, such as 2h, or a time such as 2026-01-31T09:00:00Z",
                   kHoldProperty);
  }
  map_in(table, "properties")[kHoldProperty] = rfc3339(now + 1000 * static_cast<UnixMs>(*seconds));
  return {};
}

}  // namespace firn::iceberg
