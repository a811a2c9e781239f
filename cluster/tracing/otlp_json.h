#pragma once

#include <span>
#include <string>

#include "firn/base/trace.h"
#include "firn/tracing/exporter.h"

namespace firn::tracing {

/// An ExportTraceServiceRequest in OTLP's JSON encoding. Bytes outside printable ASCII are percent-encoded.
std::string encode_spans(const Resource& resource, std::span<const trace::Record> spans);

}  // namespace firn::tracing
