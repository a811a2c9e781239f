#pragma once

#include <boost/asio/any_io_executor.hpp>
#include <string_view>

#include "core.h"
#include "firn/base/trace.h"

namespace firn::volume {

/// The span of one call to a drive.
inline trace::Span shard_span(const trace::Context& parent, std::string_view name, DriveIndex drive) {
  trace::Span span(parent, name, trace::Kind::client);
  span.set("firn.drive", drive.value + 1);
  return span;
}

/// The executor for that call. A drive on another node continues the span.
inline boost::asio::any_io_executor executor_for(Core& core, const trace::Span& span) {
  if (!span) return core.executor();
  return trace::with_context(core.executor(), span.context());
}

}  // namespace firn::volume
