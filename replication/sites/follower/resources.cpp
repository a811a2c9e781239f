#include "follower/resources.h"

#include <boost/asio/as_tuple.hpp>
#include <boost/asio/use_awaitable.hpp>

namespace firn::replication::follower {
namespace {

namespace asio = boost::asio;

/// For each of the index's two generations: about 15,000 versions.
constexpr std::size_t kContentBytesMax = 4 << 20;
constexpr std::size_t kContentOverheadBytes = 160;

}  // namespace

asio::awaitable<void> Signal::wait() { co_await timer_.async_wait(asio::as_tuple(asio::use_awaitable)); }

const VersionName* ContentIndex::find(const std::string& content) const {
  if (const auto found = recent_.find(content); found != recent_.end()) return &found->second;
  const auto found = older_.find(content);
  return found == older_.end() ? nullptr : &found->second;
}

void ContentIndex::put(std::string content, VersionName version) {
  if (recent_bytes_ > kContentBytesMax) {
    older_ = std::exchange(recent_, {});
    recent_bytes_ = 0;
  }
  recent_bytes_ += content.size() + version.key.size() + kContentOverheadBytes;
  recent_.insert_or_assign(std::move(content), std::move(version));
}

Resources::Resources(const Services& parts)
    : services(parts),
      changes(metrics().counter("firn_site_replicated_changes_total",
                                "Changes and scanned versions that this node committed to replicas.")),
      received_bytes(metrics().counter("firn_site_replicated_bytes_total",
                                       "Object bytes that this node received from other sites.")),
      shared_bytes(metrics().counter("firn_site_shared_bytes_total",
                                     "Object bytes that needed no transfer, because the replica already had them.")),
      finished_transfers(metrics().counter("firn_site_transfers_total",
                                           "Finished transfers of an object, or of one piece of a large object.")),
      failures(metrics().counter("firn_site_replication_failures_total", "Failed attempts to advance a replica.")) {}

}  // namespace firn::replication::follower
