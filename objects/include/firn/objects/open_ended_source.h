#pragma once

#include "firn/objects/body.h"

namespace firn::objects {

/// A body whose exact length is known only at its end, such as the file of a form. `length_bytes` is an upper bound,
/// and `read` may return 0 before it. Store::put pads the extent, so the source must keep the difference small.
class OpenEndedSource : public BodySource {};

}  // namespace firn::objects
