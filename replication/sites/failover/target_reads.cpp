#include "failover/target_reads.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <string>

#include "control/site_view.h"
#include "firn/metadata/replay.h"
#include "firn/replication/peers.h"
#include "verify/pages.h"

namespace firn::replication {
namespace {

constexpr std::chrono::seconds kTargetReadsMax{3};
/// The target reads them one after the other, perhaps from a tier.
constexpr std::size_t kProbesPerCall = 16;
constexpr CallOptions kProbeCall{.timeout = std::chrono::seconds(8)};

struct TargetReads {
  const Services& services;
  const Caller self;
  const Member& target;
  const std::chrono::steady_clock::time_point deadline;

  bool has_time() const { return std::chrono::steady_clock::now() < deadline; }

  Task<> probe(HashRanges request) const {
    const std::string& bucket = request.bucket.name;
    const auto theirs = co_await services.peers.call(target, request, kProbeCall);
    if (theirs.code() == Errc::no_such_bucket) co_return Unit{};
    if (!theirs) {
      co_return client_error(theirs.error().code, fmt::format("Cannot check the bucket {} at the site {}: {}", bucket,
                                                              target.name, problem_text(theirs.error())));
    }
    for (std::size_t i = 0; i < std::min(theirs->hashes.size(), request.ranges.size()); ++i) {
      if (theirs->hashes[i].state != RangeHash::State::unreadable) continue;
      const HashRanges same{.bucket = request.bucket, .ranges = {request.ranges[i]}};
      // A version that is lost here too is no reason to stay.
      const auto own = co_await serve(services, self, same);
      if (own && own->hashes.at(0).state != RangeHash::State::hashed) continue;
      co_return client_error(Errc::site_conflict,
                             fmt::format("The site {0} cannot take over the bucket {1}, because it cannot read {2}. "
                                         "Run at {0}: `firn site resync --bucket {1}`.",
                                         target.name, bucket, request.ranges[i].key));
    }
    co_return Unit{};
  }

  Task<> check(const metadata::Binding& binding) const {
    metadata::ScanVersions query{.bucket = binding.bucket};
    HashRanges request{.bucket = {.name = binding.name, .uuid = binding.uuid}};
    for (bool more = true; more && has_time();) {
      CO_TRY_LET(const auto page, co_await services.metadata.read(query));
      more = page.truncated && !page.rows.empty();
      if (more) query.after = metadata::point_after(page.rows.back());
      for (const auto& [key, record, latest] : page.rows) {
        if (record.size_bytes == 0) continue;
        request.ranges.push_back({key, record.version, record.modified_ms, record.etag, record.stored_bytes() - 1, 1});
        if (request.ranges.size() < kProbesPerCall) continue;
        CO_TRY(co_await probe(request));
        request.ranges.clear();
        if (!has_time()) break;
      }
    }
    if (!request.ranges.empty()) CO_TRY(co_await probe(request));
    co_return Unit{};
  }
};

}  // namespace

Task<> check_target_reads(const Services& services, const Membership& membership, const Member& target,
                          const BoundBuckets& written) {
  const TargetReads reads{services,
                          {.membership = membership, .peer = membership.own()},
                          target,
                          std::chrono::steady_clock::now() + kTargetReadsMax};
  for (const metadata::BoundBucket& bound : written) {
    const Result<> checked = co_await reads.check(bound.binding);
    if (!checked && checked.code() != Errc::no_such_bucket) co_return checked;
  }
  co_return Unit{};
}

}  // namespace firn::replication
