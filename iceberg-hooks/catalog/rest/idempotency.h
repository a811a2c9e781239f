#pragma once

#include <string>
#include <string_view>

#include "rest/call.h"

namespace firn::iceberg::rest {

using Handler = Task<Response> (*)(Call&);
using Replay = Task<Response> (*)(Call&, std::string_view detail);

/// Runs `handler` at most once for `key`, on whichever nodes the request and its repeats arrive. A repeat gets the
/// first request's final error, or the response of `replay`.
Task<Response> run_once(Call& call, const std::string& key, Handler handler, Replay replay);

}  // namespace firn::iceberg::rest
