#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "firn/events/record.h"

namespace firn::events {

/// The change as an event in AWS's or MinIO's JSON, if a rule selects it.
Task<std::optional<Message>> make_message(metadata::Client& metadata, BucketId bucket, const metadata::Change& change,
                                          const Configuration& configuration, std::string_view region);

/// AWS's s3:TestEvent.
std::string test_message(UnixMs now_ms);

}  // namespace firn::events
