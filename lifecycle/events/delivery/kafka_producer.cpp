#include "kafka_producer.h"

#include <fmt/format.h>
#include <netdb.h>
#include <sys/socket.h>

#include <algorithm>
#include <array>
#include <boost/algorithm/string/case_conv.hpp>
#include <cerrno>
#include <chrono>
#include <locale>
#include <memory>
#include <tuple>
#include <utility>
#include <vector>

#include "firn/base/log.h"
#include "firn/base/try.h"
#include "firn/outbound/address_rule.h"
#include "firn/tls/ca_bundle.h"

namespace firn::events {
namespace {

using SteadyClock = std::chrono::steady_clock;
using Settings = std::vector<std::pair<const char*, std::string>>;

/// librdkafka reports a message after message.timeout.ms. This limit applies if it does not.
constexpr std::chrono::seconds kReportTimeout{30};
constexpr std::chrono::seconds kTopicTimeout{10};
constexpr std::chrono::milliseconds kTopicPause{200};
constexpr int kMetadataTimeoutMs = 5000;
/// Before 2.6.1, librdkafka repeats its nonce in SCRAM, which Kafka 4 rejects like a wrong password.
constexpr int kScramFixedVersion = 0x02060100;

Settings settings_of(const Target& target) {
  // The producer is not idempotent: librdkafka 2.0 has fatal errors in that mode after a timeout. Order does not depend
  // on it, because two messages with the same key are never under way at once.
  Settings settings{{"bootstrap.servers", target.brokers},
                    {"client.id", "firn"},
                    {"acks", "all"},
                    {"partitioner", "murmur2_random"},  // As the Java client.
                    {"linger.ms", "1"},
                    {"message.timeout.ms", "10000"},
                    {"request.timeout.ms", "10000"},
                    {"reconnect.backoff.max.ms", "2000"},
                    {"receive.message.max.bytes", "16777216"},
                    {"socket.keepalive.enable", "true"},
                    {"socket.nagle.disable", "true"}};
  const std::string transport = target.tls ? "ssl" : "plaintext";
  settings.emplace_back("security.protocol", target.sasl.empty() ? transport : "sasl_" + transport);
  if (target.tls) settings.emplace_back("ssl.endpoint.identification.algorithm", "https");
  if (!target.ca_pem.empty()) {
    settings.emplace_back("ssl.ca.pem", target.ca_pem);
  } else if (const char* const bundle = target.tls ? system_ca_bundle() : nullptr) {
    settings.emplace_back("ssl.ca.location", bundle);
  }
  if (!target.sasl.empty()) {
    settings.emplace_back("sasl.mechanism", boost::to_upper_copy(target.sasl, std::locale::classic()));
    settings.emplace_back("sasl.username", target.user);
    settings.emplace_back("sasl.password", target.secret);
  }
  return settings;
}

/// Applies the address rule to every connection, also to brokers that the cluster advertises.
int connect_if_allowed(int socket, const sockaddr* address, int length, const char*, void*) {
  std::array<char, NI_MAXHOST> text{};
  if (getnameinfo(address, length, text.data(), text.size(), nullptr, 0, NI_NUMERICHOST) != 0 ||
      !outbound::is_allowed_address(text.data())) {
    return EACCES;
  }
  return ::connect(socket, address, length) == 0 || errno == EINPROGRESS ? 0 : errno;
}

void write_log(const rd_kafka_t*, int, const char* facility, const char* text) {
  log::debug("kafka {}: {}", facility, text);
}

rd_kafka_resp_err_t topic_error(const rd_kafka_metadata_t& found) {
  if (found.topic_cnt != 1) return RD_KAFKA_RESP_ERR_UNKNOWN_TOPIC_OR_PART;
  const rd_kafka_metadata_topic& topic = *found.topics;
  if (topic.err != RD_KAFKA_RESP_ERR_NO_ERROR) return topic.err;
  const bool led = std::ranges::all_of(std::span(topic.partitions, topic.partition_cnt),
                                       [](const auto& partition) { return partition.leader >= 0; });
  return led ? RD_KAFKA_RESP_ERR_NO_ERROR : RD_KAFKA_RESP_ERR_LEADER_NOT_AVAILABLE;
}

}  // namespace

KafkaProducer::KafkaProducer(Target target) : target_(std::move(target)) {}

KafkaProducer::~KafkaProducer() {
  if (topic_ != nullptr) rd_kafka_topic_destroy(topic_);
  if (handle_ != nullptr) rd_kafka_destroy(handle_);
}

Result<> KafkaProducer::open() {
  const std::lock_guard lock(opening_);
  if (handle_ == nullptr) {
    std::unique_ptr<rd_kafka_conf_t, decltype(&rd_kafka_conf_destroy)> conf(rd_kafka_conf_new(), rd_kafka_conf_destroy);
    std::array<char, 512> reason{};
    for (const auto& [name, value] : settings_of(target_)) {
      if (rd_kafka_conf_set(conf.get(), name, value.c_str(), reason.data(), reason.size()) != RD_KAFKA_CONF_OK) {
        return error(Errc::io_error, fmt::format("librdkafka rejected the setting {}", name));
      }
    }
    rd_kafka_conf_set_opaque(conf.get(), this);
    rd_kafka_conf_set_log_cb(conf.get(), write_log);
    rd_kafka_conf_set_connect_cb(conf.get(), connect_if_allowed);
    rd_kafka_conf_set_events(conf.get(), RD_KAFKA_EVENT_DR | RD_KAFKA_EVENT_ERROR);
    rd_kafka_conf_set_background_event_cb(conf.get(), on_event);
    handle_ = rd_kafka_new(RD_KAFKA_PRODUCER, conf.get(), reason.data(), reason.size());
    if (handle_ == nullptr) return error(Errc::io_error, reason.data());
    std::ignore = conf.release();  // The handle owns it.
    // librdkafka's background thread then serves all events, so nothing has to poll.
    using Queue = std::unique_ptr<rd_kafka_queue_t, decltype(&rd_kafka_queue_destroy)>;
    const Queue events(rd_kafka_queue_get_main(handle_), rd_kafka_queue_destroy);
    const Queue background(rd_kafka_queue_get_background(handle_), rd_kafka_queue_destroy);
    rd_kafka_queue_forward(events.get(), background.get());
  }
  if (topic_ == nullptr) topic_ = rd_kafka_topic_new(handle_, target_.topic.c_str(), nullptr);
  if (topic_ == nullptr) return failure(rd_kafka_last_error());
  return Unit{};
}

void KafkaProducer::on_event(rd_kafka_t*, rd_kafka_event_t* event, void* opaque) {
  const std::unique_ptr<rd_kafka_event_t, decltype(&rd_kafka_event_destroy)> owned(event, rd_kafka_event_destroy);
  KafkaProducer& self = *static_cast<KafkaProducer*>(opaque);
  if (rd_kafka_event_type(event) == RD_KAFKA_EVENT_DR) {
    while (const rd_kafka_message_t* message = rd_kafka_event_message_next(event)) {
      const std::lock_guard lock(self.mutex_);
      const auto report = self.reports_.find(reinterpret_cast<std::uintptr_t>(message->_private));
      if (report != self.reports_.end()) report->second = message->err;
      if (message->err == RD_KAFKA_RESP_ERR_NO_ERROR) self.connection_error_.clear();
    }
    self.reported_.notify_all();
  } else if (rd_kafka_event_type(event) == RD_KAFKA_EVENT_ERROR &&
             rd_kafka_event_error(event) != RD_KAFKA_RESP_ERR__ALL_BROKERS_DOWN) {
    std::string text = rd_kafka_event_error_string(event);
    const std::lock_guard lock(self.mutex_);
    self.connection_error_ = std::move(text);
  }
}

Error KafkaProducer::failure(rd_kafka_resp_err_t code) {
  std::string text = fmt::format("topic {}: {}", target_.topic, rd_kafka_err2str(code));
  const bool old_scram = target_.sasl.starts_with("scram") && rd_kafka_version() < kScramFixedVersion;
  const std::lock_guard lock(mutex_);
  if (!connection_error_.empty()) text += ": " + connection_error_;
  if (old_scram && connection_error_.find("Authentication failed") != std::string::npos) {
    text += ". With Kafka 4, SCRAM needs librdkafka 2.6.1 or later, and this node has an older one";
  }
  return error(Errc::io_error, std::move(text));
}

Result<> KafkaProducer::produce(std::span<Message> messages) {
  TRY(open());
  std::unique_lock lock(mutex_);
  const std::uintptr_t first = std::exchange(next_number_, next_number_ + messages.size());
  for (std::size_t i = 0; i < messages.size(); ++i) reports_[first + i];
  lock.unlock();

  rd_kafka_resp_err_t outcome = RD_KAFKA_RESP_ERR_NO_ERROR;
  std::size_t queued = 0;
  for (; queued < messages.size(); ++queued) {
    Message& message = messages[queued];
    if (rd_kafka_produce(topic_, RD_KAFKA_PARTITION_UA, RD_KAFKA_MSG_F_COPY, message.json.data(), message.json.size(),
                         message.key.data(), message.key.size(), reinterpret_cast<void*>(first + queued)) != 0) {
      outcome = rd_kafka_last_error();
      break;
    }
  }

  const auto deadline = SteadyClock::now() + kReportTimeout;
  lock.lock();
  for (std::size_t i = 0; i < queued; ++i) {
    const auto& report = reports_.at(first + i);
    reported_.wait_before(lock, deadline, [&] { return report.has_value() || aborted_; });
    messages[i].confirmed = report == RD_KAFKA_RESP_ERR_NO_ERROR;
    if (!messages[i].confirmed) outcome = report.value_or(RD_KAFKA_RESP_ERR__TIMED_OUT);
  }
  reports_.erase(reports_.lower_bound(first), reports_.lower_bound(first + messages.size()));
  lock.unlock();
  if (outcome != RD_KAFKA_RESP_ERR_NO_ERROR) return failure(outcome);
  return Unit{};
}

Result<> KafkaProducer::probe() {
  TRY(open());
  // The first request may create the topic, if the broker allows that.
  for (const auto deadline = SteadyClock::now() + kTopicTimeout;;) {
    const rd_kafka_metadata_t* found = nullptr;
    if (const auto code = rd_kafka_metadata(handle_, 0, topic_, &found, kMetadataTimeoutMs)) return failure(code);
    const rd_kafka_resp_err_t outcome = topic_error(*found);
    rd_kafka_metadata_destroy(found);
    if (outcome == RD_KAFKA_RESP_ERR_NO_ERROR) return Unit{};
    std::unique_lock lock(mutex_);
    const bool aborted = reported_.wait_at_most(lock, kTopicPause, [this] { return aborted_; });
    lock.unlock();
    if (aborted || SteadyClock::now() >= deadline) return failure(outcome);
  }
}

void KafkaProducer::abort() {
  const std::lock_guard lock(mutex_);
  aborted_ = true;
  reported_.notify_all();
}

}  // namespace firn::events
