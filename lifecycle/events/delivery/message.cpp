#include "message.h"

#include <algorithm>
#include <boost/json/object.hpp>
#include <boost/json/serialize.hpp>

#include "firn/base/time_formats.h"
#include "firn/events/record.h"
#include "firn/outbound/url.h"

namespace firn::events {

namespace json = boost::json;

std::optional<Message> make_message(const metadata::Change& change, const Configuration& configuration,
                                    std::string_view region) {
  if (change.replayed) return std::nullopt;  // The site that made the change reports it.
  const auto type = type_of(change);
  const Rule* const rule = type ? find_rule(configuration.rules, *type, change.key) : nullptr;
  if (rule == nullptr) return std::nullopt;
  std::string key = outbound::percent_encode(change.key, "/ ");
  std::ranges::replace(key, ' ', '+');
  const json::object record =
      event_record(change, *type, {configuration.bucket, configuration.owner, region, rule->id, key});
  return Message{configuration.bucket + '/' + change.key, "{\"Records\":[" + json::serialize(record) + "]}"};
}

std::string test_message(UnixMs now_ms) {
  return json::serialize(json::object{{"Service", "Amazon S3"}, {"Event", "s3:TestEvent"}, {"Time", rfc3339(now_ms)}});
}

}  // namespace firn::events
