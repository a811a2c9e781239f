#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "firn/base/result.h"
#include "firn/metadata/registry.h"

namespace firn::events {

/// A destination for events. Stored as the entry (cluster, kTargetKind, name), by member position: append only.
struct Target {
  enum class Type : std::uint8_t { webhook = 0, kafka = 1 };
  Type type = Type::webhook;
  std::string url;         ///< Webhook only.
  std::string brokers;     ///< Kafka only: "host:port,host:port".
  std::string topic;       ///< Kafka only.
  bool tls = false;        ///< Kafka only.
  std::string sasl;        ///< Kafka only: empty, "plain", "scram-sha-256" or "scram-sha-512".
  std::string user;        ///< For `sasl`.
  std::string secret;      ///< The token or the SASL password. A token with a space names its own scheme.
  std::string ca_pem;      ///< Empty: the system's certificates.
  std::string query = {};  ///< The URL's query, with its '?'. Never shown, because it may hold a token.

  /// Sets `url` and `query`.
  void set_url(std::string_view text) {
    url = text.substr(0, text.find('?'));
    query = text.substr(url.size());
  }
  friend bool operator==(const Target&, const Target&) = default;
};
inline constexpr std::string_view kTargetKind = "event-target";
/// The limit bounds the memory, the connections and the threads of a node.
inline constexpr metadata::Registry kTargetRegistry{kTargetKind, "event target", "firn event-target add {} --replace",
                                                    32};

/// "webhook" or "kafka".
std::string_view type_name(Target::Type type);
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
