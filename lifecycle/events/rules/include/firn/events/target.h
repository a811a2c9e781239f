#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "firn/base/result.h"
#include "firn/metadata/registry.h"

namespace firn::events {

/// A destination for events. Stored as the entry (cluster, kTargetKind, name), by member position: append only.
struct Target {
  enum class Type : std::uint8_t { webhook = 0, kafka = 1, redis = 2, kCount };
  Type type = Type::webhook;
  std::string url;           ///< Webhook only.
  std::string brokers;       ///< Kafka only: "host:port,host:port".
  std::string topic;         ///< Kafka only.
  bool tls = false;          ///< For a broker. A webhook has its URL's scheme.
  std::string sasl;          ///< Kafka only: empty, "plain", "scram-sha-256" or "scram-sha-512".
  std::string user;          ///< For `sasl`, or a user of Redis.
  std::string secret;        ///< The token or the password. A token with a space names its own scheme.
  std::string ca_pem;        ///< Empty: the system's certificates.
  std::string query = {};    ///< The URL's query, with its '?'. Never shown, because it may hold a token.
  std::string address = {};  ///< Redis only: "host:port".
  std::string key = {};      ///< Redis only.
  std::string format = {};   ///< Redis only: one of the next two constants.

  /// Sets `url` and `query`.
  void set_url(std::string_view text) {
    url = text.substr(0, text.find('?'));
    query = text.substr(url.size());
  }
  friend bool operator==(const Target&, const Target&) = default;
};
inline constexpr std::string_view kRedisNamespaceFormat = "namespace", kRedisAccessFormat = "access";

inline constexpr std::string_view kTargetKind = "event-target";
/// The limit bounds the memory, the connections and the threads of a node.
inline constexpr metadata::Registry kTargetRegistry{kTargetKind, "event target", "firn event-target add {} --replace",
                                                    32};

/// A setting that says where a target is. It is no secret, and the admin API has it under `name`.
struct TargetSetting {
  std::string_view name;
  std::string Target::* member;
};
inline constexpr TargetSetting kWebhookSettings[]{{"url", &Target::url}};
inline constexpr TargetSetting kKafkaSettings[]{{"brokers", &Target::brokers}, {"topic", &Target::topic}};
inline constexpr TargetSetting kRedisSettings[]{
    {"address", &Target::address}, {"key", &Target::key}, {"format", &Target::format}};

struct TargetType {
  Target::Type type;
  std::string_view name;  ///< In ARNs and in the admin API.
  /// A release below this level does not know the type, and would take the target for a webhook.
  std::uint32_t feature_level;
  std::span<const TargetSetting> settings;
  bool has_tls_flag;
  std::string_view auth;  ///< What the admin API calls a secret without a SASL mechanism.
};

/// Whether a table has a row for each Target::Type, in the order of their numbers.
template <class Row, std::size_t kRows>
consteval bool has_one_row_per_type(const std::array<Row, kRows>& table) {
  for (std::size_t i = 0; i < kRows; ++i) {
    if (static_cast<std::size_t>(table[i].type) != i) return false;
  }
  return kRows == static_cast<std::size_t>(Target::Type::kCount);
}

template <class Row, std::size_t kRows>
const Row& row_of(const std::array<Row, kRows>& table, Target::Type type) {
  return table.at(static_cast<std::size_t>(type));
}

inline constexpr auto kTargetTypes = std::to_array<TargetType>({
    {Target::Type::webhook, "webhook", 2, kWebhookSettings, false, "bearer"},
    {Target::Type::kafka, "kafka", 2, kKafkaSettings, true, "plain"},
    {Target::Type::redis, "redis", 5, kRedisSettings, true, "password"},
});
static_assert(has_one_row_per_type(kTargetTypes), "a new type of target needs a row here");

std::string_view type_name(Target::Type type);
/// Errc::invalid_argument, with a message that lists the types.
Result<Target::Type> parse_type(std::string_view name);
bool is_target_name(std::string_view name);

struct Arn {
  std::string region;
  std::string name;
  std::string type;
};
/// Accepts arn:firn:SERVICE:REGION:NAME:TYPE, and the same with "minio". SERVICE is sqs, sns or lambda.
std::optional<Arn> parse_arn(std::string_view text);
std::string format_arn(std::string_view name, Target::Type type);

Task<std::optional<Target>> read_target(metadata::Client& metadata, std::string name);

}  // namespace firn::events
