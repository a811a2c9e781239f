#pragma once

#include "archive/inner_requests.h"
#include "s3/request.h"

namespace firn::gateway {

/// Whether a request to the console's /api/ is `GET /BUCKET?archive`.
bool asks_for_archive(const Request& request);

/// Streams the objects that `select_objects` finds as one ZIP file. The response states its length, so a client notices
/// if an object that cannot be read, or that has changed, ends it early.
///
/// A browser does not show why a download failed. With `archive=check`, the response has no body, and reports the
/// failure that the download would have, as far as HeadObject finds it within some seconds.
Task<Reply> download_archive(OuterRequest outer);

}  // namespace firn::gateway
