#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>

#include "firn/base/trace.h"
#include "firn/tracing/exporter.h"

namespace firn::tracing {

/// An ExportTraceServiceRequest in OTLP's JSON encoding. Bytes outside printable ASCII are percent-encoded.
std::string encode_spans(const Resource& resource, std::span<const trace::Record> spans);

/// `partialSuccess.rejectedSpans` of an ExportTraceServiceResponse. Zero for any other text.
std::uint64_t rejected_spans(std::string_view response);

}  // namespace firn::tracing
