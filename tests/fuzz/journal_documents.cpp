// The documents of a bucket's metadata configuration. An accepted value is in its range.
#include <cstddef>
#include <cstdint>
#include <string_view>

#include "firn/base/assert.h"
#include "s3/system_tables/journal_document.h"
#include "s3/xml_reader.h"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace firn::gateway;
  const std::string_view text(reinterpret_cast<const char*>(data), size);
  if (const auto configuration = parse_metadata_configuration(text)) {
    FIRN_ASSERT(configuration->retention_days == 0 || configuration->retention_days >= 7);
    FIRN_ASSERT(XmlDocument::parse(render_metadata_configuration({.configuration = *configuration})).has_value());
  }
  if (const auto days = parse_journal_update(text)) FIRN_ASSERT(*days == 0 || *days >= 7);
  return 0;
}
