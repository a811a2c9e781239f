// Any frame header and payload from the table worker: rejected, or decoded to a value that encodes stably.
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "firn/base/assert.h"
#include "firn/iceberg/row_map.h"
#include "firn/iceberg/worker_protocol.h"

namespace {

using namespace firn::iceberg;

template <class Message>
void round_trip(std::string_view payload) {
  const auto message = protocol::decode<Message>(payload);
  if (!message) return;
  const std::string encoded = protocol::encode(*message);
  FIRN_ASSERT(protocol::encode(*protocol::decode<Message>(encoded)) == encoded);
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const std::string_view bytes(reinterpret_cast<const char*>(data), size);
  if (const auto header = protocol::decode_header(bytes.substr(0, protocol::kHeaderBytes))) {
    FIRN_ASSERT(header->payload_bytes <= protocol::payload_bytes_max(header->kind));
  }
  round_trip<protocol::ReadRequest>(bytes);
  round_trip<Rewritten>(bytes);
  round_trip<Carried>(bytes);
  round_trip<References>(bytes);
  round_trip<Quantiles>(bytes);
  round_trip<Sorted>(bytes);
  round_trip<Merged>(bytes);
  round_trip<Matched>(bytes);
  round_trip<Written>(bytes);

  const std::vector<TaskInput> inputs{{.file = {.record_count = 100}}, {.file = {.record_count = INT64_MAX}}};
  FIRN_ASSERT(mapped_rows(RowMap{std::string(bytes)}, inputs).value_or(0) >= 0);
  return 0;
}
