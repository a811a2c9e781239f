#include "session.h"

#include <fmt/format.h>

#include <chrono>
#include <utility>

#include "firn/base/log.h"
#include "firn/base/refusal_log.h"
#include "firn/base/transfer_window.h"
#include "firn/metadata/tiers.h"
#include "firn/tiers/error_counters.h"

namespace firn::tiers {
namespace {

/// The restores of each metadata group take up to 16, and clients need the rest.
constexpr std::size_t kReadConnections = kTransfersInFlightMax;
/// For the uploads' window and the deletions'.
constexpr std::size_t kWriteConnections = 2 * kTransfersInFlightMax;
constexpr std::size_t kWaitingMax = 1024;
/// A store may need a while to make 512 MiB durable, and no client waits for a write.
constexpr std::uint32_t kWriteTimeoutFactor = 6;

outbound::Target target_of(const TierSettings& settings, bool writes, outbound::Meter* meter) {
  const std::chrono::milliseconds stall =
      std::chrono::seconds(settings.timeout_seconds * (writes ? kWriteTimeoutFactor : 1));
  return {.origin = outbound::parse_url(settings.url).value().origin,
          .ca_pem = settings.ca_pem,
          .connections_max = writes ? kWriteConnections : kReadConnections,
          .waiting_max = kWaitingMax,
          .stall_timeout = stall,
          .timeout = stall + std::chrono::minutes(5),
          .meter = meter,
          .obeys_retry_after = writes};
}

outbound::S3Bucket bucket_of(const TierSettings& settings) {
  return {settings.bucket, settings.region, settings.access_key, settings.secret_key, settings.options};
}

Counter& error_counter(const std::string& tier, const std::string& kind) {
  return metrics().counter(
      "firn_tier_errors_total",
      "Operations on a tier that failed after their retries. corrupt: a missing or damaged object.",
      {{"kind", kind}, {"tier", tier}});
}

}  // namespace

void register_error_counters(const std::string& tier) {
  for (const char* kind : {"unavailable", "corrupt"}) error_counter(tier, kind);
}

Session::Session(const boost::asio::any_io_executor& executor, Tier tier)
    : tier_(std::move(tier)),
      sent_bytes_(
          metrics().counter("firn_tier_sent_bytes_total", "Body bytes sent to a tier.", {{"tier", tier_.name}})),
      received_bytes_(metrics().counter("firn_tier_received_bytes_total", "Body bytes received from a tier.",
                                        {{"tier", tier_.name}})),
      unavailable_(error_counter(tier_.name, "unavailable")),
      corrupt_(error_counter(tier_.name, "corrupt")),
      reads_(executor, target_of(tier_.record.settings, false, this), bucket_of(tier_.record.settings)),
      writes_(executor, target_of(tier_.record.settings, true, this), bucket_of(tier_.record.settings)) {}

void Session::close() {
  reads_.close();
  writes_.close();
}

std::string Session::root() const {
  return fmt::format("{}{}/{}/", tier_.record.settings.prefix, to_string(tier_.record.cluster), tier_.name);
}

std::string Session::group_prefix(metadata::GroupId group) const {
  return fmt::format("{}{:02x}/", root(), group.value);
}

std::string Session::key_of(const Uuid& object) const {
  return group_prefix(metadata::group_of_tier_object(object)) + to_string(object);
}

Error Session::report(const Error& failure, std::string_view key) const {
  // Separate, so that many damaged objects cannot hide an outage.
  static RefusalLog outages, damage;
  if (failure.code == Errc::cancelled) return error(Errc::cancelled, failure.detail);
  const auto now = std::chrono::steady_clock::now();
  if (failure.code == Errc::corrupt || failure.code == Errc::no_such_key || failure.code == Errc::invalid_range) {
    const std::string text = fmt::format("tier {}: object {} is {}: {}", tier_.name, key,
                                         failure.code == Errc::no_such_key ? "missing" : "damaged", failure.detail);
    corrupt_.add();
    if (damage.due(std::string(key), now)) log::error("{}", text);
    return error(Errc::corrupt, text);
  }
  const std::string text = fmt::format("tier {} is unavailable: {}", tier_.name, failure.detail);
  unavailable_.add();
  if (outages.due(tier_.name + std::string(to_string(failure.code)), now)) log::warn("{}", text);
  return error(Errc::tier_unavailable, text);
}

void Session::count_request(std::string_view method) {
  metrics()
      .counter("firn_tier_requests_total", "Requests sent to a tier, including retries.",
               {{"method", std::string(method)}, {"tier", tier_.name}})
      .add();
}

}  // namespace firn::tiers
