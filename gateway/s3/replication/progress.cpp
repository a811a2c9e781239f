#include <algorithm>
#include <boost/json/serialize.hpp>
#include <boost/json/value.hpp>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "firn/base/try.h"
#include "firn/objects/store.h"
#include "firn/push/configuration.h"
#include "firn/push/stream.h"
#include "s3/authorization.h"
#include "s3/replication/handlers.h"

// The progress of a bucket's replication in MinIO's formats. Figures that Firn does not keep are left out.

namespace firn::gateway {
namespace {

namespace json = boost::json;

struct Progress {
  std::string target;
  std::string arn;  ///< As a rule names the target.
  metadata::ConsumerStatus status;
  push::StreamState state;
};

/// Has one element for each target with an enabled rule. With the parameter "arn", only for that target.
Task<std::vector<Progress>> read_progress(const Request& request, BucketId bucket) {
  metadata::Client& client = request.store->metadata();
  CO_TRY_LET(const auto stored, co_await push::read_configuration(client, bucket));
  if (stored.configuration.rules.empty()) {
    co_return client_error(Errc::invalid_request, "The bucket has no replication configuration.");
  }
  CO_TRY_LET(const auto streams, co_await metadata::list_consumers(client, bucket, push::kConsumerPrefix));
  const std::string* const wanted = request.query.find("arn");
  std::vector<Progress> all;
  for (const metadata::ConsumerStatus& status : streams) {
    const std::string target = push::target_of(status.consumer);
    const auto rule = std::ranges::find_if(stored.configuration.rules, [&](const push::Rule& each) {
      return each.target == target && (wanted == nullptr || each.arn == *wanted);
    });
    if (rule == stored.configuration.rules.end()) continue;
    CO_TRY_LET(push::StreamState state, push::state_of(status.consumer));
    all.push_back({target, rule->arn, status, std::move(state)});
  }
  if (wanted != nullptr && all.empty()) {
    co_return client_error(Errc::invalid_request, "No enabled rule of the bucket has that ARN as its destination.");
  }
  co_return all;
}

Reply json_reply(const json::object& content) {
  Reply reply;
  reply.add("Content-Type", "application/json");
  reply.content = json::serialize(content);
  return reply;
}

json::object failed_json(std::uint64_t count) {
  json::object failed;
  failed["totals"].emplace_object()["count"] = count;
  return failed;
}

json::object metrics_json(const std::vector<Progress>& all) {
  json::object by_arn;
  std::uint64_t queued = 0, failed = 0;
  for (const Progress& each : all) {
    const std::uint64_t lag = lag_changes(each.status);
    queued += lag;
    failed += each.state.failed;
    by_arn[each.arn] = json::object{{"pendingReplicationCount", lag},
                                    {"failedReplicationCount", each.state.failed},
                                    {"failed", failed_json(each.state.failed)}};
  }
  json::object current{{"Stats", std::move(by_arn)}, {"failed", failed_json(failed)}};
  current["queued"].emplace_object()["curr"].emplace_object()["count"] = queued;
  json::object metrics;
  metrics["currStats"] = std::move(current);
  return metrics;
}

json::object resync_json(const std::vector<Progress>& all) {
  json::array targets;
  for (const Progress& each : all) {
    if (!each.state.everything) continue;
    const metadata::Consumer& consumer = each.status.consumer;
    // A consumer that fell out of the log, or was restarted for that reason, is about to scan again.
    const bool restarted = consumer.lost || (consumer.scanning && each.state.cursor != consumer.cursor);
    std::string_view status = each.state.failed > 0 ? "Failed" : "Completed";
    if (restarted || each.state.pass != push::ScanPass::none) status = "Ongoing";
    const std::uint64_t failed = std::min<std::uint64_t>(each.state.failed, consumer.scanned_versions);
    targets.push_back(json::object{{"arn", each.arn},
                                   {"resyncStatus", status},
                                   {"replicationCount", consumer.scanned_versions - failed},
                                   {"failedReplicationCount", each.state.failed}});
  }
  json::object result;
  result["target"] = std::move(targets);
  return result;
}

}  // namespace

Task<Reply> get_replication_metrics(Request& request) {
  CO_TRY_LET(const BucketId bucket, bucket_id(request));
  CO_TRY_LET(const auto all, co_await read_progress(request, bucket));
  co_return json_reply(metrics_json(all));
}

Task<Reply> start_replication_resync(Request& request) {
  CO_TRY_LET(const BucketId bucket, bucket_id(request));
  if (request.query.has("older-than")) {
    co_return client_error(Errc::not_implemented,
                           "A resync covers objects of every age. Omit --older-than, or use "
                           "'firn replication-target resync'.");
  }
  CO_TRY_LET(const auto all, co_await read_progress(request, bucket));
  if (all.empty()) co_return client_error(Errc::invalid_request, "The bucket has no enabled replication rule.");
  json::object started;
  json::array& targets = started["target"].emplace_array();
  for (const Progress& each : all) {
    CO_TRY(co_await push::refresh_stream(request.store->metadata(), bucket, each.target, true));
    targets.emplace_back(json::object()).get_object()["arn"] = each.arn;
  }
  co_return json_reply(started);
}

Task<Reply> get_replication_resync(Request& request) {
  CO_TRY_LET(const BucketId bucket, bucket_id(request));
  CO_TRY_LET(const auto all, co_await read_progress(request, bucket));
  co_return json_reply(resync_json(all));
}

}  // namespace firn::gateway
