#pragma once

#include "typed/table.h"

namespace firn::metadata {

RequestTable pack_requests();

}  // namespace firn::metadata
