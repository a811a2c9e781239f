#include "rest/idempotency.h"

#include <charconv>

#include "firn/base/digest.h"
#include "offload.h"
#include "rest/errors.h"

// A stored outcome is "1 <request digest> " followed by "+<detail>" for a success or "-<Errc> <message>" for a final
// error. The 1 is the format's version.
namespace firn::iceberg::rest {
namespace {

constexpr std::size_t kKeyBytesMax = 128;
constexpr std::size_t kMessageBytesMax = 4096;

std::string outcome_prefix(const gateway::ServiceRequest& request) {
  Hasher hasher(HashAlgorithm::sha256);
  const std::string* purge = request.parameter("purgeRequested");
  hasher.update(as_bytes(fmt::format("{}\n{}\n{}\n{}\n", request.identity.access_key, request.method, request.raw_path,
                                     purge ? encode_name(*purge) : "")));
  hasher.update(as_bytes(request.body));
  return fmt::format("1 {} ", to_hex(hasher.finish()));
}

/// Cuts between UTF-8 sequences.
std::string_view shortened(std::string_view message) {
  if (message.size() <= kMessageBytesMax) return message;
  std::size_t size = kMessageBytesMax;
  while (size > 0 && (static_cast<unsigned char>(message[size]) & 0xc0) == 0x80) --size;
  return message.substr(0, size);
}

Task<Response> repeat(Call& call, std::string_view prefix, std::string_view outcome, Replay replay) {
  if (!outcome.starts_with(prefix)) {
    co_return client_error(Errc::unprocessable, "The Idempotency-Key was used for a different request");
  }
  outcome.remove_prefix(prefix.size());
  if (outcome.starts_with('+')) co_return co_await replay(call, outcome.substr(1));
  const std::size_t space = outcome.find(' ');
  std::uint16_t code = 0;
  if (outcome.starts_with('-') && space != std::string_view::npos) {
    std::from_chars(outcome.data() + 1, outcome.data() + space, code);
  }
  if (!is_final(static_cast<Errc>(code))) co_return error(Errc::corrupt, "an idempotency record is malformed");
  co_return client_error(static_cast<Errc>(code), std::string(outcome.substr(space + 1)));
}

}  // namespace

Task<Response> run_once(Call& call, const std::string& key, Handler handler, Replay replay) {
  if (key.empty() || key.size() > kKeyBytesMax) co_return invalid("Invalid Idempotency-Key");
  const auto digest = [&call]() -> Result<std::string> { return outcome_prefix(call.request); };
  CO_TRY_LET(const std::string prefix, co_await offload<std::string>(call.runtime, call.request.body.size(), digest));
  const metadata::GetOutcome query{call.caller.warehouse.id, key};
  CO_TRY_LET(const std::optional<std::string> earlier, co_await call.client.read(query));
  if (earlier) co_return co_await repeat(call, prefix, *earlier, replay);

  call.caller.idempotency = {key, prefix + '+'};
  Result<Response> response = co_await handler(call);
  if (response || !is_final(response.error().code)) co_return response;

  // The cause may be that a duplicate of this request has just succeeded. If not, storing the error keeps a running
  // duplicate from succeeding after the client has received a failure.
  const Error& failure = response.error();
  metadata::CommitTables record{.bucket = call.caller.warehouse.id};
  record.idempotency = {key,
                        fmt::format("{}-{} {}", prefix, static_cast<int>(failure.code), shortened(failure.message))};
  CO_TRY_LET(const metadata::CatalogChange stored, co_await call.client.execute(std::move(record)));
  if (stored.replayed) co_return co_await repeat(call, prefix, *stored.replayed, replay);
  co_return response;
}

}  // namespace firn::iceberg::rest
