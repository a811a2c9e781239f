#include "message.h"

#include <boost/json/object.hpp>
#include <boost/json/serialize.hpp>

#include "firn/base/time_formats.h"

namespace firn::events {

namespace json = boost::json;

Task<std::optional<Message>> make_message(metadata::Client& metadata, BucketId bucket, const metadata::Change& change,
                                          const Configuration& configuration, std::string_view region) {
  std::optional<Message> message;
  if (change.replayed) co_return message;  // The site that made the change reports it.
  const auto type = type_of(change);
  const Rule* const rule = type ? find_rule(configuration.rules, *type, change.key) : nullptr;
  if (rule == nullptr) co_return message;
  std::optional<metadata::Object> version;
  if (rule->is_minio()) {
    CO_TRY_LET(version, co_await find_changed_version(metadata, bucket, change));
  }
  message = event_message({change, *type, version ? &version->attributes : nullptr}, *rule, configuration, region);
  co_return message;
}

std::string test_message(UnixMs now_ms) {
  return json::serialize(json::object{{"Service", "Amazon S3"}, {"Event", "s3:TestEvent"}, {"Time", rfc3339(now_ms)}});
}

}  // namespace firn::events
