#pragma once

#include <cstddef>
#include <string>
#include <string_view>

#include "firn/base/metrics.h"
#include "firn/metadata/groups.h"
#include "firn/outbound/s3_client.h"
#include "firn/tiers/tier_settings.h"

namespace firn::tiers {

/// The connections of one io thread to one tier, the tier's keys, and its metrics.
///
/// Threads: that io thread. Calls under way share it, because the tier's settings may be replaced meanwhile.
class Session final : private outbound::Meter {
 public:
  /// The settings are normalized.
  Session(const boost::asio::any_io_executor& executor, Tier tier);

  const Tier& tier() const { return tier_; }
  outbound::S3Client& reads() { return reads_; }
  /// For uploads, listings and deletions. Readers cannot take these connections.
  outbound::S3Client& writes() { return writes_; }
  void close();

  /// All keys of this installation and tier start with it.
  std::string root() const;
  std::string group_prefix(metadata::GroupId group) const;
  std::string key_of(const Uuid& object) const;

  /// Logs and counts a failed request. Returns Errc::corrupt, tier_unavailable or cancelled, without a message for
  /// S3 clients, who must not learn the store's address.
  Error report(const Error& failure, std::string_view key) const;

  std::size_t readers = 0;

 private:
  void count_request(std::string_view method) override;
  void count_sent(std::size_t bytes) override { sent_bytes_.add(bytes); }
  void count_received(std::size_t bytes) override { received_bytes_.add(bytes); }

  const Tier tier_;
  Counter &sent_bytes_, &received_bytes_, &unavailable_, &corrupt_;
  outbound::S3Client reads_, writes_;
};

}  // namespace firn::tiers
