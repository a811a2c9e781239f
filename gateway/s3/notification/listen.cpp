// ListenBucketNotification: one line of JSON for each event, until the client leaves.
#include <algorithm>
#include <atomic>
#include <boost/json/serialize.hpp>
#include <chrono>
#include <memory>
#include <string>
#include <utility>

#include "firn/base/sleep.h"
#include "firn/base/try.h"
#include "firn/events/record.h"
#include "firn/objects/store.h"
#include "s3/authorization.h"
#include "s3/error_elements.h"
#include "s3/notification/bucket_watch.h"
#include "s3/notification/handlers.h"
#include "s3/open_ended.h"
#include "s3/request_access.h"

namespace firn::gateway {
namespace {

using SteadyClock = std::chrono::steady_clock;

constexpr std::chrono::milliseconds kPollInterval{200};
/// Keeps proxies from closing an idle response, and finds clients that have left.
constexpr std::chrono::seconds kPingInterval{5};
constexpr std::string_view kPing = "{\"Records\":null}\n";
constexpr int kWatchesMax = 256;
constexpr std::size_t kPatternsMax = 40;

std::atomic<int> open_watches;

/// `mc watch` always asks for some events that a watch never gets, such as reads. They are ignored.
Result<events::Rule> rule_of(const Query& query) {
  events::Rule rule;
  for (const Query::Parameter& each : query.parameters()) {
    const bool is_change = events::is_supported_event(each.value) && !events::is_read_event(each.value);
    if (each.name == "events" && is_change && rule.events.size() < kPatternsMax) {
      rule.events.push_back(each.value);
    }
  }
  if (rule.events.empty()) {
    return invalid_argument("A watch gets none of these events. It reports changes of objects, but not reads.",
                            "events", *query.find("events"));
  }
  return rule;
}

class EventStream final : public OpenEndedBody {
 public:
  EventStream(Request& request, BucketId bucket, events::Rule rule)
      : request_(request), bucket_(bucket), rule_(std::move(rule)), watch_(request.store->metadata(), bucket) {
    ++open_watches;
  }
  ~EventStream() override { --open_watches; }
  EventStream(const EventStream&) = delete;
  EventStream& operator=(const EventStream&) = delete;

  Task<> start() {
    if (!request_.identity.anonymous()) {
      CO_TRY_LET(signer_, co_await find_signer(request_));
      if (!signer_) co_return Errc::access_denied;
    }
    co_return co_await watch_.start();
  }

  Task<ByteView> next() override {
    lines_.clear();
    if (idle_) co_await async_sleep(kPollInterval);
    CO_TRY_LET(const auto changes, co_await watch_.poll());
    idle_ = changes.empty();
    const bool shows_writer = !idle_ && may_see_writers();
    for (const metadata::Change& change : changes) CO_TRY(co_await append(change, shows_writer));
    if (lines_.empty() && SteadyClock::now() - sent_at_ < kPingInterval) co_return ByteView();
    // After the read, so that no change reaches a client whose rights ended before it.
    const Resource watched{.bucket = request_.bucket};
    CO_TRY(co_await authorize_again(request_, signer_, request_.operation->action, watched));
    CO_TRY_LET(const BucketId bucket, bucket_id(request_));
    if (bucket != bucket_) co_return Errc::no_such_bucket;
    sent_at_ = SteadyClock::now();
    co_return as_bytes(lines_.empty() ? kPing : std::string_view(lines_));
  }

 private:
  bool passes_filters(std::string_view key) const {
    const std::string* const prefix = request_.query.find("prefix");
    const std::string* const suffix = request_.query.find("suffix");
    return (prefix == nullptr || key.starts_with(*prefix)) && (suffix == nullptr || key.ends_with(*suffix));
  }

  /// AWS's wildcard s3:List* matches this action by accident. It must not show the keys and addresses of writers.
  bool may_see_writers() const {
    const Resource bucket{.bucket = request_.bucket};
    const RequestAccess& access = *request_.access;
    return !request_.identity.anonymous() &&
           (access.check_policies("s3:PutBucketNotification", bucket) || !access.check_policies("s3:List", bucket));
  }

  /// An external authoriser is not consulted per event, so with one the metadata is always omitted.
  bool may_read(std::string_view key, const metadata::Object& object) const {
    const Resource resource{.bucket = request_.bucket, .name = key, .object = &object};
    return request_.access->security().external == nullptr &&
           object.attributes.encryption.mode != metadata::EncryptionMode::sse_c &&
           request_.access->check_policies("s3:GetObject", resource);
  }

  Task<> append(const metadata::Change& change, bool shows_writer) {
    const auto type = events::type_of(change);
    if (!type || !passes_filters(change.key) || events::find_rule({&rule_, 1}, *type, change.key) == nullptr)
      co_return Unit{};
    // MinIO's clients expect a key that is not encoded, and MinIO's form of the name and the source.
    auto record =
        events::event_record(change, *type, {.bucket = request_.bucket, .region = request_.region, .key = change.key});
    events::use_minio_form(record, change, events::name_under(rule_, *type));
    CO_TRY_LET(const auto version, co_await events::find_changed_version(request_.store->metadata(), bucket_, change));
    if (version && may_read(change.key, *version)) events::add_minio_metadata(record, version->attributes);
    if (!shows_writer) {
      record["source"].emplace_object()["host"] = "";
      record["userIdentity"].emplace_object()["principalId"] = "";
      record["requestParameters"].emplace_object()["sourceIPAddress"] = "";
    }
    lines_.append("{\"Records\":[").append(boost::json::serialize(record)).append("]}\n");
    co_return Unit{};
  }

  Request& request_;
  const BucketId bucket_;
  const events::Rule rule_;
  CredentialPtr signer_;
  BucketWatch watch_;
  std::string lines_;
  SteadyClock::time_point sent_at_ = SteadyClock::now();
  bool idle_ = true;
};

}  // namespace

Task<Reply> listen_to_notifications(Request& request) {
  CO_TRY_LET(const BucketId bucket, bucket_id(request));
  CO_TRY_LET(events::Rule rule, rule_of(request.query));
  auto stream = std::make_unique<EventStream>(request, bucket, std::move(rule));
  if (open_watches > kWatchesMax) co_return client_error(Errc::slow_down, "Too many clients watch for events.");
  CO_TRY(co_await stream->start());
  Reply reply;
  reply.add("Content-Type", "text/event-stream");
  reply.add("Cache-Control", "no-cache");
  reply.add("X-Accel-Buffering", "no");
  reply.stream = std::move(stream);
  co_return reply;
}

}  // namespace firn::gateway
