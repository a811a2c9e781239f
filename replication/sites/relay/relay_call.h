#pragma once

#include <cstddef>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "firn/base/metrics.h"
#include "firn/gateway/site_relay.h"
#include "firn/replication/site_set.h"
#include "transport/links.h"

/// The call `relay`: docs/internals/formats/site-protocol.md.
namespace firn::replication {

/// The metrics of one bucket.
struct RelayCounters {
  Counter &requests, &sent_bytes, &received_bytes;
};

/// Sends one client's request to a writer.
class RelayCall final : public gateway::SiteRelay::Writer {
 public:
  struct Parts {
    Membership membership;
    Member writer;
    Links::Lease link;
    std::string server_url;
    std::vector<std::string> blocked_keys;
    RelayCounters counters;
  };
  explicit RelayCall(Parts parts) : parts_(std::move(parts)) {}

  Task<gateway::RelayedResponse> send(gateway::RelayedRequest request, gateway::SiteRelay::Upload upload) override;
  Task<std::size_t> read(MutableBytes into) override;

 private:
  /// `may_have_run`: the writer may have received the whole request.
  Error unreachable(std::string_view reason, bool may_have_run) const;

  Parts parts_;
  bool is_read_ = false;
  std::unique_ptr<outbound::Download> download_;  ///< After `parts_`, whose link it uses.
};

/// The receiving side. Nothing unless a member of the set has signed the request.
std::optional<gateway::SiteRelay::Accepted> open_relayed_request(
    const Membership& membership, const std::function<std::string_view(std::string_view)>& header);

}  // namespace firn::replication
