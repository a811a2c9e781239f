#pragma once

#include <memory>
#include <string>
#include <string_view>

#include "firn/metadata/model.h"
#include "firn/objects/body.h"
#include "s3/request.h"

namespace firn::gateway {

/// Identifies the bytes of a version at every site. The id alone would not do: unversioned objects share one.
std::string version_mark(std::string_view key, const metadata::Object& object);

/// `reader` must be prepared.
std::unique_ptr<ReplyBody> body_of(std::unique_ptr<objects::ObjectReader> reader);

}  // namespace firn::gateway
