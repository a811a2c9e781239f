// Any bytes as a metadata file, a create request or a commit. Whatever is accepted must read back.
#include <cstddef>
#include <cstdint>
#include <string_view>

#include "firn/base/assert.h"
#include "firn/iceberg/json_shape.h"
#include "firn/iceberg/table_metadata.h"
#include "firn/iceberg/view_metadata.h"

namespace firn::iceberg {
namespace {

const Creation kCreation{"11111111-2222-3333-4444-555555555555", "s3://b/t", 1'000};
constexpr std::string_view kCreateRequest = R"({
  "schema":{"fields":[{"id":1,"name":"a","required":true,"type":"long"}]},
  "view-version":{"timestamp-ms":1,"default-namespace":[],"representations":[]}})";

template <class Metadata>
void read_back(const Result<Metadata>& made) {
  if (made) FIRN_ASSERT(Metadata::parse(made->serialize()).has_value());
}

template <class Metadata>
void read_back(const Result<std::optional<Metadata>>& changed) {
  if (changed && *changed) FIRN_ASSERT(Metadata::parse((*changed)->serialize()).has_value());
}

void commit(const json::array& list) {
  static const TableMetadata kTable = *TableMetadata::create(*parse_json_object(kCreateRequest), kCreation);
  static const ViewMetadata kView = *ViewMetadata::create(*parse_json_object(kCreateRequest), kCreation);
  (void)TableMetadata::check(&kTable, list);
  (void)kView.check(list);
  read_back(TableMetadata::create_from_updates(list, kCreation));
  read_back(kTable.apply(list, "own.json", kCreation.now, true));
  read_back(kView.apply(list, kCreation.now));
}

}  // namespace
}  // namespace firn::iceberg

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace firn::iceberg;
  const std::string_view bytes(reinterpret_cast<const char*>(data), size);
  read_back(TableMetadata::parse(bytes));
  read_back(ViewMetadata::parse(bytes));
  const auto request = parse_json_object(bytes);
  if (!request) return 0;
  read_back(TableMetadata::create(*request, kCreation));
  read_back(ViewMetadata::create(*request, kCreation));
  for (const auto& member : *request) {
    if (member.value().is_array()) commit(member.value().get_array());
  }
  return 0;
}
