#pragma once

#include <string>

#include "firn/metadata/model.h"
#include "s3/request.h"

namespace firn::gateway {

/// The sender of a write, for the change log and events.
inline metadata::Cause cause_of(const Request& request, metadata::Cause::Kind kind = metadata::Cause::Kind::request) {
  return {.kind = kind,
          .principal = request.identity.access_key,
          .source_address = std::string(request.source_address),
          .request_id = request.request_id};
}

}  // namespace firn::gateway
