#pragma once

#include <functional>

// Intel cores run SSE code slowly while the upper halves of the vector registers are in use.
namespace firn {

/// Whether this processor reports the use of those halves.
bool reports_upper_vector_halves();

/// Whether they are clear after `call`, which may run several times.
bool leaves_upper_vector_halves_clear(const std::function<void()>& call);

}  // namespace firn
