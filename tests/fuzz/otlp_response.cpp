// Any bytes as a collector's response, and as the count in one.
#include <cstddef>
#include <cstdint>
#include <string>

#include "otlp_json.h"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const std::string text(reinterpret_cast<const char*>(data), size);
  firn::tracing::rejected_spans(text);
  firn::tracing::rejected_spans(R"({"partialSuccess":{"rejectedSpans":)" + text + "}}");
  return 0;
}
