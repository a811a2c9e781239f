#include "sender.h"

#include <array>

#include "kafka_producer.h"
#include "producer.h"
#include "redis/redis_producer.h"
#include "target_checks.h"

namespace firn::events {
namespace {

template <class Client>
std::unique_ptr<Sender> make_sender_with(const boost::asio::any_io_executor& executor, const Target& target) {
  return make_producer_sender(executor, [target] { return std::make_unique<Client>(target); });
}

/// The code of one row of kTargetTypes. The members are references, so a row cannot omit one.
struct TargetDriver {
  Target::Type type;
  Result<> (&check)(const Target&);
  std::unique_ptr<Sender> (&make_sender)(const boost::asio::any_io_executor&, const Target&);
};

constexpr auto kTargetDrivers = std::to_array<TargetDriver>({
    {Target::Type::webhook, check_webhook, make_webhook_sender},
    {Target::Type::kafka, check_kafka, make_sender_with<KafkaProducer>},
    {Target::Type::redis, check_redis, make_sender_with<RedisProducer>},
});
static_assert(has_one_row_per_type(kTargetDrivers), "a new type of target needs its check and its sender here");

}  // namespace

Result<> check_target(const Target& target) {
  const Result<> texts = check_texts(target);
  return texts ? row_of(kTargetDrivers, target.type).check(target) : texts;
}

std::unique_ptr<Sender> make_sender(const boost::asio::any_io_executor& executor, const Target& target) {
  return row_of(kTargetDrivers, target.type).make_sender(executor, target);
}

}  // namespace firn::events
