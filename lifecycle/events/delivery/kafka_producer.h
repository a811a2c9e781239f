#pragma once

#include <librdkafka/rdkafka.h>

#include <cstdint>
#include <map>
#include <mutex>
#include <optional>
#include <span>
#include <string>

#include "firn/base/steady_condition.h"
#include "firn/events/target.h"
#include "producer.h"

namespace firn::events {

/// A librdkafka producer for one topic.
///
/// Durability: a message is confirmed when all in-sync replicas have it.
class KafkaProducer final : public Producer {
 public:
  explicit KafkaProducer(Target target);
  ~KafkaProducer() override;

  Result<> produce(std::span<Message> messages) override;
  /// Succeeds once every partition of the topic has a leader.
  Result<> probe() override;
  void abort() override;

 private:
  static void on_event(rd_kafka_t* handle, rd_kafka_event_t* event, void* opaque);
  Result<> open();
  Error failure(rd_kafka_resp_err_t code);

  const Target target_;
  std::mutex opening_;  // Guards the next two members until they are set.
  rd_kafka_t* handle_ = nullptr;
  rd_kafka_topic_t* topic_ = nullptr;

  std::mutex mutex_;  // Guards the rest. Never held while librdkafka is called.
  SteadyCondition reported_;
  /// The delivery reports that `produce` waits for, by the number that each message carries.
  std::map<std::uintptr_t, std::optional<rd_kafka_resp_err_t>> reports_;
  std::uintptr_t next_number_ = 1;
  std::string connection_error_;
  bool aborted_ = false;
};

}  // namespace firn::events
