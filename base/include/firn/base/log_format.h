#pragma once

namespace firn::log {

/// Writes each line as a JSON object with the fields time, level and message. Call it before any other thread logs.
void use_json();

}  // namespace firn::log
