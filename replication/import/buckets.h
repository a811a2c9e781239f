#pragma once

#include "firn/import/session.h"

namespace firn::importing {

/// One run: checks all buckets at both ends, and only then copies and compares them one after another.
Task<> import_buckets(Session& session);

}  // namespace firn::importing
