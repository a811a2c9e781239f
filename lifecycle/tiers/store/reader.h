#pragma once

#include <functional>
#include <memory>
#include <string>

#include "damage_log.h"
#include "firn/tiers/remote_tiers.h"
#include "session.h"

namespace firn::tiers {

/// Reads a range of a version by one request for each slice. `connect` is called before the first.
std::unique_ptr<objects::ObjectReader> make_reader(std::function<Task<std::shared_ptr<Session>>()> connect,
                                                   const metadata::Tiered& location, ByteRange range,
                                                   DamageLog& damage);

/// Reads the footer and the contents list. Its errors are those of RangeStream.
Task<TierContents> fetch_contents(outbound::S3Client& client, const std::string& key, const Uuid& object);

}  // namespace firn::tiers
