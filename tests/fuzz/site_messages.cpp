// Any message from another site: rejected, or decoded to a value that encodes stably and can be compared.
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "feed/bodies.h"
#include "firn/base/assert.h"
#include "firn/gateway/site_relay.h"
#include "firn/replication/call_codec.h"
#include "firn/replication/feed.h"
#include "firn/replication/summary.h"
#include "transport/envelope.h"
#include "verify/comparison.h"

namespace {

using namespace firn::replication;

template <class Message>
void round_trip(std::string_view bytes) {
  Message message{}, again{};
  if (!decode_call(bytes, message)) return;
  const std::string encoded = encode_call(message);
  FIRN_ASSERT(firn::metadata::wire::decode(encoded, again) && encode_call(again) == encoded);
}

template <class... Calls>
void round_trip_calls(std::string_view bytes) {
  ((round_trip<Calls>(bytes), round_trip<typename Calls::Response>(bytes)), ...);
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const std::string_view bytes(reinterpret_cast<const char*>(data), size);
  (void)parse_head<RequestHead>(bytes);
  (void)parse_head<ResponseHead>(bytes);
  round_trip<CallFailure>(bytes);
  round_trip<firn::gateway::RelayedRequest>(bytes);
  round_trip<firn::gateway::RelayedResponse>(bytes);
  round_trip<ReadBytes>(bytes);
  round_trip<BodyToken>(bytes);
  round_trip_calls<BeginSync, ReadLog, ReadSettings, ReadVersions, ReadBodies, ReadDelta, ReadSummary, HashRanges>(
      bytes);

  ComparedPages pages;
  if (!decode_call(bytes, pages)) return 0;
  // The caller rejects a truncated page without rows.
  for (VerifiedPage* page : {&pages.writer, &pages.replica}) {
    page->truncated = page->truncated && !page->settings.empty() && !page->versions.empty();
  }
  compare_settings(pages);
  compare_versions(pages);
  return 0;
}
