// Decides which site serves a client's request.
#include "firn/replication/relay.h"

#include <fmt/format.h>

#include <cstddef>
#include <map>
#include <mutex>
#include <optional>
#include <utility>
#include <vector>

#include "control/local_buckets.h"
#include "control/site_view.h"
#include "failover/selection.h"
#include "firn/base/try.h"
#include "firn/identity/replication.h"
#include "relay/relay_call.h"
#include "relay/relay_setting.h"

namespace firn::replication {
namespace {

/// A metric keeps its labels until the process ends.
constexpr std::size_t kCountedBucketsMax = 1000;

/// A bucket's name, as this site knows it.
struct Placement {
  std::optional<metadata::Bucket> bucket;
  bool is_bound = false;
  Uuid writer;              ///< By the highest known term. For an unknown or empty name, the home.
  bool is_written = false;  ///< This site is that writer, and has finished taking over.
};

Task<Placement> find_placement(metadata::Client& client, const Membership& membership, const std::string& name) {
  const Uuid& home = membership.set.home.site;
  const Placement unknown{.writer = home, .is_written = home == membership.self};
  if (name.empty()) co_return unknown;
  const auto bucket = co_await client.find_bucket(name);
  if (bucket.code() == Errc::no_such_bucket) co_return unknown;
  if (!bucket) co_return bucket.error();
  const metadata::GetBinding query{.bucket = bucket->id};
  CO_TRY_LET(const std::optional<metadata::BoundBucket> bound, co_await client.read(query));
  if (!bound) co_return Placement{.bucket = *bucket, .writer = membership.self, .is_written = true};
  co_return Placement{.bucket = *bucket,
                      .is_bound = true,
                      .writer = highest_term(bound->binding).writer.id,
                      .is_written = is_writer(*bound)};
}

/// Also at a removed site, whose clients would otherwise begin to read old data.
bool is_forwarding(const std::optional<Membership>& membership) { return membership && membership->own().forwards; }

Error writer_changes() {
  return client_error(Errc::replica_not_ready, "The bucket is moving to another site. Try again.");
}

class Relay final : public gateway::SiteRelay {
 public:
  Relay(const Services& services, std::string server_url) : services_(services), server_url_(std::move(server_url)) {
    for (std::size_t i = 0; i < services.runtime.io_threads(); ++i) {
      links_.push_back(std::make_shared<Links>(services.runtime.io(i).get_executor()));
    }
  }

  Task<bool> writes(std::string bucket) override {
    CO_TRY_LET(const std::optional<Membership> membership, co_await read_membership(services_.metadata));
    // A detached or new site is a store of its own, to which a load balancer must not send half of the writes.
    if (!membership || membership->own().removed) co_return false;
    CO_TRY_LET(const Placement placement, co_await find_placement(services_.metadata, *membership, bucket));
    if (placement.is_bound) co_return placement.is_written;
    co_return membership->set.home.site == membership->self && (bucket.empty() || placement.bucket);
  }

  Task<bool> forwards(metadata::Client& client) override {
    CO_TRY_LET(const std::optional<Membership> membership, co_await read_membership(client));
    co_return is_forwarding(membership);
  }

  Task<std::unique_ptr<Writer>> find_writer(metadata::Client& client, std::string bucket) override {
    CO_TRY_LET(std::optional<Membership> membership, co_await read_membership(client));
    if (!is_forwarding(membership)) co_return std::unique_ptr<Writer>();
    CO_TRY_LET(const Placement placement, co_await find_placement(client, *membership, bucket));
    if (placement.is_written) co_return std::unique_ptr<Writer>();
    if (placement.writer == membership->self) co_return writer_changes();
    const Member* const found = membership->set.find(placement.writer);
    if (found == nullptr)
      co_return client_error(Errc::site_unreachable, "The bucket's writer was removed from the set.");
    Member writer = *found;
    if (const Result<> route = check_route(membership->own(), writer); !route) {
      co_return client_error(Errc::site_unreachable, route.error().message);
    }
    CO_TRY_LET(auto blocked_keys, co_await services_.identities.blocked_keys());
    CO_TRY_LET(Links::Lease link, links_.at(Runtime::current())->acquire(writer, Traffic::relayed));
    co_return std::unique_ptr<Writer>(
        std::make_unique<RelayCall>(RelayCall::Parts{.membership = *std::move(membership),
                                                     .writer = std::move(writer),
                                                     .link = std::move(link),
                                                     .server_url = server_url_,
                                                     .blocked_keys = std::move(blocked_keys),
                                                     .counters = counters_of(placement.bucket ? bucket : "")}));
  }

  Task<std::optional<Accepted>> accept(std::function<std::string_view(std::string_view)> header) override {
    CO_TRY_LET(const std::optional<Membership> membership, co_await read_membership(services_.metadata));
    co_return membership ? open_relayed_request(*membership, header) : std::nullopt;
  }

  Task<> check_decides(metadata::Client& client, std::string bucket) override {
    CO_TRY_LET(const Membership membership, co_await require_membership(client));
    CO_TRY_LET(const Placement placement, co_await find_placement(client, membership, bucket));
    if (!placement.is_written) co_return writer_changes();
    if (!placement.bucket || placement.is_bound) co_return Unit{};
    // A new bucket gets its binding only with the next pass.
    const std::vector<metadata::Bucket> unbound(1, *placement.bucket);
    CO_TRY_LET(const auto pending, co_await select_pending(client, membership, unbound));
    if (!pending.empty()) co_return Unit{};
    co_return client_error(Errc::no_such_bucket,
                           fmt::format("The bucket is not replicated. Only site {} serves it.", membership.own().name));
  }

 private:
  /// Names that only a client has used, and those beyond the limit, count under the empty name.
  RelayCounters counters_of(std::string bucket) {
    const std::lock_guard lock(mutex_);
    if (counters_.size() >= kCountedBucketsMax && !counters_.contains(bucket)) bucket.clear();
    if (const auto known = counters_.find(bucket); known != counters_.end()) return known->second;
    const auto bytes = [&bucket](const char* direction) -> Counter& {
      return metrics().counter(
          "firn_site_forwarded_bytes_total",
          "Bytes of forwarded requests and their responses that crossed the link, without headers.",
          {{"bucket", bucket}, {"direction", direction}});
    };
    Counter& requests = metrics().counter("firn_site_forwarded_requests_total",
                                          "Requests that this site forwarded to their writer.", {{"bucket", bucket}});
    return counters_.emplace(bucket, RelayCounters{requests, bytes("sent"), bytes("received")}).first->second;
  }

  const Services& services_;
  const std::string server_url_;
  /// By io thread. They are apart from those of Peers, so that requests can finish while the node stops.
  std::vector<std::shared_ptr<Links>> links_;
  std::mutex mutex_;  ///< Guards `counters_`.
  std::map<std::string, RelayCounters> counters_;
};

}  // namespace

std::unique_ptr<gateway::SiteRelay> make_relay(const Services& services, std::string server_url) {
  return std::make_unique<Relay>(services, std::move(server_url));
}

}  // namespace firn::replication
