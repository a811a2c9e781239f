#include "redis/redis_producer.h"

#include <fmt/format.h>

#include <boost/json/parse.hpp>
#include <boost/json/serialize.hpp>
#include <boost/json/value.hpp>
#include <chrono>
#include <string_view>

#include "firn/base/try.h"
#include "target_checks.h"

namespace firn::events {
namespace {

/// As for a webhook. It applies to each step of connecting, and to all commands of a call together.
constexpr std::chrono::seconds kRedisTimeout{10};

BrokerConnection::Deadline redis_deadline() { return std::chrono::steady_clock::now() + kRedisTimeout; }

bool is_log(const Target& target) { return target.format == kRedisAccessFormat; }

/// The command that MinIO sends for an event. An audit record is stored as it is. Empty for a read in a hash: reads
/// are not ordered with changes, so one could bring back the field of a deleted object.
std::string command_for(const Target& target, const Message& message) {
  namespace json = boost::json;
  boost::system::error_code malformed;
  json::parse_options options;
  options.allow_invalid_utf8 = true;
  const json::value whole = json::parse(message.json, malformed, {}, options);
  const json::value* const records = whole.is_object() ? whole.get_object().if_contains("Records") : nullptr;
  std::string value = message.json;
  if (records != nullptr && is_log(target)) {
    json::array entry;
    entry.push_back(json::object{{"Event", *records}, {"EventTime", records->at(0).at("eventTime")}});
    value = json::serialize(entry);
  } else if (records != nullptr) {
    const std::string_view name = records->at(0).at("eventName").as_string();
    if (name.find("ObjectAccessed:") != std::string_view::npos) return {};
    if (name.ends_with("ObjectRemoved:Delete") || name.ends_with("LifecycleExpiration:Delete")) {
      return redis_command({"HDEL", target.key, message.key});
    }
    value = fmt::format(R"({{"Records":{}}})", json::serialize(*records));
  }
  return is_log(target) ? redis_command({"RPUSH", target.key, value})
                        : redis_command({"HSET", target.key, message.key, value});
}

Error rejection(const RedisReply& reply) {
  return error(Errc::io_error, reply.kind == RedisReply::Kind::error ? reply.text : "unexpected reply");
}

}  // namespace

Result<> RedisProducer::produce(std::span<Message> messages) {
  const std::lock_guard lock(mutex_);
  if (aborted_) return Errc::cancelled;
  if (outcome_) outcome_ = deliver(messages);
  if (outcome_) return Unit{};
  connection_.reset();
  return error(Errc::io_error, fmt::format("Redis at {}: {}", target_.address, outcome_.error().detail));
}

Result<> RedisProducer::deliver(std::span<Message> messages) {
  // Redis closes idle connections if it has a `timeout`. That is no failure of the target.
  if (!connection_ || !connection_->is_idle()) TRY(connect());
  std::string commands;
  for (Message& message : messages) {
    const std::string command = command_for(target_, message);
    message.confirmed = command.empty();
    commands += command;
  }
  if (aborted_) return Errc::cancelled;
  const auto deadline = redis_deadline();
  TRY(connection_->write(commands, deadline));
  Result<> outcome;
  for (Message& message : messages) {
    if (message.confirmed) continue;
    TRY_LET(const RedisReply reply, read_reply(deadline));
    message.confirmed = reply.kind == RedisReply::Kind::integer;
    if (!message.confirmed && outcome) outcome = rejection(reply);
  }
  return outcome;
}

Result<> RedisProducer::connect() {
  TRY_LET(outbound::Origin server, parse_broker(target_.address, ""));
  server.tls = target_.tls;
  TRY_LET(connection_, BrokerConnection::open(server, target_.ca_pem, kRedisTimeout));
  parser_ = {};
  if (!target_.secret.empty()) {
    TRY_LET(RedisReply reply, call(target_.user.empty() ? redis_command({"AUTH", target_.secret})
                                                        : redis_command({"AUTH", target_.user, target_.secret})));
    // Redis quotes the arguments of a command that it does not know.
    reply.text = reply.text.substr(0, reply.text.find_first_of("'`"));
    if (reply.kind != RedisReply::Kind::status) return rejection(reply);
  }
  TRY_LET(const RedisReply type, call(redis_command({"TYPE", target_.key})));
  if (type.kind != RedisReply::Kind::status) return rejection(type);
  const std::string_view needed = is_log(target_) ? "list" : "hash";
  if (type.text == "none" || type.text == needed) return Unit{};
  return error(Errc::io_error,
               fmt::format("the key is a {}, and the format {} needs a {}", type.text, target_.format, needed));
}

Result<RedisReply> RedisProducer::call(const std::string& command) {
  const auto deadline = redis_deadline();
  TRY(connection_->write(command, deadline));
  return read_reply(deadline);
}

Result<RedisReply> RedisProducer::read_reply(BrokerConnection::Deadline deadline) {
  for (;;) {
    TRY_LET(std::optional<RedisReply> reply, parser_.next());
    if (reply) return *std::move(reply);
    TRY_LET(const std::string bytes, connection_->read(deadline));
    TRY(parser_.feed(bytes));
  }
}

}  // namespace firn::events
