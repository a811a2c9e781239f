#include "follower/buffered_calls.h"

#include <functional>
#include <span>
#include <utility>

#include "feed/bodies.h"
#include "feed/delta.h"
#include "firn/base/log.h"
#include "firn/base/try.h"
#include "firn/objects/text_body.h"
#include "firn/replication/peers.h"
#include "follower/resync.h"

namespace firn::replication::follower {
namespace {

/// The framing of a response, and the growth of bytes that do not compress, with a wide margin.
constexpr std::uint64_t response_bytes_max(std::uint64_t body_bytes) { return body_bytes + body_bytes / 64 + 4096; }

/// It uses a stream's connection, so transfers never take the connections of pages.
template <class Request>
Task<typename Request::Response> read_response(const Pipeline& pipeline, const Request& request,
                                               std::uint64_t body_bytes) {
  Peers& peers = pipeline.resources.services.peers;
  CO_TRY_LET(const auto stream, co_await peers.open(pipeline.plan.source, Request::kCall, encode_call(request)));
  if (stream->length_bytes() > response_bytes_max(body_bytes)) co_return error(Errc::bad_digest, "it is too long");
  std::string bytes(stream->length_bytes(), '\0');
  for (MutableBytes rest = std::as_writable_bytes(std::span(bytes)); !rest.empty();) {
    if (pipeline.aborted()) co_return Errc::cancelled;
    CO_TRY_LET(const std::size_t count, co_await stream->read(rest));
    rest = rest.subspan(count);
  }
  typename Request::Response response;
  if (!decode_call(bytes, response)) co_return error(Errc::bad_digest, "it is malformed");
  co_return response;
}

/// Succeeds if streams may work where `call` has failed.
Result<> fall_back(const Pipeline& pipeline, std::string_view call, Error failure) {
  if (failure.code == Errc::site_unreachable || failure.code == Errc::cancelled) return failure;
  log::debug("bucket {}: the call {} failed, so its bodies are streamed: {}", pipeline.bucket_ref().name, call,
             describe(failure));
  return {};
}

Task<> stage_item(const Pipeline& pipeline, const BatchedBody& body, BatchItem& item) {
  if (!body.bytes || body.bytes->size() != item.step->wanted->size_bytes) co_return Unit{};
  pipeline.resources.received_bytes.add(body.bytes->size());
  objects::TextBody source(*body.bytes);
  CO_TRY_LET(item.staged, co_await pipeline.resources.services.store.stage(pipeline.bucket(), source));
  co_return Unit{};
}

Task<std::string> read_and_decode(const Pipeline& pipeline, const Wanted& wanted) {
  const Services& services = pipeline.resources.services;
  const std::string base = co_await read_delta_base(services, pipeline.bucket(), wanted.delta_base, wanted.size_bytes);
  ReadDelta request{.bucket = pipeline.bucket_ref(), .body = {wanted.fed.token, wanted.size_bytes}};
  if (!base.empty()) request.base = wanted.delta_base;
  CO_TRY_LET(const BodyDelta delta, co_await read_response(pipeline, request, wanted.size_bytes));
  const std::function<Result<std::string>()> work = [&] { return decode_delta(delta, base, wanted.size_bytes); };
  co_return co_await run_blocking(services.runtime, work);
}

}  // namespace

Task<> receive_batch(const Pipeline& pipeline, Batch& batch) {
  ReadBodies request{.bucket = pipeline.bucket_ref()};
  std::uint64_t total_bytes = 0;
  for (const BatchItem& item : batch) {
    request.bodies.push_back({item.step->wanted->fed.token, item.step->wanted->size_bytes});
    total_bytes += item.step->wanted->size_bytes;
  }
  Result<BodyBatch> response = co_await read_response(pipeline, request, total_bytes);
  if (response && response->bodies.size() != batch.size()) response = error(Errc::bad_digest, "it is incomplete");
  if (!response) co_return fall_back(pipeline, ReadBodies::kCall, response.error());
  const auto cost = [](std::size_t) { return 1; };
  const auto stage = [&](std::size_t i) { return stage_item(pipeline, response->bodies[i], batch[i]); };
  co_return co_await run_in_window(pipeline.resources.writes, batch.size(), cost, stage);
}

Task<std::optional<std::string>> receive_delta(const Pipeline& pipeline, const Wanted& wanted) {
  Result<std::string> body = co_await read_and_decode(pipeline, wanted);
  if (!body) {
    CO_TRY(fall_back(pipeline, ReadDelta::kCall, body.error()));
    co_return std::optional<std::string>();
  }
  pipeline.resources.received_bytes.add(body->size());
  co_return std::optional(*std::move(body));
}

}  // namespace firn::replication::follower
