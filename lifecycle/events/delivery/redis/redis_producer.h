#pragma once

#include <atomic>
#include <mutex>
#include <optional>
#include <span>
#include <string>
#include <utility>

#include "broker_connection.h"
#include "firn/events/target.h"
#include "producer.h"
#include "redis/resp.h"

namespace firn::events {

/// Writes messages to one key of a Redis server, in MinIO's formats. Calls take turns on one connection.
///
/// Durability: a message is confirmed when Redis has replied to its command. Redis's settings decide whether it has
/// reached a disk by then.
class RedisProducer final : public Producer {
 public:
  explicit RedisProducer(Target target) : target_(std::move(target)) {}

  Result<> produce(std::span<Message> messages) override;
  /// Succeeds if Redis accepts the credentials, and the key is absent or has the format's type.
  Result<> probe() override { return produce({}); }
  /// A call that has the connection continues until its timeout.
  void abort() override { aborted_ = true; }

 private:
  Result<> connect();
  Result<> deliver(std::span<Message> messages);
  Result<RedisReply> call(const std::string& command);
  Result<RedisReply> read_reply(BrokerConnection::Deadline deadline);

  const Target target_;
  std::atomic<bool> aborted_ = false;

  std::mutex mutex_;  // Guards the rest, and is held during I/O.
  std::optional<BrokerConnection> connection_;
  RedisReplyParser parser_;
  /// The first failure. Later calls return it, because the connection may still carry replies to earlier commands.
  Result<> outcome_;
};

}  // namespace firn::events
